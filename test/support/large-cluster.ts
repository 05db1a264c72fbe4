// A made-up cluster of hosts with 16 processes in three zones: its map, and the reports of its nodes. Nothing runs.

import { grouped } from '../../src/base/collections/index.ts';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type { Vitals } from '../../src/base/monitor/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import {
  type BriefRequest,
  type NodeStatus,
  STATUS,
} from '../../src/cluster/node/report/node-report.ts';
import type { Rpc } from '../../src/cluster/node/rpc/rpc.ts';
import { briefVitals } from '../../src/cluster/node/status/node-status.ts';
import { collectStatus, type StatusPage } from '../../src/cluster/node/status/reports.ts';
import {
  type ClusterMap,
  type GroupRecord,
  type MemberRecord,
  nodeOfProcess,
  replicaNodesOf,
  type ShardRecord,
} from '../../src/state/controller/index.ts';
import { formed } from '../state/controller/support.ts';
import { waitingClock } from './waiting-clock.ts';

const PROCESSES = 16;
const ZONES = ['a', 'b', 'c'];

export async function largeMap({
  hosts = 32,
  groups = 5_000,
  shards = 20_000,
  /** The group whose shards are holes. */
  lost = 0,
} = {}): Promise<ClusterMap> {
  const controller = await formed();
  controller.create('orders');
  const table = controller.table('orders');
  const nodes = Array.from({ length: hosts * PROCESSES }, (_, i): MemberRecord => {
    const [at, process] = [Math.floor(i / PROCESSES), (i % PROCESSES) + 1];
    const host = `h${at + 1}`;
    const name = nodeOfProcess(host, process);
    const addresses = { http: `${host}:8000`, peer: `${host}:${7000 + process}` };
    const place = { zone: ZONES[at % ZONES.length] as string, ...(process > 1 && { host }) };
    return { name, incarnation: `i-${name}`, ...addresses, ...place, draining: false, group: 0 };
  });
  const zones = ZONES.map((zone) => nodes.filter((node) => node.zone === zone));
  const groupOf = (id: number): GroupRecord => {
    const replicas = ZONES.map((_, i) => {
      const zone = zones[(id + i) % ZONES.length] as MemberRecord[];
      const { name, incarnation } = zone[
        (Math.floor(id / 3) * (1 + 6 * i)) % zone.length
      ] as MemberRecord;
      return { replica: 3 * id + i + 1, node: name, incarnation };
    });
    const states = { plan: 1, changing: false, joined: id > 0, retiring: false };
    return { id, replicas, leaving: [], born: replicas, ...states };
  };
  const hashAt = (i: number) =>
    i === shards ? '' : ((BigInt(i) << 64n) / BigInt(shards)).toString(16).padStart(16, '0');
  const shardAt = (i: number): ShardRecord => ({
    ...(table.shards[0] as ShardRecord),
    id: i + 1,
    hashStart: hashAt(i),
    hashEnd: hashAt(i + 1),
    group: 1 + (i % groups),
    home: 1 + (i % groups),
    state: 1 + (i % groups) === lost ? 'lost' : 'serving',
  });
  return {
    ...controller.machine.map,
    level: NEWEST_LEVEL,
    nodes,
    groups: Array.from({ length: groups + 1 }, (_, id) => groupOf(id)),
    tables: [
      { ...table, status: 'ACTIVE', shards: Array.from({ length: shards }, (_, i) => shardAt(i)) },
    ],
  };
}

/** Answers the requests for reports, and counts their bytes. The first replica of a group that is up leads it, if most are. */
export class MadeUpNodes implements Pick<Rpc, 'ask'> {
  bytes = 0;
  readonly #map: ClusterMap;
  readonly #down: ReadonlySet<string>;
  readonly #groups: ReadonlyMap<string, readonly GroupRecord[]>;
  readonly #shards: ReadonlyMap<number, readonly ShardRecord[]>;

  constructor(map: ClusterMap, isDown: (node: MemberRecord) => boolean = () => false) {
    this.#map = map;
    this.#down = new Set(map.nodes.filter(isDown).map(({ name }) => name));
    this.#groups = grouped(
      map.groups.flatMap((one) => replicaNodesOf(one).map((node) => [node, one] as const)),
    );
    this.#shards = grouped(
      map.tables.flatMap(({ shards }) => shards.map((one) => [one.group, one] as const)),
    );
  }

  ask: Rpc['ask'] = async (node, service, request) => {
    if (this.#down.has(node)) return undefined;
    const isStatus = service.number === STATUS.number;
    const text = JSON.stringify(
      isStatus ? this.#report(node, request as BriefRequest) : this.#inventory(node),
    );
    this.bytes += text.length;
    return JSON.parse(text);
  };

  status(page: StatusPage = {}, { clock } = waitingClock(0)) {
    return collectStatus(this.#map, this, page, clock, SEES_ALL);
  }

  #inventory(node: string) {
    const { groups } = this.#report(node, { tables: [], onlyLed: true });
    return { missing: groups.flatMap(({ id }) => (id > 0 ? { group: id, shards: [] } : [])) };
  }

  #report(node: string, { tables, onlyLed, nodes }: BriefRequest): NodeStatus {
    const groups = (this.#groups.get(node) ?? []).flatMap((group) => {
      const voters = replicaNodesOf(group);
      const up = voters.filter((one) => !this.#down.has(one));
      const isLeader = up.length > 1 && up[0] === node;
      if (onlyLed && !isLeader) return [];
      const own = isLeader ? (this.#shards.get(group.id) ?? []) : [];
      const shards = own.map(({ id }) => ({
        id,
        items: 1_000,
        bytes: 2 ** 29,
        perSecond: id % 997 === 0 ? 900 : id % 200,
      }));
      const sums = { items: 1_000 * own.length, bytes: 2 ** 29 * own.length, perSecond: 0 };
      const raft = { term: 2, commit: 9, applied: 9, voters, learners: [], quarantined: '' };
      return {
        id: group.id,
        isLeader,
        ...raft,
        ...(isLeader && { sums }),
        shards: tables?.length === 0 ? [] : shards,
      };
    });
    if (onlyLed) return { groups, damage: [] };
    const sees = this.#map.nodes.map(({ name }) => name);
    const vitals: Vitals = {
      time: 0,
      logWrites: { meanMs: 1, pendingMs: 0 },
      slowRequests: [],
      hotKeys: [],
      disk: { freeBytes: 2 ** 40, sizeBytes: 2 ** 41 },
      engine: { usedBytes: 2 ** 35, reusableBytes: 0 },
      backupStore: { location: 'store', checkedAt: 0, writtenAt: 0, sees, error: null },
    };
    const unreached = this.#down.size > 0 && { unreached: [...this.#down] };
    return {
      groups,
      damage: [],
      level: NEWEST_LEVEL,
      recovering: false,
      ...unreached,
      ...briefVitals(vitals, this.#map, nodes),
    };
  }
}
