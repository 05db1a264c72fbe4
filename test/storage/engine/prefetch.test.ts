import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { ColdDetector } from '../../../src/platform/lmdb/cold-detector.ts';
import { ReaderDemand } from '../../../src/platform/lmdb/reader-demand.ts';
import { FETCHES_MAX } from '../../../src/storage/engine/engine.ts';
import {
  CacheModel,
  type FetchFor,
  MemoryEngine,
  ReplicaStates,
} from '../../../src/storage/engine/index.ts';

async function coldState() {
  const engine = new MemoryEngine();
  const state = await new ReplicaStates(engine).open(1);
  const reads: (() => void)[] = [];
  engine.cache = new CacheModel({ records: 100, read: (done) => reads.push(done) });
  const ended: string[] = [];
  const prefetch = (name: string, purpose: FetchFor = 'request') =>
    state.prefetch([utf8(name)], purpose, () => ended.push(name));
  const finish = () => {
    for (const done of reads) done();
    reads.length = 0;
  };
  return { state, ended, prefetch, finish };
}

test('[E12] a replica opens when what its state machine restores is in memory', async () => {
  const engine = new MemoryEngine();
  const before = await new ReplicaStates(engine).open(1);
  const keys = ['a', 'r1', 'r2', 'z'].map(utf8);
  before.apply(
    1,
    1,
    keys.map((key) => ({ key, value: key })),
  );
  await before.flush();
  let blocked = 0;
  engine.cache = new CacheModel({ records: 100, read: setImmediate, onBlocked: () => blocked++ });
  const restoredRanges = [{ from: utf8('r'), to: utf8('s') }];
  const state = await new ReplicaStates(engine, { restoredRanges }).open(1);
  const blocks = (key: Uint8Array) => {
    blocked = 0;
    state.get(key);
    return blocked > 0;
  };
  expect(keys.map(blocks)).toEqual([true, false, false, true]);
});

test('[E12] a key in a memtable and one that was just fetched do not wait behind cold ones', async () => {
  const { state, ended, prefetch, finish } = await coldState();
  state.apply(1, 1, [
    { key: utf8('written'), value: utf8('v') },
    { key: utf8('deleted'), value: undefined },
  ]);
  expect(prefetch('hot')).toBe('fetching');
  finish();
  expect(prefetch('cold')).toBe('fetching');
  expect(['hot', 'written', 'deleted'].map((name) => prefetch(name))).toEqual(
    Array(3).fill('ready'),
  );
  expect(ended).toEqual(['hot']);
});

test('[E12] [S4] entries of the log pass waiting requests, and only requests are refused when too many wait', async () => {
  const { ended, prefetch, finish } = await coldState();
  let taken = 0;
  while (prefetch(`r${taken}`) === 'fetching') taken++;
  expect(taken).toBe(FETCHES_MAX + 8_192);
  expect([prefetch('more'), prefetch('job', 'job'), prefetch('log', 'log')]).toEqual([
    'refused',
    'fetching',
    'fetching',
  ]);
  finish();
  expect(ended.length).toBe(taken + 2);
  expect(ended.indexOf('log')).toBe(FETCHES_MAX);
});

test('[E12] a request does not wait until a replica has fetched all its entries', async () => {
  const { ended, prefetch, finish } = await coldState();
  for (let i = 0; i < 10 * FETCHES_MAX; i++) prefetch(`entry${i}`, 'log');
  prefetch('request');
  finish();
  expect(ended.indexOf('request')).toBe(FETCHES_MAX);
});

test('[E12] an engine turns cold with page faults, stays so while fetches are slow, and turns warm again', () => {
  let [faults, now] = [1_000, 0];
  const detector = new ColdDetector(
    () => faults,
    () => now,
  );
  const after = (ms: number, slow = 0) => {
    for (let i = 0; i < 100; i++) detector.fetched(i < slow);
    now += ms;
    return detector.isCold;
  };
  faults += 2;
  expect(after(1_000)).toBe(false);
  faults += 2;
  expect(after(5)).toBe(false);
  faults += 2;
  expect(after(5)).toBe(true);
  expect([after(1_000), after(1_000, 50), after(1_000, 10)]).toEqual([true, true, true]);
  expect(after(1_000, 2)).toBe(false);
});

test('[E12] a reader thread is added if the others wait for the disk, and not if they wait for a processor', () => {
  const exceeds = (readsMs: readonly number[], jobs: number) => {
    const demand = new ReaderDemand();
    demand.resume(1_000);
    for (const ms of readsMs) demand.count(ms);
    return demand.exceeds(4, jobs, 1_020);
  };
  expect(exceeds(Array(16).fill(5), 100)).toBe(true);
  expect(exceeds(Array(800).fill(0.1), 100)).toBe(true);
  expect(exceeds(Array(16).fill(5), 4)).toBe(false);
  expect(exceeds([...Array(30).fill(0.1), ...Array(25).fill(3)], 100)).toBe(false);
  expect(exceeds([], 100)).toBe(false);
});

test('[E12] reader threads retire one by one after a peak, and not while they are needed', () => {
  const demand = new ReaderDemand();
  let [threads, now] = [1, 0];
  /** Plays a load that keeps this many threads waiting for the disk. */
  const play = (seconds: number, busy: number) => {
    for (const end = now + 1_000 * seconds; now < end; ) {
      now += 100;
      for (let i = 0; i < 10 * busy; i++) demand.count(10);
      if (demand.exceeds(threads, busy, now)) threads++;
      else if (demand.takeSurplus(threads, now)) threads--;
    }
    return threads;
  };
  expect(play(600, 5)).toBe(5);
  expect([play(29, 2), play(2, 2), play(600, 2), play(600, 1)]).toEqual([5, 4, 2, 1]);
});

test('[E12] a load that comes and goes for a year starts only some thousand reader threads', () => {
  const demand = new ReaderDemand();
  let starts = 0;
  for (let now = 0; now < 365 * 86_400_000; starts++) {
    demand.resume(now - 100);
    demand.count(100);
    expect(demand.exceeds(1, 20, now)).toBe(true);
    while (!demand.takeSurplus(2, now)) now += 5_000;
  }
  expect(starts).toBeLessThan(4_000);
});

test('[E12] a fast disk gets a second reader thread, and no third', () => {
  const exceeds = (threads: number) => {
    const demand = new ReaderDemand();
    for (let i = 0; i < 50; i++) demand.count(0.1);
    return demand.exceeds(threads, 20, 20);
  };
  expect([1, 2].map(exceeds)).toEqual([true, false]);
});

test('[E12] a few long reads start a second reader thread only if they take most of the time', () => {
  const exceeds = (ms: number) => {
    const demand = new ReaderDemand();
    for (let i = 0; i < 3; i++) demand.count(ms);
    return demand.exceeds(1, 20, 20);
  };
  expect([2, 5].map(exceeds)).toEqual([false, true]);
});

test('[E12] a disk with a quota gets more threads although most of its reads are fast, and a single stall gets none', () => {
  const demand = new ReaderDemand();
  const period = (now: number) => {
    for (let i = 0; i < 20; i++) demand.count(0.05);
    demand.count(95);
    return demand.exceeds(1, 4, now);
  };
  expect([100, 200, 300].map(period)).toEqual([false, true, true]);
  demand.resume(5_000);
  expect(period(5_100)).toBe(false);
});
