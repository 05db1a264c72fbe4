import { expect, test } from 'vitest';
import type { WorkerPriority, Workers } from '../../../src/base/ports/index.ts';
import {
  type Caller,
  serveRoutines,
  WorkerLostError,
  WorkerPool,
} from '../../../src/base/workers/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';

const MIB = 1024 * 1024;

class KnownError extends Error {
  override readonly name = 'KnownError';
  readonly code = 7;
}

interface Calls {
  fetch(): Promise<number>;
}

function adder(first: number, job: Caller<Calls>) {
  let sum = first;
  return {
    async add() {
      const before = sum;
      sum = before + (await job.call('fetch'));
      return sum;
    },
    fail() {
      throw new KnownError('it is known');
    },
  };
}

const TABLE = { routines: [adder], errors: [KnownError] };
const ONE: Calls = { fetch: async () => 1 };

interface Started {
  readonly priority: WorkerPriority;
  /** How late each message reaches the worker. */
  delayMs: number;
  isKilled: boolean;
  exit(): void;
}

function poolOf(workersMax = 2, delayMs = 1) {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('node');
  const started: Started[] = [];
  const workers: Workers = {
    worthBytes: 100,
    start(priority, handler) {
      const one = { priority, delayMs, isKilled: false, exit: () => handler.onExit('SIGKILL') };
      const later = (ms: number, step: () => void) =>
        void clock.after(ms, () => one.isKilled || step());
      const receive = serveRoutines(TABLE, {}, (message) =>
        later(1, () => handler.onMessage(structuredClone(message))),
      );
      started.push(one);
      return {
        send: (message) => later(one.delayMs, () => receive(structuredClone(message))),
        kill: () => Object.assign(one, { isKilled: true }),
      };
    },
  };
  const options = { clock, workers, workersMax, table: TABLE, tools: {} };
  const pool = new WorkerPool({ ...options, priority: 'lowest', minimumRate: () => MIB });
  const run = (ms: number) => time.run(time.now + ms);
  /** The value or the error of a call after this time, or undefined if it has not ended. */
  const after = async (ms: number, call: Promise<unknown>) => {
    let outcome: unknown;
    const keep = (value: unknown) => {
      outcome = value;
    };
    call.then(keep, keep);
    await run(ms);
    return outcome;
  };
  return { pool, started, run, after, clock };
}

test.each([
  ['in a worker', 100, 1],
  ['on the event loop', 99, 0],
])('[Q4] %s, calls run in their order, and errors keep their kind', async (_, bytes, workers) => {
  const { pool, started, after } = poolOf();
  const session = pool.open(adder, 10, ONE, bytes);
  const sums = Promise.all([session.call('add'), session.call('add')]);
  expect(await after(100, sums)).toEqual([11, 12]);
  const error = await after(100, session.call('fail'));
  expect(error).toBeInstanceOf(KnownError);
  expect(error).toMatchObject({ name: 'KnownError', message: 'it is known', code: 7 });
  expect(await after(100, session.call('add'))).toBeInstanceOf(KnownError);

  const own = new RangeError('of the job');
  const failing = pool.open(adder, 0, { fetch: () => Promise.reject(own) }, bytes);
  expect(await after(100, failing.call('add'))).toBe(own);
  expect(Math.min(started.length, 1)).toBe(workers);
});

test('[Q4] workers start on demand up to their number, and end when they are idle', async () => {
  const { pool, started, run } = poolOf();
  const sessions = [1, 2, 3, 4].map(() => pool.open(adder, 0, ONE, MIB));
  await run(60_000);
  expect(started).toMatchObject([{ isKilled: false }, { isKilled: false }]);
  await Promise.all(sessions.map((session) => session.close()));
  await run(60_000);
  expect(started).toMatchObject([{ isKilled: true }, { isKilled: true }]);
});

test('[Q4] a worker that dies fails only its own sessions', async () => {
  const { pool, started, after, run } = poolOf();
  const [lost, kept] = [pool.open(adder, 0, ONE, MIB), pool.open(adder, 0, ONE, MIB)];
  await run(10);
  const call = lost.call('add');
  started[0]?.exit();
  expect(await after(100, call)).toMatchObject({ message: 'a worker has died: SIGKILL' });
  expect(await after(100, lost.call('add'))).toBeInstanceOf(WorkerLostError);
  expect(await after(100, kept.call('add'))).toBe(1);
  expect(await after(100, pool.open(adder, 0, ONE, MIB).call('add'))).toBe(1);
  expect(started).toHaveLength(3);
});

test('[Q4] after a worker could not start, work runs on the event loop', async () => {
  const { pool, started, after } = poolOf();
  const call = pool.open(adder, 0, ONE, MIB).call('add');
  started[0]?.exit();
  expect(await after(100, call)).toBeInstanceOf(WorkerLostError);
  expect(await after(100, pool.open(adder, 0, ONE, MIB).call('add'))).toBe(1);
  expect(started).toHaveLength(1);
});

test.each([
  [0.5, ['lowest', 'usual']],
  [2, ['lowest']],
])('[Q2] a worker that does %d times the minimum leads to %j', async (factor, priorities) => {
  const { pool, started, run } = poolOf(1, 50);
  void (async () => {
    for (;;) {
      const session = pool.open(adder, 0, ONE, MIB);
      const isDone = () => session.call('add').then(Boolean, () => false);
      while (await isDone()) session.progressed((factor * MIB) / 10);
    }
  })();
  await run(60_000);
  expect(started.map(({ priority }) => priority)).toEqual(priorities);
});

test('[Q4] a worker that waits for its job does not starve, and one that hangs is given up', async () => {
  const { pool, started, after, clock } = poolOf(1);
  const slow = { fetch: () => new Promise<number>((done) => clock.after(600_000, () => done(5))) };
  const session = pool.open(adder, 0, slow, MIB);
  expect(await after(601_000, session.call('add'))).toBe(5);
  const hang = () => Object.assign(started.at(-1) ?? {}, { delayMs: 3_600_000 });
  hang();
  expect(await after(3_000, session.call('add'))).toMatchObject({ hasStarved: true });
  const second = pool.open(adder, 0, ONE, MIB);
  hang();
  expect(await after(61_000, second.call('add'))).toMatchObject({ hasStarved: false });
  expect(started).toMatchObject([{ isKilled: true }, { priority: 'usual', isKilled: true }]);
});

test('[Q2] the progress of one worker does not hide that another one starves', async () => {
  const { pool, started, after } = poolOf();
  const [busy, starved] = [pool.open(adder, 0, ONE, MIB), pool.open(adder, 0, ONE, MIB)];
  void (async () => {
    while (await busy.call('add')) busy.progressed(MIB);
  })();
  Object.assign(started[1] ?? {}, { delayMs: 3_600_000 });
  expect(await after(3_000, starved.call('add'))).toMatchObject({ hasStarved: true });
  expect(started).toMatchObject([{ isKilled: false }, { isKilled: true }]);
});
