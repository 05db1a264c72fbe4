import { expect, test } from 'vitest';
import { InvariantError } from '../../../src/base/invariant/index.ts';
import { EventLog, eventText } from '../../../src/base/monitor/index.ts';
import { DiskError } from '../../../src/base/ports/index.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';
import { EngineDamagedError } from '../../../src/storage/engine/index.ts';
import { runnerOn } from './runner.ts';

function setUp() {
  const time = new VirtualTime(nodeHost());
  const fatal: unknown[] = [];
  const warnings: string[] = [];
  const node = { isStopped: false };
  const { clock } = time.process('node');
  const { runner: tasks, report } = runnerOn(clock, {
    events: new EventLog(clock, (event) => warnings.push(eventText(event))),
    fatal: (error) => fatal.push(error),
    isStopped: () => node.isStopped,
  });
  return { time, fatal, warnings, tasks, report, node };
}

// World 5330: a shard's part was read from a damaged engine, and that was a rejection that nobody took.
test.each([
  new EngineDamagedError({ file: 'data.mdb', key: Uint8Array.of(1), reason: 'checksum' }),
  new DiskError('failed', 'EIO'),
  new InvariantError('the epoch went back'),
])('[C4] [F4] a job that meets %s ends the process', async (error) => {
  const { time, fatal, tasks } = setUp();
  tasks.begin('a', () => Promise.reject(error));
  await time.run(1);
  expect(fatal).toEqual([error]);
});

test('[C4] one thing at a time is in flight for each key, and other errors only delay the next', async () => {
  const { time, fatal, warnings, tasks } = setUp();
  const begun: string[] = [];
  let fail: (error: Error) => void = () => {};
  const work = (name: string) => () => {
    begun.push(name);
    return new Promise<void>((_, reject) => {
      fail = reject;
    });
  };
  tasks.begin('a', work('first'));
  tasks.begin('a', work('second'));
  tasks.begin('b', () => Promise.resolve(begun.push('other')));
  expect(begun).toEqual(['first', 'other']);
  fail(new Error('connect ECONNREFUSED'));
  await time.run(1_000);
  tasks.begin('a', work('too early'));
  await time.run(3_000);
  tasks.begin('a', work('third'));
  expect(begun).toEqual(['first', 'other', 'third']);
  expect(fatal).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('connect ECONNREFUSED')]);
});

test('[C4] the backoff doubles while a job fails, and the report has the last error', async () => {
  const { time, tasks, report } = setUp();
  const tried: number[] = [];
  for (let second = 0; second < 200; second++) {
    tasks.begin('a', () => Promise.reject(new Error(`attempt ${tried.push(second)}`)));
    await time.run(time.now + 1_001);
  }
  expect(tried).toEqual([0, 2, 6, 14, 30, 62, 122, 182]);
  expect(report).toMatchObject({
    running: 0,
    failures: 8,
    lastError: { message: 'Error: attempt 8' },
  });
});

test('[C4] tasks that fail together, as those of a dead worker do, double the backoff only once', async () => {
  const { time, tasks } = setUp();
  const tried = Array.from({ length: 8 }, (): number[] => []);
  for (let second = 0; second < 20; second++) {
    for (const [key, seconds] of tried.entries())
      tasks.begin(key, () => Promise.reject(new Error(`attempt ${seconds.push(second)}`)));
    await time.run(time.now + 1_001);
  }
  expect(tried).toEqual(tried.map(() => [0, 2, 6, 14]));
});

test('[R8] a task ends at its next pause when the node has stopped, which is no failure', async () => {
  const { time, tasks, report, node, warnings } = setUp();
  tasks.begin('a', async () => {
    for (;;) await tasks.pause(100);
  });
  tasks.begin('b', async () => {
    for (;;) await tasks.spend('bulk', 1_000_000);
  });
  await time.run(time.now + 500);
  expect(report.running).toBe(2);
  expect(report.bytes).toBeGreaterThan(1_000_000);
  node.isStopped = true;
  await time.run(time.now + 500);
  expect([report.running, report.failures, warnings]).toEqual([0, 0, []]);
});
