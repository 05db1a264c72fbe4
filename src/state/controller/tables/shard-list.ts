import { firstNotBelow } from '../../../base/collections/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import { endsAfter, FIRST_HASH } from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { startOf } from '../range-lists.ts';
import { elementWith, listChanges, withListChanges } from '../sorted-lists.ts';
import type { ShardRecord, Table } from '../types.ts';

// The shards of a table are a sorted list whose keys are their first hashes.

/** The shard of the table that begins at this hash. */
export function shardAt({ shards }: Table, hashStart: string): ShardRecord | undefined {
  return elementWith<ShardRecord, string>(shards, hashStart, startOf);
}

/** Returns the table with these shards in the place of those that begin where they do, and without the shards `gone`. */
export function withShards(
  table: Table,
  changed: readonly ShardRecord[],
  gone: readonly ShardRecord[] = [],
): Table {
  const changes = { changed, gone: gone.map(startOf) };
  return { ...table, shards: withListChanges<ShardRecord, string>(table.shards, changes, startOf) };
}

/** The records that only the newer version of a table has, and those that only the older one has. Both are in the order of their hashes. */
export interface ShardChanges {
  readonly added: readonly ShardRecord[];
  readonly removed: readonly ShardRecord[];
}

export function shardChanges(before: Table | undefined, after: Table | undefined): ShardChanges {
  if (!before || !after) return { added: after?.shards ?? [], removed: before?.shards ?? [] };
  const { changed, gone } = listChanges<ShardRecord, string>(before.shards, after.shards, startOf);
  const starts = [...gone, ...changed.map(startOf)].sort();
  return { added: changed, removed: starts.flatMap((start) => shardAt(before, start) ?? []) };
}

/**
 * The shards whose consequences a change of a table must work out: only the changed ones. Below level 9 these are all shards, as for the
 * replicas of builds before 0.7.0, which must arrive at the same map.
 */
export function shardsToFollow(
  level: FeatureLevel,
  before: Table | undefined,
  after: Table | undefined,
): ShardChanges | undefined {
  return hasRule(level, 'map-pieces') ? shardChanges(before, after) : undefined;
}

/** Whether the shards of a table have every hash once, provided that those of its older version had. */
export function keepsHashCoverage(before: Table | undefined, after: Table): boolean {
  const { shards } = after;
  const { added, removed } = shardChanges(before, after);
  const isJoined = (at: number) => {
    const [lower, upper] = [shards[at - 1], shards[at]];
    if (!upper) return at > shards.length || lower?.hashEnd === '';
    return upper.hashStart === (lower?.hashEnd ?? FIRST_HASH) && endsAfter(upper, upper.hashStart);
  };
  return (
    shards.length > 0 &&
    [...added, ...removed].every(({ hashStart }) => {
      const at = firstNotBelow(shards, (shard) => shard.hashStart < hashStart);
      return isJoined(at) && isJoined(at + 1);
    })
  );
}
