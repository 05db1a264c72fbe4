import { equalBytes } from '../../../base/bytes/index.ts';
import type { Reader } from '../../../storage/engine/index.ts';
import { entriesFromSetting } from '../expiry/entries.ts';
import { isRetired } from '../expiry/expiry-index.ts';
import type { GroupState } from '../group-state.ts';
import { firstPairIn } from '../pairs.ts';
import type { Shard } from '../shards/shards.ts';
import type { Query } from './query.ts';

/** Records that may have parts of deleted items, and that their group deletes by itself. */
export interface Residue {
  /** For the operator. */
  readonly what: string;
  /** Set if only further entries delete them: `now`, or `later` when the session time has advanced. */
  readonly needsEntries?: 'now' | 'later';
}

/** Returns undefined once the records are gone. */
type Watch = Query<Residue | undefined>;

/**
 * Notes the residue that a group has now. The result is a query that names a part of it until none is left (E16). Residue that arises
 * later does not count, so that a steady load cannot keep the caller waiting. `isStray` says whether the map has replaced a shard.
 */
export function markResidue(isStray: (shard: Readonly<Shard>) => boolean): Query<Watch> {
  return (group, state) => {
    const shards = [...group.shards.all()];
    const watches = [
      ...removedEntries(group, state),
      ...retiredExpiryEntries(group),
      ...shards.flatMap(positions),
      pendingChanges(group),
      ...shards.flatMap((shard) => (isCopy(shard) || isStray(shard) ? copy(shard, isStray) : [])),
    ];
    return (later, laterState) => {
      for (let watch = watches.at(-1); watch; watch = watches.at(-1)) {
        const residue = watch(later, laterState);
        if (residue) return residue;
        watches.pop();
      }
      return undefined;
    };
  };
}

/** Deletions reach these copies late or never. The source of a move also logs the keys that have changed. */
function isCopy({ state, readers }: Readonly<Shard>): boolean {
  return (state !== 'serving' && state !== 'reclaiming') || readers.move !== undefined;
}

function copy({ id, epoch }: Readonly<Shard>, isStray: (shard: Readonly<Shard>) => boolean): Watch {
  return ({ shards }) => {
    const shard = shards.get(id);
    const isLeft = shard?.epoch === epoch && (isCopy(shard) || isStray(shard));
    return isLeft ? { what: `an old copy of shard ${id}` } : undefined;
  };
}

function pendingChanges({ sessions: { time } }: GroupState): Watch {
  return ({ outbox: { since } }) =>
    since !== undefined && since <= time ? { what: 'changes for global indexes' } : undefined;
}

/** A job that goes through the items of a shard stores the key that it has reached. */
function positions(shard: Readonly<Shard>): Watch[] {
  const keysOf = (one: Readonly<Shard> | undefined) =>
    one ? [one.cursor.items.from, one.lower?.next, one.unlisted, one.jsonFrom] : [];
  const { table } = shard;
  return keysOf(shard).flatMap((key): Watch | [] => {
    if (!key?.length) return [];
    // The shards that a split or a merge makes inherit it.
    return ({ shards }) =>
      [...shards.all(table)].flatMap(keysOf).some((other) => other && equalBytes(key, other))
        ? { what: `the position of a job in shard ${shard.id}` }
        : undefined;
  });
}

function retiredExpiryEntries({ expiry, shards }: GroupState): Watch[] {
  return [...expiry.schedules()]
    .filter(({ id, table }) => isRetired(id, shards.all(table)))
    .map(({ id }) => (_, state) => {
      const [{ from }, { from: to }] = [entriesFromSetting(id), entriesFromSetting(id + 1)];
      const isLeft = firstPairIn(state, { from, to, keysOnly: true }) !== undefined;
      return isLeft ? { what: 'the entries of a time to live that was disabled' } : undefined;
    });
}

function removedEntries(group: GroupState, state: Reader): Watch[] {
  if (group.removed.oldestTime(state) === undefined) return [];
  const { time } = group.sessions;
  return [
    ({ removed, sessions }, laterState) => {
      const since = removed.oldestTime(laterState);
      if (since === undefined || since > time) return undefined;
      const what = 'the keys of deleted entries of global indexes, which stay for up to 40 s';
      return { what, needsEntries: removed.hasDue(sessions.time) ? 'now' : 'later' };
    },
  ];
}
