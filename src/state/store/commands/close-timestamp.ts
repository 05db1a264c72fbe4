import { readList } from '../../item/index.ts';
import { consumerOf, readSegmentId, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import { type CommandKind, done } from './command-kind.ts';

/**
 * Closes a timestamp: every later write and prepare of the group gets a timestamp above this one, so that the archives can be complete up
 * to it (P5). One entry serves all tables of the group. It also says which records are in the backup store by now.
 */
export interface CloseTimestampCommand {
  readonly kind: 'close-timestamp';
  readonly stamp: number;
  readonly acknowledged: readonly AcknowledgedPosition[];
  /**
   * From level 5 on: a timestamp that lies in the future goes back first. Only an archive without a resolved timestamp may ask for it (P17).
   */
  readonly rewinds?: true | undefined;
}

export interface AcknowledgedPosition {
  readonly segment: SegmentId;
  readonly position: number;
}

const REWINDS = 1;

export const closeTimestamp: CommandKind<CloseTimestampCommand> = {
  kind: 'close-timestamp',
  code: 42,
  usesReserve: true,

  write(writer, { stamp, acknowledged, rewinds }) {
    writer.varint(stamp).varint(acknowledged.length);
    for (const { segment, position } of acknowledged) {
      writeSegmentId(writer, segment);
      writer.varint(position);
    }
    if (rewinds) writer.u8(REWINDS);
  },

  read: (reader) => ({
    kind: 'close-timestamp',
    stamp: reader.varint(),
    acknowledged: readList(reader, () => ({
      segment: readSegmentId(reader),
      position: reader.varint(),
    })),
    ...(reader.skip(REWINDS) && { rewinds: true }),
  }),

  isApplicable: ({ acknowledged }) =>
    acknowledged.every(({ segment }) => consumerOf(segment).kind !== 'stream'),

  apply({ stamp, acknowledged, rewinds }, group) {
    if (rewinds) group.journal.clock.rewind();
    group.journal.clock.raise(stamp);
    for (const { segment, position } of acknowledged) group.journal.acknowledge(segment, position);
    return done(group);
  },
};
