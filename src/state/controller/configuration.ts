import { firstNotBelow } from '../../base/collections/index.ts';
import { hasRule } from '../rules/index.ts';
import { recordChanges, recordWith } from './records.ts';
import { shardAt, shardChanges } from './tables/shard-list.ts';
import type {
  ClusterMap,
  ConfigNumber,
  Configuration,
  GroupId,
  GroupRecord,
  ShardId,
  ShardRecord,
  Table,
  TableId,
} from './types.ts';

type ConfiguredGroup = Configuration['groups'][number];
type ConfiguredShard = Configuration['shards'][number];

/** The differences between two configurations that follow each other. */
export interface ConfigurationChanges {
  /** The number of the configuration before. */
  readonly since: ConfigNumber;
  readonly number: ConfigNumber;
  readonly groups: readonly ConfiguredGroup[];
  readonly goneGroups: readonly GroupId[];
  /** All shards of the tables that have changed. */
  readonly shards: readonly ConfiguredShard[];
  /** The tables whose former shards are not there any more. They include all that have changed. */
  readonly tables: readonly TableId[];
  /** From level 9 on, the tables that were there before and stay are here instead of in `shards` and `tables`. */
  readonly edits?: readonly ShardEdits[];
}

/** The changes among the shards of one table. Positions are in ascending order. */
interface ShardEdits {
  readonly table: TableId;
  /** The positions in the former list. */
  readonly removed: readonly number[];
  /** With their positions in the new list. */
  readonly added: readonly (readonly [at: number, id: ShardId, home: GroupId])[];
}

/** Returns the configuration of a map. Tables that are being deleted are not included. */
export function configurationOf({ number, groups, tables }: ClusterMap): Configuration {
  return { number, groups: groups.flatMap(configuredGroup), shards: tables.flatMap(homesOf) };
}

/**
 * Returns the changes between two maps, or undefined if they have the same configuration. Most changes of a map concern a few groups and
 * tables, and all others are the same objects.
 */
export function configurationChanges(
  before: ClusterMap,
  after: ClusterMap,
  since: ConfigNumber,
): ConfigurationChanges | undefined {
  const groups = recordChanges(before.groups, after.groups);
  const { changed, gone } = recordChanges(before.tables, after.tables);
  const hasEdits = hasRule(after.level, 'map-pieces');
  const stays = ({ id, status }: Table) =>
    hasEdits && (recordWith(before.tables, id)?.status === 'DELETING') === (status === 'DELETING');
  const tables = { changed: changed.filter((table) => !stays(table)), gone };
  const edits = changed
    .filter(stays)
    .flatMap((one) => editsOf(recordWith(before.tables, one.id), one));
  const isSame =
    edits.length === 0 &&
    isUnchanged(before.groups, groups, configuredGroup) &&
    isUnchanged(before.tables, tables, homesOf);
  if (isSame) return undefined;
  const left = groups.changed.filter(({ joined }) => !joined).map(({ id }) => id);
  return {
    since,
    number: after.number,
    groups: groups.changed.flatMap(configuredGroup),
    goneGroups: [...groups.gone, ...left],
    shards: tables.changed.flatMap(homesOf),
    tables: [...tables.gone, ...tables.changed.map(({ id }) => id)],
    ...(edits.length > 0 && { edits }),
  };
}

function editsOf(before: Table | undefined, after: Table): ShardEdits[] {
  if (after.status === 'DELETING') return [];
  const { added, removed } = shardChanges(before, after);
  const lacks = (table: Table | undefined) => (shard: ShardRecord) => {
    const other = table && shardAt(table, shard.hashStart);
    return other?.id !== shard.id || other.home !== shard.home;
  };
  const placeIn = (table: Table | undefined, shard: ShardRecord) =>
    firstNotBelow(table?.shards ?? [], ({ hashStart }) => hashStart < shard.hashStart);
  const edits = {
    table: after.id,
    removed: removed.filter(lacks(after)).map((shard) => placeIn(before, shard)),
    added: added
      .filter(lacks(before))
      .map((one) => [placeIn(after, one), one.id, one.home] as const),
  };
  return edits.removed.length + edits.added.length > 0 ? [edits] : [];
}

/** Returns the configuration after all these changes. */
export function withConfigurationChanges(
  before: Configuration,
  all: readonly ConfigurationChanges[],
): Configuration {
  const groups = new Map(before.groups.map((group) => [group.id, group]));
  const tables = new Map<TableId, ConfiguredShard[]>();
  const add = (shard: ConfiguredShard) => {
    tables.getOrInsert(shard.table, []).push(shard);
  };
  for (const shard of before.shards) add(shard);
  for (const changes of all) {
    for (const id of changes.goneGroups) groups.delete(id);
    for (const group of changes.groups) groups.set(group.id, group);
    for (const id of changes.tables) tables.delete(id);
    for (const shard of changes.shards) add(shard);
    for (const { table, removed, added } of changes.edits ?? []) {
      const shards = tables.getOrInsert(table, []);
      for (const at of removed.toReversed()) shards.splice(at, 1);
      for (const [at, id, home] of added) shards.splice(at, 0, { id, table, home });
    }
  }
  return {
    number: (all.at(-1) ?? before).number,
    groups: [...groups.values()].sort((a, b) => a.id - b.id),
    shards: [...tables.values()].flat().sort((a, b) => a.table - b.table),
  };
}

function configuredGroup({ id, joined, replicas }: GroupRecord): readonly ConfiguredGroup[] {
  return joined ? [{ id, nodes: replicas.map(({ node }) => node) }] : [];
}

function homesOf({ id: table, status, shards }: Table): readonly ConfiguredShard[] {
  return status === 'DELETING' ? [] : shards.map(({ id, home }) => ({ id, table, home }));
}

/** Whether the records that have changed are the same to the configuration. */
function isUnchanged<Record extends { readonly id: number }>(
  before: readonly Record[],
  { changed, gone }: { readonly changed: readonly Record[]; readonly gone: readonly number[] },
  part: (record: Record) => unknown,
): boolean {
  const ids = [...gone, ...changed.map(({ id }) => id)].sort((a, b) => a - b);
  const old = ids.flatMap((id) => recordWith(before, id) ?? []);
  return JSON.stringify(old.flatMap(part)) === JSON.stringify(changed.flatMap(part));
}
