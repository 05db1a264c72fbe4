import { expect, test } from 'vitest';
import { EngineDamagedError } from '../../src/engine/index.ts';
import { InvariantError } from '../../src/invariant/index.ts';
import { failureHandler } from '../../src/jobs/failures.ts';
import { OnePerKey } from '../../src/jobs/one-per-key.ts';
import { nodeHost } from '../../src/platform/index.ts';
import { DiskError } from '../../src/ports/index.ts';
import { VirtualTime } from '../../src/sim/index.ts';

function setUp() {
  const time = new VirtualTime(nodeHost());
  const fatal: unknown[] = [];
  const warnings: string[] = [];
  const failed = failureHandler({
    notice: (text) => warnings.push(text),
    fatal: (error) => fatal.push(error),
  });
  const tasks = new OnePerKey<string>({ clock: time.process('node').clock, failed });
  return { time, fatal, warnings, tasks };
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
