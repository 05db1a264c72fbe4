import { expect, test } from 'vitest';
import { BackgroundBudget, type Priority } from '../../../src/base/budgets/index.ts';
import { wait } from '../../../src/base/ports/index.ts';
import { TICK_MS } from '../../../src/base/timing/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';
import { SimRandom } from '../../../src/sim/random.ts';

const MIB = 1024 * 1024;
const PIECE = MIB / 4;
/** The capacity of the machine. */
const REQUESTS_PER_TICK = 100;

/** A machine that can do 128 MiB of background work a second. Its scheduling delay grows with the part of that which is used. */
function machine() {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('node');
  const budget = new BackgroundBudget(clock);
  const random = new SimRandom(1, 'delays');
  /** The part of the machine that clients use, the bytes that they write in a second, and a delay that has other causes. */
  const clients = { share: 0, written: 0, stallMs: 0 };
  let use = 0;
  const work = (priority: Priority, bytes = PIECE) => {
    const task = { bytes: 0, isEnded: false };
    void (async () => {
      while (!task.isEnded) {
        await wait(clock, (2 * bytes) / PIECE);
        use += (2 * bytes) / PIECE / TICK_MS;
        await budget.spend(priority, bytes);
        task.bytes += bytes;
      }
    })();
    return task;
  };
  const delays: number[] = [];
  void (async () => {
    for (;;) {
      await wait(clock, TICK_MS);
      // The wait in a queue with one server, of which a tick sees one random sample.
      const busy = Math.min(0.99, clients.share + use);
      const meanMs = (0.5 * busy) / (1 - busy);
      delays.push(meanMs);
      const requests = Math.ceil(clients.share * REQUESTS_PER_TICK);
      for (let i = 0; i < requests; i++)
        budget.proposed((clients.written * TICK_MS) / 1000 / requests, true);
      budget.tick(clients.stallMs - meanMs * Math.log((1 + random.uint32()) / 2 ** 32));
      use = 0;
    }
  })();
  const run = (ms: number) => time.run(time.now + ms);
  /** MiB a second over ten seconds, after ten that do not count. */
  const measure = async () => {
    await run(10_000);
    const before = { ...budget.spent };
    delays.length = 0;
    await run(10_000);
    const rate = (priority: Priority) => (budget.spent[priority] - before[priority]) / MIB / 10;
    const medianMs = delays.sort((a, b) => a - b)[delays.length >> 1];
    return { catchUp: rate('catchUp'), bulk: rate('bulk'), index: rate('index'), medianMs };
  };
  return { time, budget, clients, work, run, measure };
}

test('[Q2] without clients, work takes all that the machine has', async () => {
  const { work, measure } = machine();
  work('bulk');
  expect((await measure()).bulk).toBeGreaterThan(115);
});

test.each([
  ['bulk', 0.01, 100, 24],
  ['bulk', 0.5, 25, 3],
  ['catchUp', 0.5, 25, 3],
] as const)(
  '[Q2] %s work beside clients that use %d of the machine gets over %d MiB/s, and keeps the delay below %d ms',
  async (priority, share, mib, ms) => {
    const { clients, work, measure } = machine();
    clients.share = share;
    work(priority);
    const measured = await measure();
    expect(measured[priority]).toBeGreaterThan(mib);
    expect(measured.medianMs).toBeLessThan(ms);
  },
);

test('[Q2] work that runs at full speed yields within three seconds when clients need the machine', async () => {
  const { budget, clients, work, run } = machine();
  work('bulk');
  await run(5_000);
  clients.share = 0.95;
  await run(3_000);
  expect(budget.rateOf('bulk')).toBeLessThan(4 * MIB);
});

test('[Q2] one stall of an hour costs no more of the rate than a short one', async () => {
  const { budget, clients, work, run } = machine();
  clients.share = 0.3;
  work('catchUp');
  await run(10_000);
  const before = budget.rateOf('catchUp');
  budget.tick(3_600_000);
  expect(budget.rateOf('catchUp')).toBeGreaterThan(0.7 * before);
});

test('[Q2] delays that have other causes hold the work at its minimum only while they last', async () => {
  const { clients, work, measure } = machine();
  Object.assign(clients, { share: 0.1, stallMs: 30 });
  work('bulk');
  expect((await measure()).bulk).toBeCloseTo(1, 1);
  clients.stallMs = 0;
  expect((await measure()).bulk).toBeGreaterThan(50);
});

test.each([
  [0.1, [16 * MIB, 16 * MIB]],
  [0.99, [MIB, 4 * MIB]],
])(
  '[Q2] beside clients that use %d of the machine, work begins at %j, also after earlier work and beside a trickle',
  async (share, rates) => {
    const { budget, clients, work, run } = machine();
    clients.share = share;
    const earlier = work('bulk');
    await run(10_000);
    earlier.isEnded = true;
    for (let i = 0; i < 100; i++) {
      void budget.spend('bulk', 10_000);
      await run(100);
    }
    expect([budget.rateOf('bulk'), budget.rateOf('catchUp')]).toEqual(rates);
  },
);

test.each([
  [0, { items: 2, bytes: 1_000 }],
  [0.01, { items: 2, bytes: 1_000 }],
  [0.5, { items: 1, bytes: 250 }],
])('[Q2] beside clients that use %d of the machine, a slice is %j', async (share, slice) => {
  const { budget, clients, run } = machine();
  clients.share = share;
  await run(2_000);
  expect(budget.sliceOf({ items: 2, bytes: 1_000 })).toEqual(slice);
});

test('[Q2] beside clients, bulk work gets one slice when the loop is quiet, and its minimum while it is busy', async () => {
  let now = 0;
  let callbacks: (() => void)[] = [];
  const endOfTurn = (callback: () => void, turns = 1): void =>
    void callbacks.push(turns === 1 ? callback : () => endOfTurn(callback));
  const after = () => expect.unreachable('the rate is not the limit');
  const budget = new BackgroundBudget({ monotonic: () => now, wall: () => now, after, endOfTurn });
  budget.served();
  let slices = 0;
  const turns = async (count: number, ms: number) => {
    const before = slices;
    for (let i = 0; i < count; i++) {
      now += ms;
      const due = callbacks;
      callbacks = [];
      for (const callback of due) callback();
      await Promise.resolve();
    }
    return slices - before;
  };
  for (let i = 0; i < 40; i++) void budget.spend('bulk', MIB / 50).then(() => slices++);
  // The minimum rate has been saved up for two slices.
  expect(await turns(2, 1)).toBe(2);
  expect(await turns(100, 1)).toBe(5);
  expect([await turns(2, 0.01), await turns(2, 0.01), await turns(2, 1)]).toEqual([1, 1, 0]);
});

test('[Q2] a task with small slices gets as much of the rate as one with large slices', async () => {
  const { budget, work, run } = machine();
  budget.limit = 4 * MIB;
  const tasks = [work('bulk', MIB / 2), work('bulk', MIB / 32)];
  await run(20_000);
  for (const { bytes } of tasks) expect(bytes / MIB / 20).toBeCloseTo(2, 0);
});

test('[Q2] however long the delay is, a catch-up gains on the writes of clients', async () => {
  const { clients, work, measure } = machine();
  Object.assign(clients, { share: 1, written: 3 * MIB });
  work('catchUp');
  expect((await measure()).catchUp).toBeCloseTo(4 + 2 * 3, 0);
});

test('[Q2] catch-up comes first, index delivery never waits, and the limit holds for the rest together', async () => {
  const { budget, work, measure } = machine();
  budget.limit = 20 * MIB;
  for (const priority of ['catchUp', 'catchUp', 'bulk', 'bulk', 'index'] as const) work(priority);
  const { catchUp, bulk, index } = await measure();
  expect(bulk).toBeCloseTo(1, 0);
  expect(catchUp).toBeCloseTo(19, 0);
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
