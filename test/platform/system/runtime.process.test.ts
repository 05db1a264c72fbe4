import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';

const RUNTIME = new URL('../../../src/platform/system/runtime.ts', import.meta.url);
/** V8's tag for cached code is a hash of its flags. The program prints whether that has changed. */
const PROGRAM = `
  import { cachedDataVersionTag as tag } from 'node:v8';
  import { tuneRuntime } from '${RUNTIME}';
  const before = tag();
  tuneRuntime();
  console.log(tag() !== before);`;

/** Prints the flags that a node sets before its start, and runs until V8 has completed three full collections with them. */
const markingProgram = (cores: number) => `
  import { syncBuiltinESMExports } from 'node:module';
  import v8, { GCProfiler } from 'node:v8';
  import { prepareRuntime } from '${RUNTIME}';
  const { setFlagsFromString } = v8;
  v8.setFlagsFromString = (flag) => {
    console.log(flag);
    setFlagsFromString(flag);
  };
  syncBuiltinESMExports();
  prepareRuntime(${cores});
  const kept = Array.from({ length: 200_000 }, (_, i) => ({ text: String(i) }));
  for (let collections = 0; collections < 3; ) {
    const profiler = new GCProfiler();
    profiler.start();
    for (let i = 0; i < 16; i++) kept[i] = Buffer.alloc(1 << 20);
    for (let i = 16; i < 50_000; i++) kept[i] = { text: String(i) };
    await new Promise(setImmediate);
    collections += profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length;
  }`;

function run(program: string, ...flags: readonly string[]) {
  const options = [...flags, '--input-type=module', '-e', program];
  return spawnSync(process.execPath, options, { encoding: 'utf8', timeout: 20_000 });
}

test('V8 knows the flags of a node', () => {
  expect(run(PROGRAM)).toMatchObject({ status: 0, stderr: '', stdout: 'true\n' });
});

test('flags that the operator has given stay in force', () => {
  const given = [
    '--heap_growing_percent=50',
    '--parallel-scavenge',
    '--invocation-count-for-maglev=500',
    '--invocation_count_for_turbofan=3000',
  ];
  expect(run(PROGRAM, ...given)).toMatchObject({ status: 0, stdout: 'false\n' });
});

test.each([
  [1, [], false],
  [2, [], true],
  [1, ['--concurrent-marking'], true],
])('[H6] with %i cores and the flags %j, V8 marks concurrently: %s', (cores, flags, expected) => {
  const { status, stderr, stdout } = run(markingProgram(cores), ...flags);
  expect([status, stderr, !stdout.includes('--no-concurrent-marking')]).toEqual([0, '', expected]);
});

/** Leaves garbage behind, and then does nothing. It hides the short delays of the memory reducer, which would count as the operator's. */
const quietProgram = (preparation: string) => `
  import { prepareRuntime } from '${RUNTIME}';
  process.execArgv.length = 0;
  ${preparation}
  Array.from({ length: 1_000_000 }, (_, i) => ({ i }));
  gc();
  process.stdin.resume();`;

test.each([
  ['a node puts it off for weeks', 'prepareRuntime(2);', /waiting for \d{10} ms/],
  ['another process runs it', '', /started GC/],
])('the memory reducer of V8 discards compiled code, and %s', async (_, preparation, expected) => {
  const delays = ['--memory-reducer-delay-ms=100', '--gc-memory-reducer-start-delay-ms=2000'];
  const flags = [...delays, '--trace-memory-reducer', '--expose-gc', '--input-type=module'];
  const child = spawn(process.execPath, [...flags, '-e', quietProgram(preparation)]);
  onTestFinished(() => void child.kill('SIGKILL'));
  let decision: string | undefined;
  for await (const line of createInterface({ input: child.stdout })) {
    decision = /started GC|waiting for \d{10} ms/.exec(line)?.[0];
    if (decision) break;
  }
  expect(decision).toMatch(expected);
});
