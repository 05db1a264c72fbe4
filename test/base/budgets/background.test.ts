import { expect, test } from 'vitest';
import { BackgroundBudget, type Priority } from '../../../src/base/budgets/index.ts';
import { wait } from '../../../src/base/ports/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';
import { SimRandom } from '../../../src/sim/random.ts';

const MIB = 1024 * 1024;
const PIECE = MIB / 4;

/** A machine that can do 128 MiB of background work a second. Requests take longer the more of that is used. */
function machine() {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('node');
  const budget = new BackgroundBudget(clock);
  const pieces: number[] = [];
  const work = (priority: Priority) =>
    void (async () => {
      for (;;) {
        await wait(clock, 2);
        pieces.push(time.now);
        await budget.spend(priority, PIECE);
      }
    })();
  const use = () => pieces.filter((at) => at > time.now - 100).length / 50;
  const latencies: number[] = [];
  const client = (usualMs: () => number, bytes = 100, thinkMs = 1) =>
    void (async () => {
      for (;;) {
        const ms = usualMs() / Math.max(0.01, 1 - use());
        budget.proposed(bytes, true);
        const done = budget.clients.timed('write', () => latencies.push(ms));
        await wait(clock, ms);
        done(undefined);
        await wait(clock, thinkMs);
      }
    })();
  /** MiB a second over ten seconds, after five that do not count. */
  const measure = async () => {
    await time.run(time.now + 5_000);
    const before = { ...budget.spent };
    latencies.length = 0;
    await time.run(time.now + 10_000);
    const rate = (priority: keyof typeof before) =>
      (budget.spent[priority] - before[priority]) / MIB / 10;
    const meanMs = latencies.reduce((sum, ms) => sum + ms, 0) / latencies.length;
    return { catchUp: rate('catchUp'), bulk: rate('bulk'), index: rate('index'), meanMs };
  };
  return { time, budget, work, client, measure };
}

test('[Q2] without clients, work takes all that the machine has', async () => {
  const { work, measure } = machine();
  work('bulk');
  expect((await measure()).bulk).toBeGreaterThan(115);
});

test.each([
  ['bulk', 1.5 * 4 + 2],
  ['catchUp', 2 * 4 + 10],
] as const)(
  '[Q2] %s work takes what clients leave, and delays them within its tolerance',
  async (priority, ms) => {
    const { time, work, client, measure } = machine();
    client(() => 4);
    await time.run(time.now + 2_000);
    work(priority);
    const measured = await measure();
    expect(measured[priority]).toBeGreaterThan(35);
    expect(measured.meanMs).toBeLessThan(ms);
  },
);

test('[Q2] a catch-up that has fallen to a low rate gains 10 MiB/s within two seconds', async () => {
  const { time, budget, work, client } = machine();
  let usualMs = 4;
  client(() => usualMs);
  await time.run(time.now + 2_000);
  work('catchUp');
  await time.run(time.now + 2_000);
  usualMs = 40;
  while (budget.rateOf('catchUp') > 6 * MIB) await time.run(time.now + 50);
  usualMs = 4;
  await time.run(time.now + 2_000);
  expect(budget.rateOf('catchUp') / MIB).toBeGreaterThan(16);
});

test('[Q2] a catch-up keeps much of its rate through a second of delays that it has not caused', async () => {
  const { time, budget, work, client } = machine();
  let usualMs = 4;
  client(() => usualMs);
  await time.run(time.now + 2_000);
  work('catchUp');
  await time.run(time.now + 5_000);
  usualMs = 30;
  await time.run(time.now + 1_000);
  usualMs = 4;
  await time.run(time.now + 500);
  expect(budget.rateOf('catchUp')).toBeGreaterThan(12 * MIB);
});

test('[Q2] deferrable work delays clients less, and does not hold back other work that follows it', async () => {
  const { time, budget, work, client, measure } = machine();
  client(() => 4);
  await time.run(time.now + 2_000);
  work('deferrable');
  await time.run(time.now + 100);
  expect(budget.rateOf('bulk')).toBeLessThan(MIB);
  await measure();
  const measured = await measure();
  expect(measured.bulk).toBeGreaterThan(15);
  expect(measured.meanMs).toBeLessThan(1.2 * 4 + 0.5);
  work('bulk');
  expect((await measure()).bulk).toBeGreaterThan(35);
});

test('[Q2] a planned move begins slowly and yields like bulk work, until a catch-up joins it', async () => {
  const { time, budget, work, client, measure } = machine();
  client(() => 4);
  await time.run(time.now + 2_000);
  work('rebalance');
  await time.run(time.now + 100);
  expect(budget.rateOf('catchUp')).toBeLessThan(3 * MIB);
  const alone = await measure();
  expect(alone.catchUp).toBeGreaterThan(35);
  expect(alone.meanMs).toBeLessThan(1.5 * 4 + 2);
  work('catchUp');
  expect((await measure()).catchUp).toBeGreaterThan(1.5 * alone.catchUp);
});

test.each(['deferrable', 'rebalance'] as const)(
  '[Q2] a steady trickle of other work never lets %s work jump to full speed',
  async (priority) => {
    const { time, budget, work, client } = machine();
    const rate = () => budget.rateOf(priority === 'rebalance' ? 'catchUp' : 'bulk');
    let hasBegun = false;
    client(() => (hasBegun && rate() > 3 * MIB ? 40 : 4));
    for (let i = 0; i < 200; i++) {
      void budget.spend('bulk', 10_000);
      if (i === 20) work(priority);
      await time.run(time.now + 100);
      hasBegun = i >= 20;
      if (hasBegun) expect(rate()).toBeLessThan(8 * MIB);
    }
  },
);

test.each(['deferrable', 'rebalance'] as const)(
  '[Q2] a catch-up does not begin at the rate of %s work',
  async (priority) => {
    const { time, budget, work, client } = machine();
    client(() => 4);
    await time.run(time.now + 2_000);
    work(priority);
    await time.run(time.now + 100);
    work('catchUp');
    await time.run(time.now + 10);
    expect(budget.rateOf('catchUp')).toBeGreaterThanOrEqual(16 * MIB);
  },
);

test.each(['deferrable', 'bulk'] as const)(
  '[Q2] %s work is not slowed by a few requests whose times vary by themselves',
  async (priority) => {
    const { time, work, client, measure } = machine();
    const random = new SimRandom(1, 'latencies');
    client(() => 2 - 8 * Math.log((1 + random.uint32()) / 2 ** 32), 100, 140);
    await time.run(time.now + 20_000);
    work(priority);
    await measure();
    const measured = await measure();
    expect(measured.bulk).toBeGreaterThan(10);
    expect(measured.meanMs).toBeLessThan(30);
  },
);

test('[Q2] a little other work does not make a backup run at full speed', async () => {
  const { time, budget, work, client } = machine();
  client(() => 4);
  await time.run(time.now + 2_000);
  work('deferrable');
  await time.run(time.now + 100);
  void budget.spend('bulk', 4_096);
  await time.run(time.now + 500);
  expect(budget.rateOf('bulk')).toBeLessThan(2 * MIB);
});

test('[Q2] clients that become slow for other reasons stop the work only for a while', async () => {
  const { time, work, client, measure } = machine();
  let usualMs = 1;
  client(() => usualMs);
  work('bulk');
  await time.run(time.now + 5_000);
  usualMs = 30;
  await time.run(time.now + 5_000);
  expect((await measure()).bulk).toBeGreaterThan(15);
});

test('[Q2] however slow clients get, a catch-up gains on their writes', async () => {
  const { time, budget, work, client, measure } = machine();
  client(() => 20 + time.now / 100, MIB);
  work('catchUp');
  await measure();
  expect(budget.rateOf('catchUp')).toBeGreaterThan(4 * MIB + 2 * 3 * MIB);
});

test('[Q2] catch-up comes first, index delivery never waits, and the limit holds for the rest together', async () => {
  const { budget, work, measure } = machine();
  budget.limit = 20 * MIB;
  for (const priority of ['catchUp', 'catchUp', 'bulk', 'bulk', 'index'] as const) work(priority);
  const { catchUp, bulk, index } = await measure();
  expect(bulk).toBeCloseTo(2, 0);
  expect(catchUp).toBeCloseTo(18, 0);
  expect(index).toBeGreaterThan(115);
});

test('[Q2] [R4] work that becomes urgent goes on', async () => {
  const { time, budget } = machine();
  budget.limit = 1;
  let isUrgent = false;
  let isDone = false;
  void budget
    .spend('catchUp', MIB, () => isUrgent)
    .then(() => {
      isDone = true;
    });
  await time.run(time.now + 1_000);
  expect(isDone).toBe(false);
  isUrgent = true;
  await time.run(time.now + 101);
  expect(isDone).toBe(true);
});
