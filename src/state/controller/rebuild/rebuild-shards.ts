import { grouped } from '../../../base/collections/index.ts';
import { endsAfter, type HashRange, overlapping, overlaps } from '../../item/index.ts';
import { successors } from '../tables/catalogue.ts';
import type { GroupId, ShardId, ShardRecord } from '../types.ts';
import { type Copy, highest, maximum } from './holdings.ts';

// Along the history of any hash, each move, split and merge raises the epoch. The complete copy with the highest epoch therefore has the
// newest items that are left, whatever the map says.

export interface Groups {
  /** The surviving data groups. */
  readonly left: ReadonlySet<GroupId>;
  /** The groups among them that continued with one replica, and may have lost the end of their history. */
  readonly rescued: ReadonlySet<GroupId>;
  /** The groups that take part in the distribution of shards. */
  readonly lasting: readonly GroupId[];
}

export interface RebuiltShards {
  readonly shards: readonly ShardRecord[];
  /** Whether any record was replaced. */
  readonly isChanged: boolean;
  /** The ranges whose only surviving copy is older than the map. */
  readonly outdated: readonly HashRange[];
}

interface CopiedRange extends HashRange {
  readonly record: ShardRecord;
  readonly copy: Copy | undefined;
}

/**
 * Makes the shards of a table fit the copies that the groups hold. Records that fit already stay, with their moves, splits and merges.
 * Every other range gets a new shard on the group with its newest complete copy. Without such a copy, it is a hole (C10).
 * `mayHaveItems` is false for a table that was never used, and so has nothing to lose.
 */
export function rebuildShards(
  records: readonly ShardRecord[],
  copies: readonly Copy[],
  groups: Groups,
  { newId, mayHaveItems }: { readonly newId: () => ShardId; readonly mayHaveItems: boolean },
): RebuiltShards {
  const unfit = unfitAmong(records, copies, groups, mayHaveItems);
  if (unfit.size === 0) return { shards: records, isChanged: false, outdated: [] };
  const holes = new Set(records.filter(({ state }) => state === 'lost').map(({ id }) => id));
  const isComplete = ({ id, state }: Copy) =>
    state !== 'receiving' && state !== 'purging' && !holes.has(id);
  const near = copiesNear(records, copies);
  const pieces = [...unfit].flatMap((record) =>
    splitAtCopies(record, near(record).filter(isComplete)),
  );
  const epoch = 1 + maximum([...successors(records), ...copies].map((one) => one.epoch));
  const made = joinNeighbours(pieces).map((piece): ShardRecord => {
    const { hashStart, hashEnd, copy } = piece;
    const group = copy?.group ?? groupOfHole(piece, near(piece.record), groups);
    const state = copy || !mayHaveItems ? 'recovering' : 'lost';
    const place = { group, movingTo: 0, home: group };
    return {
      id: newId(),
      hashStart,
      hashEnd,
      ...place,
      epoch,
      state,
      becomes: undefined,
      parents: [],
    };
  });
  const kept = records.filter((record) => !unfit.has(record));
  return {
    shards: [...kept, ...made].sort((a, b) => (a.hashStart < b.hashStart ? -1 : 1)),
    isChanged: true,
    outdated: joinNeighbours(
      pieces.filter(({ copy, record }) => copy && copy.epoch < record.epoch),
    ),
  };
}

/** The records that do not match what the groups hold, in the order of their hashes. Both shards of a merge match, or neither. */
export function unfitAmong(
  records: readonly ShardRecord[],
  copies: readonly Copy[],
  groups: Groups,
  mayHaveItems: boolean,
): ReadonlySet<ShardRecord> {
  const upcoming = successors(records);
  const near = copiesNear(records, copies);
  const fitsAlone = (record: ShardRecord) =>
    fits(record, overlapping(upcoming, record), near(record), groups, mayHaveItems);
  const unfit = new Set(records.filter((record) => !fitsAlone(record)).map(({ id }) => id));
  return new Set(
    records.filter(
      ({ id, becomes }) => unfit.has(id) || (becomes?.kind === 'merge' && unfit.has(becomes.other)),
    ),
  );
}

/** Returns a function that finds the copies which have hashes in common with one of the records. */
function copiesNear(
  records: readonly ShardRecord[],
  copies: readonly Copy[],
): (record: ShardRecord) => readonly Copy[] {
  const near = grouped(
    copies.flatMap((copy) => overlapping(records, copy).map((record) => [record, copy] as const)),
  );
  return (record) => near.get(record) ?? [];
}

/** `upcoming` and `copies` are those that have hashes in common with the record. */
function fits(
  record: ShardRecord,
  upcoming: readonly ShardRecord[],
  copies: readonly Copy[],
  { left, rescued }: Groups,
  mayHaveItems: boolean,
): boolean {
  const { group, movingTo, state, becomes } = record;
  if ([group, movingTo].some((id) => id !== 0 && !left.has(id))) return false;
  // An earlier recovery has made the record, and the group still has whatever it had then.
  if (state === 'lost' || state === 'recovering') return !rescued.has(group);
  const copyOf = (one: ShardRecord) =>
    copies.find(
      (copy) => copy.group === one.group && copy.id === one.id && copy.epoch === one.epoch,
    );
  const own = copyOf(record);
  const next = upcoming.map(copyOf);
  const isUnplanned = (copy: Copy) =>
    copy.epoch >= record.epoch && copy !== own && !next.includes(copy);
  if (copies.some(isUnplanned)) return false;
  if (state === 'creating' && !own) return !(mayHaveItems && rescued.has(group));
  if (movingTo === 0) return isAtRest(own) || (becomes !== undefined && next.every(isAtRest));
  const [arrived] = next;
  const isInProgress = !arrived || arrived.state === 'receiving' || arrived.state === 'purging';
  if (isInProgress) return own?.state === 'serving' || own?.state === 'fenced';
  // If the old group has missed the fence, both groups would serve the shard.
  return isAtRest(arrived) && own?.state !== 'serving';
}

function isAtRest(copy: Copy | undefined): boolean {
  return copy?.state === 'serving' && !copy.isMoving;
}

/** Cuts the range of a record wherever one of the complete copies `near` it begins or ends, and gives each piece its newest copy. */
function splitAtCopies(record: ShardRecord, near: readonly Copy[]): CopiedRange[] {
  const isInside = (hash: string) => hash > record.hashStart && endsAfter(record, hash);
  const cuts = near.flatMap(({ hashStart, hashEnd }) => [hashStart, hashEnd]).filter(isInside);
  const starts = [record.hashStart, ...new Set(cuts.sort())];
  return starts.map((hashStart, i) => {
    const range = { hashStart, hashEnd: starts[i + 1] ?? record.hashEnd };
    const covering = near.filter((copy) => overlaps(copy, range));
    return { ...range, record, copy: highest(covering, ({ epoch }) => epoch) };
  });
}

/** Joins neighbours that come from the same copy, and neighbouring holes of the same record. */
function joinNeighbours(pieces: readonly CopiedRange[]): CopiedRange[] {
  const all: CopiedRange[] = [];
  for (const piece of pieces) {
    const last = all.at(-1);
    const isSame = last?.copy === piece.copy && (piece.copy || last?.record === piece.record);
    if (last && isSame && last.hashEnd === piece.hashStart) {
      all[all.length - 1] = { ...last, hashEnd: piece.hashEnd };
    } else all.push(piece);
  }
  return all;
}

/** A hole goes where most of its items are left, as those of a move that never ended. It must not keep an empty group from being removed. */
function groupOfHole(
  hole: CopiedRange,
  copies: readonly Copy[],
  { left, lasting }: Groups,
): GroupId {
  const remains = copies.filter((copy) => copy.state !== 'purging' && overlaps(copy, hole));
  const { group } = hole.record;
  const [any = 0] = left;
  const empty = lasting.includes(group) ? group : (lasting[0] ?? any);
  return highest(remains, ({ items }) => items)?.group ?? empty;
}
