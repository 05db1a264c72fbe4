import { expect, test } from 'vitest';
import { WriteScheduler } from '../../../src/cluster/node/data/write-scheduler.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';
import { WorkCounter } from '../../../src/storage/engine/work.ts';

const MIB = 1024 * 1024;
const [NOISY, QUIET] = [1, 2];
/** A log that applies so many bytes of work in a millisecond, in order. */
const WORK_PER_MS = 20_000;

function group(freeBytes = 32 * MIB, workPerMs = WORK_PER_MS) {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('n1');
  const work = new WorkCounter();
  const budget = { freeBytes };
  const replica = { isCongested: false, state: { isNearlyFull: false, work } };
  const scheduler = new WriteScheduler(clock, replica, budget, () => false);
  const outcomes: { table: number; isDone: boolean; ms: number }[] = [];
  let appliedAt = 0;
  let estimates = 0;
  const write = (table: number, cost: number, bytes = 100, divide?: () => void) => {
    const since = time.now;
    const end = (isDone: boolean) => outcomes.push({ table, isDone, ms: time.now - since });
    scheduler.submit(table, {
      bytes,
      divide,
      isRefused: () => false,
      estimate: () => {
        estimates++;
        return cost;
      },
      propose(done) {
        appliedAt = Math.max(appliedAt, time.now + 1) + cost / workPerMs;
        time.after(appliedAt - time.now, () => {
          done();
          end(true);
        });
      },
      throttle: () => end(false),
    });
  };
  const of = (table: number) => outcomes.filter((one) => one.table === table);
  return { time, clock, work, replica, budget, write, of, outcomes, estimates: () => estimates };
}

test.each([10_000, 600_000, 2 * MIB, 6 * MIB])(
  '[Q1] beside writes of %d bytes of work, a quiet table waits for one window at most',
  async (cost) => {
    const { time, write, of, budget } = group();
    for (let i = 0; i < 250; i++) {
      for (let burst = 0; burst < 100; burst++) write(NOISY, cost);
      write(QUIET, 1_200);
      await time.pass(20);
    }
    await time.pass(3_000);
    expect(of(QUIET).map(({ isDone }) => isDone)).toEqual(Array(250).fill(true));
    const aheadMs = Math.max(cost, 2 * MIB) / WORK_PER_MS;
    expect(Math.max(...of(QUIET).map(({ ms }) => ms))).toBeLessThan(aheadMs + 10);
    // The noisy table gets what is left, and learns of the rest before its routers give up.
    const served = of(NOISY).filter(({ isDone }) => isDone).length;
    expect(served * cost).toBeGreaterThan(0.9 * 5_000 * WORK_PER_MS);
    expect(of(NOISY)).toHaveLength(25_000);
    expect(Math.max(...of(NOISY).map(({ ms }) => ms))).toBeLessThan(2_000);
    expect(budget.freeBytes).toBe(32 * MIB);
  },
);

test('[Q1] on a machine that is ten times as slow, the window shrinks', async () => {
  const { time, write, of } = group(32 * MIB, WORK_PER_MS / 10);
  for (let i = 0; i < 500; i++) {
    for (let burst = 0; burst < 20; burst++) write(NOISY, 10_000);
    write(QUIET, 1_200);
    await time.pass(20);
  }
  const latest = of(QUIET).slice(-100);
  expect(Math.max(...latest.map(({ ms }) => ms))).toBeLessThan(150);
  expect(of(NOISY).filter(({ isDone }) => isDone).length).toBeGreaterThan(1_800);
});

test('[Q1] a table that is alone keeps the whole window', async () => {
  const { time, write, of } = group(32 * MIB, WORK_PER_MS / 10);
  for (let i = 0; i < 250; i++) {
    for (let burst = 0; burst < 20; burst++) write(NOISY, 10_000);
    await time.pass(20);
  }
  write(QUIET, 1_200);
  await time.pass(2_000);
  expect(of(QUIET)[0]?.ms).toBeGreaterThan(900);
});

test('[Q1] [E9] a burst is not looked at before its turn, and busy tables share the log', async () => {
  const { time, write, of, estimates } = group();
  for (const table of [1, 2, 3]) for (let i = 0; i < 500; i++) write(table, MIB);
  expect(estimates()).toBe(5);
  await time.pass(3_000);
  const served = [1, 2, 3].map((table) => of(table).filter(({ isDone }) => isDone).length);
  expect(Math.min(...served)).toBeGreaterThanOrEqual(Math.max(...served) - 3);
  expect(Math.min(...served)).toBeGreaterThan(5);
});

test('[S4] waiting writes are bounded in bytes, except for the first of each table', async () => {
  const { time, write, of } = group(4 * MIB);
  for (let i = 0; i < 20; i++) write(NOISY, MIB, MIB);
  expect(of(NOISY).filter(({ isDone }) => !isDone)).toHaveLength(20 - 2 - 3);
  write(QUIET, MIB, MIB);
  await time.pass(1_000);
  expect(of(QUIET)).toMatchObject([{ isDone: true }]);
});

test('[Q1] after long applying, expensive writes wait and cheap ones do not', async () => {
  const { time, clock, work, write, of } = group();
  work.applied(clock.monotonic() - 150, clock.monotonic());
  write(NOISY, 100_000);
  write(QUIET, 1_200);
  await time.pass(1_000);
  expect(of(QUIET)[0]?.ms).toBeLessThan(5);
  expect(of(NOISY)[0]?.ms).toBeGreaterThan(80);
  expect(of(NOISY)[0]?.ms).toBeLessThan(100);
});

test('[Q1] while flushes fall behind, a table gets 16 KiB of work at a time', async () => {
  const { time, replica, write, of } = group();
  replica.state.isNearlyFull = true;
  for (let i = 0; i < 1_000; i++) write(NOISY, 9_000);
  for (let i = 0; i < 5; i++) write(QUIET, 1_200);
  await time.pass(100);
  expect(of(NOISY).length).toBeLessThan(100);
  expect(of(QUIET)[4]?.ms).toBeLessThan(3);
  replica.state.isNearlyFull = false;
  await time.pass(600);
  expect(of(NOISY).filter(({ isDone }) => isDone)).toHaveLength(1_000);
});

test('[S4] writes wait for a replica that is congested for a moment, and are refused if it stays so', async () => {
  const { time, replica, write, of } = group();
  replica.isCongested = true;
  write(NOISY, 1_200);
  await time.pass(1_400);
  write(QUIET, 1_200);
  await time.pass(200);
  replica.isCongested = false;
  await time.pass(50);
  expect([of(NOISY), of(QUIET)]).toMatchObject([[{ isDone: false }], [{ isDone: true }]]);
});

test('[Q1] a batch that is too large for nearly full memtables is divided, and does not wait in vain', async () => {
  const { time, write, of, replica, budget } = group();
  let divided = 0;
  write(NOISY, 100_000, 100, () => divided++);
  await time.pass(100);
  replica.state.isNearlyFull = true;
  write(NOISY, 100_000, 100, () => divided++);
  write(QUIET, 30_000, 100, () => divided++);
  await time.pass(100);
  expect(divided).toBe(1);
  expect([...of(NOISY), ...of(QUIET)].map(({ isDone }) => isDone)).toEqual([true, true]);
  expect(budget.freeBytes).toBe(32 * MIB);
});
