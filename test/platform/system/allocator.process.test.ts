import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };

/** Allocates 128 MiB of buffers, and keeps every sixteenth. It prints the MiB that they take before and after the timer has fired. */
const PROGRAM = `
  import { readFileSync } from 'node:fs';
  import timers from 'node:timers';
  const callbacks = [];
  const { setInterval } = timers;
  timers.setInterval = (callback, ms) => (callbacks.push(callback), setInterval(callback, ms));
  const { tuneRuntime } = await import('${new URL('../../../src/platform/system/runtime.ts', import.meta.url)}');
  const anonymousMib = () => /RssAnon:\\s+(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1] / 1024;
  tuneRuntime();
  const base = anonymousMib();
  let buffers = Array.from({ length: 2048 }, () => Buffer.alloc(65536, 1));
  buffers = buffers.filter((_, i) => i % 16 === 15);
  gc();
  const before = anonymousMib() - base;
  for (const callback of callbacks) callback();
  console.log(JSON.stringify({ before, after: anonymousMib() - base, kept: buffers.length }));`;

test.runIf(header.glibcVersionRuntime)('a node returns the memory of a peak to the system', () => {
  const flags = ['--expose-gc', '--no-concurrent-array-buffer-sweeping'];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...flags, '--input-type=module', '-e', PROGRAM],
    { encoding: 'utf8', timeout: 60_000 },
  );
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  const { before, after } = JSON.parse(stdout) as { before: number; after: number };
  expect(before).toBeGreaterThan(96);
  expect(after).toBeLessThan(32);
});
