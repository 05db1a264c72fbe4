import { supports } from '../../../base/levels/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  lookupOf,
  type NodeName,
  type Table,
  type Thresholds,
  tablesToWeigh,
  type Weighing,
} from '../../../state/controller/index.ts';
import { INVENTORY } from '../repair/inventory.ts';
import type { Rpc } from '../rpc/rpc.ts';
import { holesIn, type MissingShards } from './holes.ts';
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
  /** At most so many, in the order of their names. */
  readonly limit?: number | undefined;
  /** Those after this name, in the order of their names. */
  readonly after?: string | undefined;
  /** Only tables that are being created or deleted, or whose indexes or shards change. `after` does not apply. */
  readonly changing?: true | undefined;
  /** Also lists the holes of all tables. Each leader then compares all of its shards with the map. */
  readonly holes?: true | undefined;
}

export async function collectStatus(
  map: ClusterMap,
  rpc: Rpc,
  page: StatusPage,
  clock: Clock,
): Promise<ClusterStatus> {
  const found = tablesFrom(map, page);
  const listed = found?.slice(0, page.limit);
  const next = found?.length === listed?.length ? undefined : listed?.at(-1)?.spec.name;
  const trips = new Map<NodeName, RoundTrip>();
  const askedAt = clock.wall();
  const said = await reports(map, rpc, listed, (node) => trips.set(node, [askedAt, clock.wall()]));
  const status = clusterStatus(map, said, trips, listed);
  const holes = page.holes && holesIn(map, await missingIn(status, said, rpc));
  return { ...status, ...(holes && { holes }), ...(next !== undefined && { next }) };
}

/** Asks the leaders which shards they lack. Builds before level 4, which do not report `recovering`, would not answer. */
async function missingIn(
  { groups }: ClusterStatus,
  said: ReadonlyMap<NodeName, NodeStatus | undefined>,
  rpc: Rpc,
): Promise<readonly MissingShards[]> {
  const asked = [...said]
    .filter(([, report]) => report?.recovering !== undefined)
    .map(async ([name]) => {
      const { missing = [] } = (await rpc.ask(name, INVENTORY, { missing: true })) ?? {};
      return missing.filter(({ group }) =>
        groups.some(({ id, leader }) => id === group && leader === name),
      );
    });
  return (await Promise.all(asked)).flat();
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
  thresholds: Thresholds,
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
