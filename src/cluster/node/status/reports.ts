import { supports } from '../../../base/levels/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  type GroupId,
  lookupOf,
  type NodeName,
  type ShardThresholds,
  type Table,
  THRESHOLDS,
  tablesToWeigh,
  type Weighing,
} from '../../../state/controller/index.ts';
import { INVENTORY } from '../repair/inventory.ts';
import type { Rpc } from '../rpc/rpc.ts';
import { holesIn } from './holes.ts';
import { largePartitionsIn } from './large-partitions.ts';
import {
  type ClusterStatus,
  clusterStatus,
  type NodeStatus,
  STATUS,
  sumsIn,
  unmeasuredIn,
  weightsIn,
} from './status.ts';
import type { RoundTrip } from './vitals.ts';

// These functions collect the reports of all nodes, each with the shards of only those tables that are needed.

/** Which tables a status lists. Without any member, these are all in the order of their creation. */
export interface StatusPage {
  /** Only the table with this name. */
  readonly table?: string | undefined;
  /** The maximum number of tables, which are listed in the order of their names. */
  readonly limit?: number | undefined;
  /** Lists only the tables whose names sort after this one. */
  readonly after?: string | undefined;
  /** Only tables that are being created or deleted, or whose indexes or shards change. `after` does not apply. */
  readonly changing?: true | undefined;
  /** Also lists the holes and the large partitions of all tables. Each leader then compares all of its shards with the map. */
  readonly holes?: true | undefined;
}

export async function collectStatus(
  map: ClusterMap,
  rpc: Rpc,
  page: StatusPage,
  clock: Clock,
  splitBytes = THRESHOLDS.splitBytes,
): Promise<ClusterStatus> {
  const found = tablesFrom(map, page);
  const listed = found?.slice(0, page.limit);
  const next = found?.length === listed?.length ? undefined : listed?.at(-1)?.spec.name;
  const trips = new Map<NodeName, RoundTrip>();
  const askedAt = clock.wall();
  const said = await reports(map, rpc, listed, (node) => trips.set(node, [askedAt, clock.wall()]));
  const status = clusterStatus(map, said, trips, listed);
  const findings = page.holes && (await shardFindings(map, status, said, rpc, splitBytes));
  return { ...status, ...findings, ...(next !== undefined && { next }) };
}

/**
 * Asks the leaders which shards they lack, and which ones cannot split. Builds before level 4, which do not report `recovering`, would not
 * answer.
 */
async function shardFindings(
  map: ClusterMap,
  { groups }: ClusterStatus,
  said: ReadonlyMap<NodeName, NodeStatus | undefined>,
  rpc: Rpc,
  splitBytes: number,
): Promise<Pick<ClusterStatus, 'holes' | 'largePartitions'>> {
  const asked = [...said]
    .filter(([, report]) => report?.recovering !== undefined)
    .map(async ([name]) => {
      const inventory = await rpc.ask(name, INVENTORY, { missing: true, splitBytes });
      const { missing = [], indivisible = [] } = inventory ?? {};
      const isLed = ({ group }: { readonly group: GroupId }) =>
        groups.some(({ id, leader }) => id === group && leader === name);
      return { missing: missing.filter(isLed), indivisible: indivisible.filter(isLed) };
    });
  const found = await Promise.all(asked);
  const largePartitions = largePartitionsIn(
    map,
    found.flatMap(({ indivisible }) => indivisible),
  );
  return {
    holes: holesIn(
      map,
      found.flatMap(({ missing }) => missing),
    ),
    ...(largePartitions.length > 0 && { largePartitions }),
  };
}

/** The tables of the page and the one after them; undefined: all tables. */
function tablesFrom(
  { tables }: ClusterMap,
  { table, limit, after, changing }: StatusPage,
): readonly Table[] | undefined {
  if (table !== undefined) return [lookupOf(tables).named(table) ?? []].flat();
  if (changing) return lookupOf(tables).changing().slice(0, limit);
  if (limit === undefined && after === undefined) return undefined;
  return lookupOf(tables).after(after ?? '', (limit ?? tables.length) + 1);
}

export async function collectWeights(
  map: ClusterMap,
  rpc: Rpc,
  thresholds: ShardThresholds,
): Promise<Weighing> {
  const sums = sumsIn(map, await reports(map, rpc, []));
  const groupBytes = Array.from(sums.values(), ({ bytes }) => bytes);
  const tables = tablesToWeigh(map, sums, thresholds);
  if (tables?.length === 0) return { groupBytes, shards: new Map() };
  const said = await reports(map, rpc, tables);
  const shards = weightsIn(tables ?? map.tables, said);
  return { groupBytes, shards, unmeasured: unmeasuredIn(map, said) };
}

/** `undefined` stands for a node that did not answer. */
async function reports(
  { nodes, level }: ClusterMap,
  rpc: Rpc,
  tables: readonly Table[] | undefined,
  onSettled?: (node: NodeName) => void,
): Promise<Map<NodeName, NodeStatus | undefined>> {
  const ids = supports(level, 'status-by-table') ? tables?.map(({ id }) => id) : undefined;
  const asked = nodes.map(async ({ name }) => {
    const report = await rpc.ask(name, STATUS, ids);
    onSettled?.(name);
    return [name, report] as const;
  });
  return new Map(await Promise.all(asked));
}
