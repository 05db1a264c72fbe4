import { expect, test } from 'vitest';
import { HotKeys } from '../../../src/base/monitor/index.ts';
import { type Buggify, NEVER } from '../../../src/base/ports/index.ts';
import {
  IndexFeeder,
  type JobContext,
  type LedGroup,
  type LocalNode,
} from '../../../src/cluster/jobs/index.ts';
import { ClusterClient } from '../../../src/cluster/router/index.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import {
  encodeStoredItem,
  type Item,
  type SecondaryIndex,
  storageKey,
} from '../../../src/state/item/index.ts';
import {
  decodeCommand,
  encodeResult,
  type GroupReply,
  type PendingEntries,
  type Query,
} from '../../../src/state/store/index.ts';
import type { IndexOutbox } from '../../../src/state/store/indexes/index-outbox.ts';
import { install, TestReplica, WHOLE, write } from '../../state/store/machine.ts';
import { keyOf } from '../../support/world.ts';
import { FakeCluster, mapOf, tableOf } from '../router/fake-cluster.ts';
import { runnerOn } from './runner.ts';

const GOOD = 7;
const SILENT = 8;
const DONE = encodeResult({ kind: 'done', sessionTime: 0, outcome: undefined });

function indexOf(id: number, projected?: readonly string[]): SecondaryIndex {
  const partition = [{ name: 'a', type: 'S' }] as const;
  return { id, name: `index ${id}`, partition, sort: [], projected };
}

/** A group with a table, and two groups with an index each, of which one does not answer. */
async function feederOf(indexes: readonly SecondaryIndex[], buggify: Buggify = NEVER) {
  const [record] = tableOf(1).shards;
  if (!record) throw new Error('a shard');
  const tables = indexes.map(({ id }, i) => {
    const shard = { ...record, ...WHOLE, id, group: 2 + i };
    return tableOf(id, { shards: [shard], indexOf: 1 });
  });
  const cluster = new FakeCluster(mapOf(1, [tableOf(1), ...tables]));
  const { clock } = cluster.time.process('n1');
  const client = new ClusterClient(cluster, clock, new SimRandom(1, 'jobs'));

  const table = await TestReplica.open();
  table.apply(0, { kind: 'raise-level', level: 2 });
  table.apply(0, install());
  const settings = { map: 1, localIndexes: [], globalIndexes: indexes };
  table.apply(0, { kind: 'configure-shard', shard: 1, epoch: 1, settings });

  /** The keys of the entries that each group got. */
  const got = new Map<number, string[]>();
  let isSilent = true;
  const waiting: (() => void)[] = [];
  const answerAgain = () => {
    isSilent = false;
    for (const answer of waiting) answer();
  };
  cluster.leader = 'n1';
  cluster.onGroup = (_, request) => {
    if (request.kind !== 'propose') throw new Error(request.kind);
    const { command } = decodeCommand(request.command);
    if (command.kind !== 'update-entries') throw new Error(command.kind);
    const entries = got.get(command.shard) ?? [];
    got.set(command.shard, entries);
    entries.push(...command.entries.map(({ key }) => Buffer.from(key).toString('hex')));
    const answer: GroupReply = { kind: 'result', result: DONE };
    if (command.shard !== SILENT || !isSilent) return answer;
    return new Promise((resolve) => {
      waiting.push(() => resolve(answer));
    });
  };
  const steps: number[] = [];
  const leadership = { isCurrent: true, questions: 0 };
  const group = {
    id: 1,
    isCurrent: () => {
      leadership.questions++;
      return Promise.resolve(leadership.isCurrent);
    },
    outbox: table.machine.outbox,
    *query(query: Query<Iterable<PendingEntries>>) {
      steps.push(0);
      for (const change of table.machine.query(query, table.state)) {
        steps[steps.length - 1] = change.bytes;
        yield change;
      }
    },
    newestSettings: () => table.machine.summed.sums.newestSettings,
    propose: async (command: Uint8Array) => {
      table.applyBytes(0, command);
      return true;
    },
  } as never as LedGroup;
  const proposals: (() => void)[] = [];
  const { runner } = runnerOn(clock);
  const context = { client, clock, buggify, runner } as never as JobContext;
  const node = {
    map: cluster.map,
    led: () => [group],
    onPendingChange: () => {},
    onProposal: (listener: () => void) => proposals.push(listener),
    monitor: { gatheredIndexSteps: 0, hotKeys: new HotKeys(clock) },
  } as never as LocalNode;
  const feeder = new IndexFeeder(node, context);

  let sequence = 0;
  const put = (pk: string, a: string | undefined, more = '') => {
    const S = (value: string) => ({ type: 'S', value }) as const;
    const item: Item = new Map([
      ['pk', S(pk)],
      ...(a === undefined ? [] : [['a', S(a)] as const]),
      ['more', S(more)],
    ]);
    const operation = {
      kind: 'put',
      item: encodeStoredItem(item),
      returnValues: 'NONE',
      condition: undefined,
      returnItemOnConditionFailure: false,
    } as const;
    table.apply(0, write(1, ++sequence, pk, { key: storageKey(1, keyOf(pk)), operation }));
  };
  return { cluster, feeder, table, got, answerAgain, steps, put, leadership, clock, proposals };
}

test('[I2] [K3] an index that does not answer keeps the changes from no other, and gets them later', async () => {
  const { cluster, feeder, table, got, answerAgain, put } = await feederOf([
    indexOf(GOOD),
    indexOf(SILENT),
  ]);
  // The controller is away, too.
  cluster.askController = () => new Promise(() => {});
  const items = 1_100;
  for (let i = 0; i < items; i++) put(`p${i}`, `a${i}`);
  feeder.run();
  await cluster.time.pass(2_000);
  // Each entry came once, although its change is still pending for the other index.
  expect([got.get(GOOD)?.length, new Set(got.get(GOOD)).size]).toEqual([items, items]);
  expect(table.machine.outbox.size.changes).toBe(items);
  answerAgain();
  await cluster.time.runUntil(() => table.machine.outbox.size.changes === 0, 60_000);
  expect(table.machine.outbox.size.changes).toBe(0);
  expect(new Set(got.get(SILENT)).size).toBe(items);
});

test('[D3] a reader that waits ends the pause after a refusal, and later changes do not hold it up', async () => {
  const { cluster, feeder, table, put } = await feederOf([indexOf(GOOD)]);
  const { outbox } = table.machine as unknown as { outbox: IndexOutbox };
  const accept = cluster.onGroup;
  cluster.onGroup = () => ({ kind: 'wrong-shard' });
  put('first', 'a');
  feeder.run();
  await cluster.time.pass(10);
  const isDelivered = outbox.mark(1, Uint8Array.of(0), Uint8Array.of(255));
  expect(isDelivered()).toBe(false);
  // Each message to the index is followed by two more writes, so that the outbox is never empty.
  let others = 0;
  cluster.onGroup = (...request) => {
    for (let i = 0; i < 2 && others < 100; i++) put(`other ${others++}`, 'a');
    return accept(...request);
  };
  let othersBefore = Number.POSITIVE_INFINITY;
  outbox.onProgress(1, () => {
    if (isDelivered()) othersBefore = Math.min(othersBefore, others);
  });
  feeder.run();
  await cluster.time.pass(5);
  expect(othersBefore).toBeLessThan(10);
});

test('[D3] a reader waits for the removal of an entry that a later write has left', async () => {
  const { cluster, feeder, table, put } = await feederOf([indexOf(GOOD)]);
  const { outbox } = table.machine as unknown as { outbox: IndexOutbox };
  put('item', 'a', 'outdated');
  feeder.run();
  await cluster.time.runUntil(() => outbox.size.changes === 0, 1_000);
  put('item', 'a', 'own');
  const isDelivered = outbox.mark(1, Uint8Array.of(0), Uint8Array.of(255));
  put('item', undefined);
  const accept = cluster.onGroup;
  cluster.onGroup = () => ({ kind: 'wrong-shard' });
  feeder.run();
  await cluster.time.pass(100);
  // The reader's change had nothing left to send, but the index still has the outdated entry.
  expect([outbox.size.changes, isDelivered()]).toEqual([1, false]);
  cluster.onGroup = accept;
  expect(await cluster.time.runUntil(isDelivered, 1_000)).toBe(true);
});

test('[E7] [S4] a step reads little of large items, however small their entries are', async () => {
  const { cluster, feeder, table, got, steps, put } = await feederOf([indexOf(GOOD, ['pk', 'a'])]);
  const large = 'm'.repeat(300_000);
  for (let i = 0; i < 10; i++) put(`p${i}`, 'a', large);
  // Of an item that has changed often, the newest version is read once.
  for (let i = 0; i < 60; i++) put('often', `a${i}`, large);
  feeder.run();
  await cluster.time.runUntil(() => table.machine.outbox.size.changes === 0, 60_000);
  expect(table.machine.outbox.size.changes).toBe(0);
  expect(new Set(got.get(GOOD)).size).toBe(10 + 60);
  expect(Math.max(...steps)).toBeLessThan(1_500_000);
  expect(steps.length).toBeLessThan(10);
});

test('[I2] [Q1] all changes of a large item collapse into one copy for each index', async () => {
  const indexes = [GOOD, 9, 10].map((id) => indexOf(id));
  const { cluster, feeder, table, got, put } = await feederOf(indexes);
  for (let i = 0; i < 100; i++) put('often', 'a', `${i}`.padEnd(300_000));
  feeder.run();
  await cluster.time.runUntil(() => table.machine.outbox.size.changes === 0, 60_000);
  expect(indexes.map(({ id }) => got.get(id)?.length)).toEqual([1, 1, 1]);
  expect(table.machine.outbox.size).toEqual({ changes: 0, memoryBytes: 0, owedBytes: 0 });
});

test.each([
  ['the oldest change', 0],
  ['a change behind a whole step of undeliverable ones', 4],
])('[Q3] %s is sent again after a refusal, although writes never pause', async (_, stuck) => {
  const { cluster, feeder, table, put } = await feederOf([indexOf(GOOD)]);
  const accept = cluster.onGroup;
  let [others, attempts] = [0, 0];
  cluster.onGroup = async (node, request) => {
    const has = (text: string) =>
      request.kind === 'propose' && Buffer.from(request.command).includes(text);
    put(`other ${others++}`, 'a');
    await new Promise<void>((resolve) => cluster.time.after(20, resolve));
    const isRefused = has('stuck') || (has('refused once') && ++attempts === 1);
    return isRefused ? { kind: 'wrong-shard' } : accept(node, request);
  };
  for (let i = 0; i < stuck; i++) put(`stuck ${i}`, 'a', 'm'.repeat(300_000));
  put('refused once', 'a');
  feeder.run();
  await cluster.time.pass(2_000);
  expect(attempts).toBe(2);
  expect(table.machine.outbox.size.changes).toBeGreaterThan(stuck);
});

test('[I2] one confirmation of the leadership serves the steps of a second, while the map and the session times hold', async () => {
  const { cluster, feeder, got, put, leadership } = await feederOf([indexOf(GOOD)]);
  let items = 0;
  const deliver = async () => {
    put(`p${items++}`, 'a');
    feeder.run();
    await cluster.time.pass(100);
    return [leadership.questions, got.get(GOOD)?.length];
  };
  expect(await deliver()).toEqual([1, 1]);
  expect(await deliver()).toEqual([1, 2]);
  cluster.map = { ...cluster.map, number: cluster.map.number + 1 };
  expect(await deliver()).toEqual([2, 3]);

  const accept = cluster.onGroup;
  cluster.onGroup = () => {
    cluster.onGroup = accept;
    const result = encodeResult({ kind: 'expired', sessionTime: 60_000 });
    return { kind: 'result', result };
  };
  expect(await deliver()).toEqual([3, 4]);

  await cluster.time.pass(1_000);
  leadership.isCurrent = false;
  expect((await deliver())[1]).toBe(4);
});

/** A feeder that gathers at any rate, 10 ms after a beat. */
async function gatheringFeederOf(indexes: readonly SecondaryIndex[]) {
  const made = await feederOf(indexes, (site) => site === 'jobs: changes for indexes are gathered');
  await made.cluster.time.pass(110 - (made.clock.wall() % 100));
  const { outbox } = made.table.machine as unknown as { outbox: IndexOutbox };
  return { ...made, outbox };
}

test('[I11] changes for 20 indexes leave together on the beat, and are forgotten with the next proposal, or else within the beat', async () => {
  const ids = Array.from({ length: 20 }, (_, i) => SILENT + 1 + i);
  const { cluster, feeder, outbox, got, steps, put, proposals } = await gatheringFeederOf(
    ids.map((id) => indexOf(id)),
  );
  for (let i = 0; i < 8; i++) {
    put(`p${i}`, 'a');
    feeder.run();
    await cluster.time.pass(10);
  }
  expect(got.size).toBe(0);
  await cluster.time.pass(20);
  expect(ids.map((id) => got.get(id)?.length)).toEqual(ids.map(() => 8));
  expect([steps.length, outbox.size.changes]).toEqual([1, 8]);
  for (const proposed of proposals) proposed();
  await cluster.time.pass(1);
  expect(outbox.size.changes).toBe(0);

  put('last', 'a');
  feeder.run();
  await cluster.time.pass(170);
  expect([steps.length, outbox.size.changes]).toEqual([2, 0]);
});

test.each([
  ['a reader', 'for the beat', 10],
  ['a reader', 'for a proposal', 100],
  ['a test that has moved the clock', 'for the beat', 10],
  ['a test that has moved the clock', 'for a proposal', 100],
])('[I11] [D3] %s ends the wait %s', async (who, _, afterMs) => {
  const { cluster, feeder, outbox, put } = await gatheringFeederOf([indexOf(GOOD)]);
  put('first', 'a');
  feeder.run();
  await cluster.time.pass(afterMs);
  expect(outbox.size.changes).toBe(1);
  if (who === 'a reader') {
    outbox.onProgress(1, () => {});
    feeder.run();
  } else expect(feeder.behind()).toEqual([1]);
  await cluster.time.pass(5);
  expect(outbox.size.changes).toBe(0);
});

test.each([
  ['items of 400 KB', 3, 400_000],
  ['small items', 1_100, 0],
])('[I11] a backlog of %s does not wait for the beat', async (_, items, bytes) => {
  const { cluster, feeder, got, put } = await gatheringFeederOf([indexOf(GOOD)]);
  for (let i = 0; i < items; i++) put(`p${i}`, 'a', 'm'.repeat(bytes));
  feeder.run();
  await cluster.time.pass(20);
  expect(got.get(GOOD)?.length).toBe(items);
});
