import { compareBytes, copyBytes } from '../../../base/bytes/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import { imageTable } from '../backups/cuts.ts';
import { isKeyOfItem } from '../regions/tombstones.ts';
import { PART_ITEMS } from '../sections/items.ts';
import { type MadePart, makePart } from '../sections/part-maker.ts';
import { encodeShardPart } from '../sections/shard-part.ts';
import { type MoveCursor, readMoveCursor, writeMoveCursor } from '../shards/move-cursor.ts';
import { tombstoneTables } from '../shards/tombstone-tables.ts';
import {
  type PrefetchPlan,
  type Query,
  type QueryKind,
  WRONG_SHARD,
  withPrefetch,
} from './query.ts';

/** Asks for the part of a shard that begins at the cursor, for the group that fetches the shard (C3). */
export interface PartRequest {
  readonly kind: 'part';
  readonly group: number;
  readonly shard: number;
  readonly epoch: number;
  readonly cursor: MoveCursor;
  /** The size of the part, roughly, since an item is never divided. */
  readonly bytesMax: number;
}

export interface PartReply {
  readonly kind: 'part';
  /** An encoded `ShardPart`. */
  readonly part: Uint8Array;
  /** There is no more for now, and the shard is not fenced. */
  readonly caughtUp: boolean;
  /** Whether this is the last part. It is not sent to other nodes, which find it in the part. */
  readonly isLast?: boolean;
}

/**
 * Undefined: the group does not log the shard's changes under this epoch. `begin-anew`: the log was truncated, and no longer has all
 * changes that the other group needs to resume at the cursor.
 */
export function partOf(
  id: number,
  epoch: number,
  cursor: MoveCursor,
  bytesMax: number,
): Query<MadePart | 'begin-anew' | undefined> {
  return (group, state) => {
    const { shards } = group;
    const shard = shards.get(id);
    const logged = shard?.readers.move;
    if (shard?.epoch !== epoch || logged === undefined) return undefined;
    if (shard.state !== 'serving' && shard.state !== 'fenced') return undefined;
    const { from, changes } = cursor.items;
    // An empty key is before all others: a new copy needs the changes from now on only. With the older ones, a full log would
    // be cut behind it by the next write (C12).
    const isNew = from?.length === 0;
    if (!isNew && changes < logged) return 'begin-anew';
    const source = {
      shard,
      group,
      state,
      ranges: (first: Uint8Array) =>
        [
          shard.table,
          ...tombstoneTables(shard),
          ...shard.cuts.map(({ space }) => imageTable(space)),
        ]
          .map((table) => shards.range(shard, first, table))
          .filter(({ from, to }) => compareBytes(from, to) < 0),
      covers: (place: StoragePlace) => shards.covers(shard, place),
    };
    const start = isNew ? { ...cursor, items: { from, changes: shard.sequence } } : cursor;
    return makePart(shard, source, start, bytesMax);
  };
}

/** The items that have changed during the copy were written recently, and are in memory. */
function partAhead(id: number, { items: { from } }: MoveCursor, bytes: number): PrefetchPlan {
  return ({ shards }) => {
    const shard = shards.get(id);
    return shard && from && (from.length === 0 || isKeyOfItem(from))
      ? [[{ ...shards.range(shard, from), keys: PART_ITEMS, bytes }]]
      : [];
  };
}

export const readPart: QueryKind<PartRequest, PartReply> = {
  kind: 'part',
  code: 5,
  queue: 'slices',
  consistency: () => 'leader',

  begin: ({ shard, epoch, cursor, bytesMax }) =>
    withPrefetch(partAhead(shard, cursor, bytesMax), (group, state) => {
      const made = partOf(shard, epoch, cursor, bytesMax)(group, state);
      if (!made) return WRONG_SHARD;
      if (made === 'begin-anew') return { kind: made };
      const { part, caughtUp } = made;
      return { kind: 'part', part: encodeShardPart(part), caughtUp, isLast: Boolean(part.end) };
    }),

  write(writer, { shard, epoch, cursor, bytesMax }) {
    writer.varint(shard).varint(epoch);
    writeMoveCursor(writer, cursor);
    writer.varint(bytesMax);
  },

  read: (reader, group) => ({
    kind: 'part',
    group,
    shard: reader.varint(),
    epoch: reader.varint(),
    cursor: readMoveCursor(reader),
    bytesMax: reader.varint(),
  }),

  reply: {
    kind: 'part',
    code: 8,
    write: (writer, { caughtUp, part }) => writer.boolean(caughtUp).raw(part),
    read: (reader) => ({
      kind: 'part',
      caughtUp: reader.boolean(),
      part: copyBytes(reader.raw(reader.remaining)),
    }),
  },
};
