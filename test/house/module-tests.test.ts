import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readDurations } from '../durations.ts';
import { type Choice, testsOfModules } from '../module-tests.ts';
import { Callers } from '../nightly/callers.ts';
import { takeCalls } from '../nightly/record-calls.ts';
import { PROGRAM } from '../process/processes.ts';

const fileOf = (name: string) => `test/${name}.test.ts`;
const [WORLD, PROCESS] = [fileOf('worlds/everyday'), fileOf('process/everyday')];

test('a process that a test starts records the functions of its bundle', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'flotilla-calls-'));
  const env = { CALLS_DIRECTORY: folder.path, CALLS_TEST: PROCESS };
  const preload = '--import=./test/nightly/record-child.ts';
  execFileSync(process.execPath, [preload, PROGRAM, '--version'], { env });
  const callers = new Callers('src');
  for (const calls of takeCalls(folder.path)) callers.add(calls);
  expect(callers.text()).toMatch(/^cli\/backups process\/everyday=\d+$/m);
  expect(callers.text()).not.toMatch(/^cluster\/jobs/m);
});

test('the files that call a function share its point', () => {
  const callers = new Callers('src');
  callers.add({ test: WORLD, names: ['loadBundle', 'readCode', 'constructor'] });
  callers.add({ test: PROCESS, names: ['loadBundle'] });
  callers.add({ test: PROCESS, names: ['loadBundle'] });
  expect(callers.text()).toBe('platform/code-cache worlds/everyday=1.5 process/everyday=0.5\n');
});

test('a module gets its own tests, and then those of the record that are worth their time', () => {
  const record = 'cluster/jobs/shards worlds/everyday=9\ncluster/jobs process/everyday=3\n';
  const chosen = (seconds: number) => {
    const durations = new Map([...readDurations(), [WORLD, seconds], [PROCESS, seconds]]);
    return testsOfModules(['jobs'], record, durations) as Choice;
  };
  const { files, summary } = chosen(1);
  const others = files.filter((file) => !file.startsWith('test/cluster/jobs/'));
  expect(files[0]).toMatch(/^test\/cluster\/jobs\//);
  expect(others.slice(0, 2)).toEqual([WORLD, PROCESS]);
  expect(summary).toContain('chosen by the calls');
  expect(chosen(200).files.filter((file) => file.includes('/everyday.'))).toEqual([WORLD]);
});

test('without a record, imports and names choose worlds and real processes, too', () => {
  const { files, summary } = testsOfModules(['src/cluster/jobs/backups/'], '') as Choice;
  expect(files).toEqual(expect.arrayContaining(['worlds/backups', 'process/backup'].map(fileOf)));
  expect(summary).toContain('imports and names');
});

test('a name means all folders that end with it, and one that means none is refused', () => {
  expect(testsOfModules(['jbos'], '')).toContain('there is no jbos');
  const { summary } = testsOfModules(['workers'], '') as Choice;
  expect(summary).toContain('for base/workers, platform/workers,');
});
