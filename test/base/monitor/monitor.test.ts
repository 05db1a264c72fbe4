import { expect, test } from 'vitest';
import {
  HotKeys,
  type KeptRequest,
  REQUESTS_KEPT,
  RecentRequests,
  sampleFairly,
  Trace,
} from '../../../src/base/monitor/index.ts';
import { WriteTimes } from '../../../src/base/monitor/write-times.ts';

const KEY = Uint8Array.of(1);

function handClock() {
  const clock = { now: 7, monotonic: () => clock.now, wall: () => 1_000 + clock.now };
  return clock;
}

/** Uses 10 000 keys a second for 45 s. */
function used(keyAt: (use: number) => number) {
  const clock = handClock();
  const keys = new HotKeys(clock);
  for (let use = 0; use < 450_000; use++, clock.now += 0.1)
    keys.use(1, { high: 0, low: keyAt(use) }, KEY);
  return { clock, keys };
}

test('a key with a tenth of all uses is found among ever new ones, and later forgotten', () => {
  const { clock, keys } = used((use) => (use % 10 === 0 ? 0 : use));
  expect(keys.rates().map(({ hash }) => hash.low)).toEqual([0]);
  expect(keys.rates()[0]?.perSecond).toBeGreaterThan(750);
  expect(keys.rates()[0]?.perSecond).toBeLessThan(1_100);
  clock.now += 60_000;
  expect(keys.rates()).toEqual([]);
});

test('keys that are used in turn have equal rates, and an even load has no hot key', () => {
  const rates = used((use) => use % 4).keys.rates();
  expect(rates.map(({ perSecond }) => Math.round(perSecond / 500) * 500)).toEqual([
    2_500, 2_500, 2_500, 2_500,
  ]);
  expect(used((use) => use % 10_000).keys.rates()).toEqual([]);
});

function keeping() {
  const clock = handClock();
  const recent = new RecentRequests(clock);
  const add = (table: string, more: Partial<KeptRequest> = {}) => {
    const at = clock.now++;
    const usual = {
      kind: 'slow',
      operation: 'Scan',
      outcome: 'success',
      ms: 600,
      waits: [],
    } as const;
    recent.add({ ...usual, id: `${at}`, table, at, ...more });
  };
  return { clock, recent, add };
}

test('[O10] an import pushes out neither the requests of a quiet table, nor its own of another kind', () => {
  const { clock, recent, add } = keeping();
  for (let i = 0; i < 19; i++) add('quiet');
  add('import', { kind: 'throttled' });
  for (let i = 0; i < 100_000; i++) add('import');
  const all = recent.all();
  expect(all.length).toBeLessThanOrEqual(REQUESTS_KEPT);
  expect(all.filter(({ table }) => table === 'quiet')).toHaveLength(19);
  expect(all.filter(({ kind }) => kind === 'throttled')).toHaveLength(1);
  expect(all.filter(({ at }) => at >= clock.now - 1_000)).toHaveLength(1_000);
  const chosen = sampleFairly(all, 5).map(({ table, kind }) => `${table} ${kind}`);
  expect(chosen).toEqual([
    'quiet slow',
    'quiet slow',
    'import throttled',
    'import slow',
    'import slow',
  ]);
  clock.now += 60 * 60_000;
  expect(recent.all()).toEqual([]);
});

test('[O10] with 10 000 tables, the newest requests are kept within the same bound', () => {
  const { clock, recent, add } = keeping();
  for (let i = 0; i < 30_000; i++) add(`table-${i % 10_000}`);
  expect(recent.all().length).toBeLessThanOrEqual(REQUESTS_KEPT);
  expect(recent.all().filter(({ at }) => at >= clock.now - 1_000)).toHaveLength(1_000);
});

test('the status gets the slowest request of five tables in ten minutes, without keys', () => {
  const { clock, recent, add } = keeping();
  for (const ms of [9_000, 8_000]) add('import', { ms, key: [1, KEY], accessKey: 'loader' });
  for (const ms of [499, 500, 600, 700, 800, 900]) add(`t${ms}`, { ms });
  expect(recent.slowest().map(({ ms }) => ms)).toEqual([9_000, 900, 800, 700, 600]);
  expect(recent.slowest()[0]).toEqual({
    operation: 'Scan',
    table: 'import',
    outcome: 'success',
    ms: 9_000,
    at: 1_007,
  });
  clock.now += 10 * 60_000;
  expect(recent.slowest()).toEqual([]);
});

test('[O10] a trace keeps the part that has ended last, and names the key that has waited most', () => {
  const clock = handClock();
  const trace = new Trace(clock);
  const parts = [trace.branch(), trace.branch(), trace.branch()] as const;
  for (const [i, step] of (['log', 'lock', 'log'] as const).entries()) {
    const part = parts[i] as Trace;
    part.about(i, Uint8Array.of(i));
    part.add(step, [20, 900, 5][i] as number);
  }
  for (const i of [2, 0, 1] as const) trace.join(parts[i]);
  expect(trace.last).toEqual({ step: 'lock', ms: 900 });
  expect([trace.table, trace.key]).toEqual([1, Uint8Array.of(1)]);
});

test('a write shows while it hangs, and in the mean for a while after it', () => {
  const clock = handClock();
  const writes = new WriteTimes(clock);
  writes.begin();
  clock.now += 3_000;
  expect([writes.pendingMs, writes.meanMs]).toEqual([3_000, null]);
  writes.end();
  expect([writes.pendingMs, writes.meanMs]).toEqual([0, 3_000]);
  clock.now += 120_000;
  expect(writes.meanMs).toBeNull();
});
