import { beforeAll, expect, test } from 'vitest';
import { utf8Text } from '../../../src/base/bytes/index.ts';
import { HISTORY_MS } from '../../../src/base/monitor/index.ts';
import { SEES_ALL } from '../../../src/cluster/node/index.ts';
import { withFewRanges } from '../../../src/cluster/node/repair/forget.ts';
import { INVENTORY } from '../../../src/cluster/node/repair/inventory-parts.ts';
import type { Rpc } from '../../../src/cluster/node/rpc/rpc.ts';
import { collectEvents, type EventFilter } from '../../../src/cluster/node/status/events.ts';
import { collectHistory } from '../../../src/cluster/node/status/history.ts';
import { STEPS_PER_TURN } from '../../../src/cluster/node/status/pacer.ts';
import { collectStatus, collectWeights } from '../../../src/cluster/node/status/reports.ts';
import { CHECKS, checkStatus } from '../../../src/server/doctor/index.ts';
import { TESTED_SIZES } from '../../../src/server/doctor/size-checks.ts';
import { longJsonReply } from '../../../src/server/http/long-json.ts';
import { watchedBy } from '../../../src/server/http/metrics/watched.ts';
import {
  type ClusterMap,
  replicaNodesOf,
  THRESHOLDS,
} from '../../../src/state/controller/index.ts';
import { largeMap, MadeUpNodes } from '../../support/large-cluster.ts';
import { waitingClock } from '../../support/waiting-clock.ts';

let map: ClusterMap;

beforeAll(async () => {
  map = await largeMap();
});

test('[C9] the status of 512 nodes is joined in many turns, and no report lists all nodes', async () => {
  const nodes = new MadeUpNodes(map);
  const time = waitingClock(0);
  let turns = 0;
  const after: typeof time.clock.after = (ms, callback) => {
    turns++;
    return time.clock.after(ms, callback);
  };
  const status = await nodes.status({}, { ...time, clock: { ...time.clock, after } });
  expect(turns).toBeGreaterThanOrEqual((5_000 + 20_000) / STEPS_PER_TURN);
  expect(nodes.bytes).toBeLessThan(512 * 500 + 15_000 * 170 + 20_000 * 65);
  expect(status.totals).toMatchObject({ shards: 20_000, items: 20_000_000 });
  expect(status.tables[0]?.shards).toHaveLength(20_000);
  expect(status.nodes[7]?.vitals?.backupStore?.sees).toEqual(map.nodes.map(({ name }) => name));
  expect(utf8Text((await longJsonReply(200, status)).body) === JSON.stringify(status)).toBe(true);
});

test('[C9] a brief status sums up a wide table, and a range of it has its shards', async () => {
  const nodes = new MadeUpNodes(map);
  const [table] = (await nodes.status({ brief: true })).tables;
  const { ranges = [], shards } = table ?? {};
  expect(shards).toEqual([]);
  expect(ranges.length).toBeLessThanOrEqual(256);
  expect(ranges.reduce((sum, range) => sum + range.items, 0)).toBe(20_000_000);
  const hot = ranges.find(({ maxPerSecond }) => maxPerSecond === 900);
  const { hashStart, hashEnd } = hot ?? {};
  const [part] = (await nodes.status({ brief: true, table: 'orders', hashStart, hashEnd })).tables;
  expect(part?.shards).toHaveLength(hot?.shards ?? 0);
  expect(part?.shards.map(({ id }) => id)).toContain(997);
});

test('[C9] only leaders report for the weights', async () => {
  const nodes = new MadeUpNodes(map);
  const { groupBytes, shards } = await collectWeights(
    map,
    nodes,
    THRESHOLDS,
    waitingClock(0).clock,
  );
  expect(groupBytes).toHaveLength(5_001);
  expect(shards.size).toBe(20_000);
  expect(shards.get(997)).toMatchObject({ perSecond: 900 });
  expect(nodes.bytes).toBeLessThan(2 * 5_000 * 220 + 20_000 * 65);
});

test('the doctor sums up the loss of a zone and a host, and lists everything on request', async () => {
  const nodes = new MadeUpNodes(map, ({ zone, name }) => zone === 'a' || /^h2\b/.test(name));
  const status = await nodes.status({ limit: 0, holes: true });
  const findings = checkStatus(status, CHECKS);
  expect(findings.length).toBeLessThan(40);
  expect(Math.max(...findings.map(({ message }) => message.length))).toBeLessThan(400);
  const messages = findings.map(({ state, message }) => `${state} ${message}`).join('\n');
  expect(messages).toContain('problem the host h2, with 16 nodes, does not answer');
  expect(messages).toMatch(/problem groups? [\d, ]+: no majority without h/);
  expect(messages).toMatch(/problem and \d+ more findings like these, which concern h/);
  expect(findings.find(({ check }) => check === 'groups')?.message).toContain('no majority');
  const all = checkStatus(status, ['groups'], { all: true });
  const named = all.flatMap(({ message }) => message.split(':')[0]?.match(/\d+/g) ?? []);
  expect(new Set(named).size).toBe(5_001);
});

test('[C10] the doctor and `nodes forget` sum up the holes of a wide table, even in a small cluster', async () => {
  const holed = await largeMap({ hosts: 3, groups: 4, shards: 400, lost: 2 });
  const whole = await new MadeUpNodes(holed).status({ limit: 0, holes: true });
  const status = { ...whole, nodes: whole.nodes.slice(0, 4) };
  const findings = checkStatus(status, ['shards']);
  expect(findings).toHaveLength(4);
  expect(findings[0]?.advice).toContain('`--table orders` instead, it reopens all 100 holes');
  expect(findings[3]?.message).toBe('and 97 more findings like these, which concern table orders');
  const all = checkStatus(status, ['shards'], { all: true }).map(({ message }) => message);
  expect(all).toHaveLength(100);
  expect(withFewRanges([...all, 'another finding']).slice(8)).toEqual([
    'and so on: 100 such ranges in all',
    'another finding',
  ]);
});

/** A node's response to a request for the shards of group 1. With `not-current`, the response omits the group. */
type Says = 'whole' | 'lacking' | 'not-current' | 'nothing';

interface Inventories {
  /** The responses of the leader and of another replica, in their order. The last one is repeated. */
  readonly leader: readonly Says[];
  readonly other?: readonly Says[];
  /** Whether the other replica wins an election when the leader is first asked. */
  readonly isSucceeded?: true;
}

const SERVED = 'ok: every range';
const UNCHECKED = 'problem: group 1: the shards were not checked';
const HOLE = 'has a hole: group 1 does not have';

test.each<[string, Inventories, string]>([
  ['responds', { leader: ['whole'] }, SERVED],
  ['does not respond', { leader: ['nothing'] }, UNCHECKED],
  ['responds only to the second request', { leader: ['nothing', 'lacking'] }, HOLE],
  ['has just been elected', { leader: ['not-current', 'whole'] }, SERVED],
  ['does not catch up', { leader: ['not-current'] }, UNCHECKED],
  ['is silent beside a deposed one', { leader: ['nothing'], other: ['whole'] }, UNCHECKED],
  ['is behind a deposed one', { leader: ['not-current'], other: ['whole'] }, UNCHECKED],
  ['has deposed an outdated one', { leader: ['not-current', 'whole'], other: ['lacking'] }, SERVED],
  ['has a successor', { leader: ['not-current'], other: ['whole'], isSucceeded: true }, SERVED],
  [
    'has a successor with a hole',
    { leader: ['nothing'], other: ['lacking'], isSucceeded: true },
    HOLE,
  ],
])(
  '[C10] the doctor says whether it has checked the shards of a leader that %s',
  async (_, inventories, expected) => {
    const small = await largeMap({ hosts: 3, groups: 1, shards: 4 });
    const shard = small.tables[0]?.shards[0]?.id;
    let nodes = new MadeUpNodes(small);
    const { leader, voters = [] } = (await nodes.status()).groups.find(({ id }) => id === 1) ?? {};
    const left = new Map([
      [leader, [...inventories.leader]],
      [voters.find((name) => name !== leader), [...(inventories.other ?? [])]],
    ]);
    const ask = async (...[node, service, request]: Parameters<Rpc['ask']>) => {
      if (service.number !== INVENTORY.number) return nodes.ask(node, service, request);
      if (inventories.isSucceeded) nodes = new MadeUpNodes(small, ({ name }) => name === leader);
      const responses = left.get(node) ?? [];
      const says = (responses.length > 1 ? responses.shift() : responses[0]) ?? 'not-current';
      if (says === 'nothing') return undefined;
      const shards = says === 'lacking' ? [shard] : [];
      return { missing: says === 'not-current' ? [] : [{ group: 1, shards }] };
    };
    const rpc = { ask } as Pick<Rpc, 'ask'>;
    const status = await collectStatus(
      small,
      rpc,
      { holes: true },
      waitingClock(0).clock,
      SEES_ALL,
    );
    const findings = checkStatus(status, ['shards']);
    expect(findings.map(({ state, message }) => `${state}: ${message}`)).toEqual([
      expect.stringContaining(expected),
    ]);
  },
);

test('the doctor warns of each number beyond the tested ones', async () => {
  const status = await new MadeUpNodes(map).status({ limit: 0 });
  const filled = <T>(list: readonly T[], length: number) =>
    Array.from({ length }, () => list[1] as T);
  const findingsAt = (more: number) => {
    const { nodes, groups, shards, tables } = TESTED_SIZES;
    const totals = { ...status.totals, shards: shards + more, tables: tables + more };
    const lists = {
      nodes: filled(status.nodes, nodes + more),
      groups: filled(status.groups, groups + more),
    };
    return checkStatus({ ...status, ...lists, totals }, ['size']);
  };
  expect(findingsAt(0)).toMatchObject([{ state: 'ok' }]);
  expect(findingsAt(1)).toMatchObject(
    Object.entries(TESTED_SIZES).map(([name, size]) => ({
      state: 'warning',
      message: `the cluster has ${size + 1} ${name}, and at most ${size} were tested`,
    })),
  );
});

test('among 512 nodes, only those of the controller have series for all peers and groups', () => {
  const watchedAt = (node: string) =>
    watchedBy(map.nodes, map.groups, (id) =>
      map.groups
        .slice(id, id + 1)
        .flatMap(replicaNodesOf)
        .includes(node),
    );
  expect(watchedAt('h1')).toEqual({ nodes: map.nodes, groups: map.groups });
  const { nodes, groups } = watchedAt('h5.3');
  expect(groups.length).toBeLessThan(40);
  expect(groups[0]?.id).toBe(0);
  expect(new Set(nodes.map(({ name }) => name))).toEqual(new Set(groups.flatMap(replicaNodesOf)));
});

test('the newest events of 512 nodes are found without fetching those of all', async () => {
  let sent = 0;
  // One node has most of the newest events.
  const agesOf = (node: number) =>
    Array.from({ length: 1_000 }, (_, i) => (node === 9 ? 1 + 2 * i : 2 * (node + 1 + 512 * i)));
  const ask = async (name: string, _: unknown, { limit }: EventFilter) => {
    const events = agesOf(Number(name))
      .slice(0, limit)
      .reverse()
      .map((ageMs) => ({ ageMs }));
    sent += events.length;
    return { process: '', sequence: 0, keptMs: 0, matches: 1_000, events };
  };
  const asker = {
    rpc: { ask } as unknown as Rpc,
    levelOf: () => undefined,
    clock: waitingClock(0).clock,
    clusterClock: { now: () => 0, remembered: 0 },
  };
  const names = map.nodes.map((_, i) => `${i}`);
  const { events, more } = await collectEvents(asker, names, { limit: 1_000 });
  const newest = Float64Array.from(names.flatMap((_, i) => agesOf(i)))
    .sort()
    .slice(0, 1_000);
  expect(events.map(({ time }) => -time).reverse()).toEqual([...newest]);
  expect(more).toBe(511_000);
  expect(sent).toBeLessThan(25_000);
});

test('the history of 512 nodes covers an eighth of an hour', async () => {
  const spans = new Set<unknown>();
  const ask = async (_: string, __: unknown, ms: number) => void spans.add(ms);
  const { maxMs } = await collectHistory(map, { ask } as unknown as Rpc, HISTORY_MS);
  expect([maxMs, ...spans]).toEqual([HISTORY_MS / 8, HISTORY_MS / 8]);
});
