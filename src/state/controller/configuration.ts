import { recordChanges, recordWith } from './records.ts';
import type {
  ClusterMap,
  ConfigNumber,
  Configuration,
  GroupId,
  GroupRecord,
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
}

/** Returns the configuration of a map. Tables that are being deleted are not included. */
export function configurationOf({ number, groups, tables }: ClusterMap): Configuration {
  return { number, groups: groups.flatMap(configured), shards: tables.flatMap(homesOf) };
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
  const tables = recordChanges(before.tables, after.tables);
  const isSame =
    isUnchanged(before.groups, groups, configured) && isUnchanged(before.tables, tables, homesOf);
  if (isSame) return undefined;
  const left = groups.changed.filter(({ joined }) => !joined).map(({ id }) => id);
  return {
    since,
    number: after.number,
    groups: groups.changed.flatMap(configured),
    goneGroups: [...groups.gone, ...left],
    shards: tables.changed.flatMap(homesOf),
    tables: [...tables.gone, ...tables.changed.map(({ id }) => id)],
  };
}

/** Returns the configuration after all these changes. */
export function withConfigurationChanges(
  before: Configuration,
  all: readonly ConfigurationChanges[],
): Configuration {
  const groups = new Map(before.groups.map((group) => [group.id, group]));
  const tables = new Map<TableId, ConfiguredShard[]>();
  const add = (shard: ConfiguredShard) => {
    const others = tables.get(shard.table);
    if (others) others.push(shard);
    else tables.set(shard.table, [shard]);
  };
  for (const shard of before.shards) add(shard);
  for (const changes of all) {
    for (const id of changes.goneGroups) groups.delete(id);
    for (const group of changes.groups) groups.set(group.id, group);
    for (const id of changes.tables) tables.delete(id);
    for (const shard of changes.shards) add(shard);
  }
  return {
    number: (all.at(-1) ?? before).number,
    groups: [...groups.values()].sort((a, b) => a.id - b.id),
    shards: [...tables.values()].flat().sort((a, b) => a.table - b.table),
  };
}

function configured({ id, joined, replicas }: GroupRecord): readonly ConfiguredGroup[] {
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
