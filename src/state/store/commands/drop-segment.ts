import type { Write } from '../../../storage/engine/index.ts';
import { consumerOf, readSegmentId, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import { type CommandKind, done, refused } from './command-kind.ts';

/** The group forgets a segment of its journal that has no records left, and that no shard writes to. */
export interface DropSegmentCommand {
  readonly kind: 'drop-segment';
  readonly segment: SegmentId;
}

export const dropSegment: CommandKind<DropSegmentCommand> = {
  kind: 'drop-segment',
  code: 29,
  usesReserve: true,
  write: (writer, { segment }) => writeSegmentId(writer, segment),
  read: (reader) => ({ kind: 'drop-segment', segment: readSegmentId(reader) }),

  apply({ segment }, group) {
    const shard = group.shards.get(segment.shard);
    const { kind, id } = consumerOf(segment);
    // Only the leader checks that a feed is closed, as at level 5.
    const isOpen =
      shard?.epoch === segment.epoch &&
      kind !== 'region' &&
      id === (kind === 'stream' ? shard.settings.stream?.id : shard.settings.archive);
    const writes: Write[] = [];
    return !isOpen && group.journal.drop(segment, writes) ? done(group, writes) : refused(group);
  },
};
