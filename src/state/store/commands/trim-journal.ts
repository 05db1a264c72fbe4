import type { Write } from '../../../storage/engine/index.ts';
import { readList } from '../../item/index.ts';
import type { Trim } from '../journal/journal.ts';
import { readSegmentId, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import { type CommandKind, done, refused } from './command-kind.ts';

/** The group deletes the oldest records of a segment (Y5). The leader has looked for them, so that applying reads nothing. */
export interface TrimJournalCommand extends Trim {
  readonly kind: 'trim-journal';
  readonly segment: SegmentId;
}

export const trimJournal: CommandKind<TrimJournalCommand> = {
  kind: 'trim-journal',
  code: 28,
  usesReserve: true,

  write(writer, { segment, after, tail, bytes, time, nextTime, blocks }) {
    writeSegmentId(writer, segment);
    for (const number of [after, tail, bytes, time, nextTime, blocks.length, ...blocks])
      writer.varint(number);
  },

  read: (reader) => ({
    kind: 'trim-journal',
    segment: readSegmentId(reader),
    after: reader.varint(),
    tail: reader.varint(),
    bytes: reader.varint(),
    time: reader.varint(),
    nextTime: reader.varint(),
    blocks: readList(reader, () => reader.varint()),
  }),

  apply(command, group) {
    const writes: Write[] = [];
    return group.journal.trim(command.segment, command, writes)
      ? done(group, writes)
      : refused(group);
  },
};
