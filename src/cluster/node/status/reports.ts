import { grouped } from '../../../base/collections/index.ts';
import { type Clock, wait } from '../../../base/ports/index.ts';
import { TICK_MS } from '../../../base/timing/index.ts';
import {
  type ClusterMap,
  type GroupId,
  lookupOf,
  type NodeName,
  RecordWeights,
  replicaNodesOf,
  type ShardId,
  type ShardThresholds,
  type ShardWeight,
  spreadBytes,
  type Table,
  type TableId,
  THRESHOLDS,
  tablesToWeigh,
  type Weighing,
} from '../../../state/controller/index.ts';
import { coarseRange, FIRST_HASH, overlapping } from '../../../state/item/index.ts';
import { fetchInventory, INVENTORY } from '../repair/inventory-parts.ts';
import type { ClusterStatus } from '../report/cluster-status.ts';
import { holesIn, type MissingShards } from '../report/holes.ts';
import { type IndivisibleShard, largePartitionsIn } from '../report/large-partitions.ts';
import { type BriefRequest, type NodeStatus, STATUS } from '../report/node-report.ts';
import type { RoundTrip } from '../report/vitals.ts';
import type { Rpc } from '../rpc/rpc.ts';
import { briefStatus } from './brief.ts';
import { type MayScan, SEES_ALL, withoutHashes } from './hidden-hashes.ts';
import { expandBriefVitals, namesOf } from './node-status.ts';
import { Pacer } from './pacer.ts';
import { ReportIndex, type Reports } from './report-index.ts';
import { clusterStatus } from './status.ts';

// These functions collect the reports of all nodes, each with the shards of only those tables that are needed.

/** A new leader reports its shards only once it has applied an entry of its own term. A handover and that entry usually take less time than this. */
const HANDOVER_MS = 3 * TICK_MS;

type Led = Pick<ClusterStatus['groups'][number], 'id' | 'leader'>;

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
  /** Lists only the shards that have hashes from this one on, and below that one. */
  readonly hashStart?: string | undefined;
  readonly hashEnd?: string | undefined;
  /** See {@link briefStatus}. */
  readonly brief?: true | undefined;
}

export async function collectStatus(
  map: ClusterMap,
  rpc: Pick<Rpc, 'ask'>,
  page: StatusPage,
  clock: Clock,
  mayScan: MayScan,
  splitBytes = THRESHOLDS.splitBytes,
): Promise<ClusterStatus> {
  const found = tablesFrom(map, page);
  const listed = found?.slice(0, page.limit);
  const next = found?.length === listed?.length ? undefined : listed?.at(-1)?.spec.name;
  const trips = new Map<NodeName, RoundTrip>();
  const askedAt = clock.wall();
  const onSettled = (node: NodeName) => trips.set(node, [askedAt, clock.wall()]);
  const said = await reports(map, rpc, listed, { nodes: namesOf(map.nodes).digest }, onSettled);
  const whole = await clusterStatus(
    map,
    said,
    trips,
    new Pacer(clock),
    narrowToPage(listed ?? map.tables, page, (table) => mayScan(map, table)),
    mayScan,
  );
  const status = page.brief ? briefStatus(whole) : whole;
  const findings = page.holes && (await shardFindings(map, status, said, rpc, clock, splitBytes));
  const all = { ...status, ...findings, ...(next !== undefined && { next }) };
  return withoutHashes(all, map, mayScan);
}

/** The status of some groups, and of the nodes that have their replicas. No other node is asked. */
export async function collectGroups(
  map: ClusterMap,
  ids: ReadonlySet<GroupId>,
  rpc: Pick<Rpc, 'ask'>,
  clock: Clock,
): Promise<Pick<ClusterStatus, 'nodes' | 'groups'>> {
  const records = map.groups.filter(({ id }) => ids.has(id));
  const holders = new Set(records.flatMap(replicaNodesOf));
  const trips = new Map<NodeName, RoundTrip>();
  const askedAt = clock.wall();
  const onSettled = (node: NodeName) => trips.set(node, [askedAt, clock.wall()]);
  const brief = { nodes: namesOf(map.nodes).digest };
  const said = await reports(map, rpc, [], brief, onSettled, [...holders]);
  const pacer = new Pacer(clock);
  const { nodes, groups } = await clusterStatus(
    { ...map, groups: records },
    said,
    trips,
    pacer,
    [],
    SEES_ALL,
  );
  return { nodes: nodes.filter(({ name }) => holders.has(name)), groups };
}

/** Asks the leaders which shards they lack, and which ones cannot split. */
async function shardFindings(
  map: ClusterMap,
  { groups }: ClusterStatus,
  said: Reports,
  rpc: Pick<Rpc, 'ask'>,
  clock: Clock,
  splitBytes: number,
): Promise<Pick<ClusterStatus, 'holes' | 'largePartitions' | 'uncheckedGroups'>> {
  const request = { missing: true, splitBytes } as const;
  const canAnswer = ({ leader }: Led) => said.get(leader) !== undefined;
  const missing: MissingShards[] = [];
  const indivisible: IndivisibleShard[] = [];
  /** Returns the groups that have not been reported. What another node says of a group is ignored, since a deposed leader may have an old state. */
  const askLeaders = async (wanted: readonly Led[]) => {
    const byLeader = grouped(
      wanted.filter(canAnswer).map(({ id, leader }) => [leader, id] as const),
    );
    const asked = Array.from(byLeader, async ([name, ids]) => {
      const inventory = await fetchInventory((part) => rpc.ask(name, INVENTORY, part), request);
      const own = inventory?.missing.filter(({ group }) => ids.includes(group)) ?? [];
      const isOwn = ({ group }: IndivisibleShard) => own.some((one) => one.group === group);
      return { own, large: inventory?.indivisible?.filter(isOwn) ?? [] };
    });
    for (const { own, large } of await Promise.all(asked)) {
      missing.push(...own);
      indivisible.push(...large);
    }
    const checked = new Set(missing.map(({ group }) => group));
    return wanted.filter(({ id }) => !checked.has(id));
  };
  let unchecked = await askLeaders(groups.filter(({ id, leader }) => id > 0 && leader !== ''));
  if (unchecked.some(canAnswer)) {
    await wait(clock, HANDOVER_MS);
    const now = await ReportIndex.in(
      await reports(map, rpc, [], { onlyLed: true }),
      new Pacer(clock),
    );
    unchecked = await askLeaders(
      unchecked.map(({ id, leader }) => ({ id, leader: now.leaderOf(id)?.leader ?? leader })),
    );
  }
  const largePartitions = largePartitionsIn(map, indivisible);
  return {
    holes: holesIn(map, missing),
    ...(largePartitions.length > 0 && { largePartitions }),
    ...(unchecked.length > 0 && { uncheckedGroups: unchecked.map(({ id }) => id) }),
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

/** The tables with only the shards that the page asks for. Exact answers would let a caller find a hidden bound by bisection. */
function narrowToPage(
  tables: readonly Table[],
  { hashStart = FIRST_HASH, hashEnd = '' }: StatusPage,
  isExact: (table: TableId) => boolean,
): readonly Table[] {
  if (hashStart === FIRST_HASH && hashEnd === '') return tables;
  const range = { hashStart, hashEnd };
  return tables.map((one) => ({
    ...one,
    shards: overlapping(one.shards, isExact(one.id) ? range : coarseRange(range)),
  }));
}

/** The sizes and rates of groups and shards, as far as their leaders report them. */
export async function collectWeights(
  map: ClusterMap,
  rpc: Pick<Rpc, 'ask'>,
  thresholds: ShardThresholds,
  clock: Clock,
): Promise<Weighing> {
  const pacer = new Pacer(clock);
  const ask = async (tables: readonly Table[] | undefined) =>
    ReportIndex.in(await reports(map, rpc, tables, { onlyLed: true }), pacer);
  const first = await ask([]);
  const sums = new Map<GroupId, ShardWeight>();
  for (const { id } of map.groups) {
    const own = first.leaderOf(id)?.report.sums;
    if (own) sums.set(id, own);
  }
  const segments = map.groups.flatMap(({ id }) => first.leaderOf(id)?.report.segments ?? []);
  const records = new Map<ShardId, number>();
  const weighed = new RecordWeights(map, segments);
  await pacer.map(weighed.writers(map), ({ stream, shard: { id, epoch, group } }) => {
    const bytes = weighed.bytesOf(stream, { shard: id, epoch });
    records.set(id, bytes);
    const sum = sums.get(group);
    if (sum) sums.set(group, { ...sum, bytes: sum.bytes + bytes });
  });
  const excess = new Map<GroupId, number>();
  const groupBytes = () => Array.from(sums, ([id, { bytes }]) => bytes - (excess.get(id) ?? 0));
  const tables = tablesToWeigh(map, sums, thresholds);
  const shards = new Map<ShardId, ShardWeight>();
  if (tables?.length === 0) return { groupBytes: groupBytes(), shards };
  const said = await ask(tables);
  for (const table of tables ?? map.tables) {
    await pacer.map(table.shards, ({ id, group }) => {
      const reported = said.shard(id, group);
      if (!reported) return;
      const shard = { ...reported, bytes: reported.bytes + (records.get(id) ?? 0) };
      shards.set(id, shard);
      const beyond = shard.bytes - spreadBytes(shard.bytes, thresholds);
      if (beyond > 0) excess.set(group, (excess.get(group) ?? 0) + beyond);
    });
  }
  // The shards of a group that has not answered again are unknown, and one of them may be nearly all of it.
  for (const [id, { bytes }] of sums)
    if (!said.leaderOf(id)) excess.set(id, bytes - spreadBytes(bytes, thresholds));
  const unmeasured = map.groups.filter(({ id }) => said.leaderOf(id)?.report.isUnmeasured);
  return { groupBytes: groupBytes(), shards, unmeasured: new Set(unmeasured.map(({ id }) => id)) };
}

async function reports(
  map: ClusterMap,
  rpc: Pick<Rpc, 'ask'>,
  tables: readonly Table[] | undefined,
  brief: Omit<BriefRequest, 'tables'>,
  onSettled?: (node: NodeName) => void,
  names: readonly NodeName[] = namesOf(map.nodes).names,
): Promise<Reports> {
  const request = { tables: tables?.map(({ id }) => id), ...brief };
  const asked = names.map(async (name): Promise<[NodeName, NodeStatus | undefined]> => {
    const report = await rpc.ask(name, STATUS, request);
    onSettled?.(name);
    return [name, report && expandBriefVitals(report, map)];
  });
  return new Map(await Promise.all(asked));
}
