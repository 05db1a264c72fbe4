import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { blockWith } from '../../support/manual.ts';
import { BLOCKS, makeProject, PROGRAMS } from './page.ts';

let project: string;

beforeAll(() => {
  project = makeProject();
});
afterAll(() => rm(project, { recursive: true }));

async function run(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args, { cwd: project })).stdout;
}

/** What each whole program of docs/library.md prints, by what it is about. */
const OUTPUTS: Readonly<Record<string, RegExp>> = {
  runWorld: /^clean, trace \w{16}\n$/,
  MemoryDisk: /^5 ms: synced/,
};

test('the programs in docs/library.md work as pasted', async () => {
  const subjects = Object.keys(OUTPUTS);
  const found = PROGRAMS.map(({ text }) => subjects.find((subject) => text.includes(subject)));
  expect(found).toEqual(subjects);
  for (const [i, { text }] of PROGRAMS.entries()) {
    await writeFile(join(project, 'program.mjs'), text);
    expect(await run('program.mjs')).toMatch(OUTPUTS[subjects[i] as string] as RegExp);
  }
});

test.each([
  ['ListTablesCommand', '3 nodes, 0 tables\n'],
  ['Stockholm', '2 ships\n'],
  ['auditor', 'AccessDeniedException\n'],
])('the program with %s in docs/start-cluster.md works as pasted', async (subject, output) => {
  await writeFile(join(project, 'program.mjs'), blockWith('start-cluster.md', subject));
  expect(await run('program.mjs')).toBe(output);
});

test('a cluster with a directory starts under --input-type=module', async () => {
  const program = `import { startCluster } from 'flotilla';
    await (await startCluster({ nodes: 1, directory: 'evaluated' })).stop();
    console.log('stopped');`;
  expect(await run('--input-type=module', '-e', program)).toBe('stopped\n');
});

test('the commands in docs/library.md work as pasted', async () => {
  const commands = BLOCKS.filter(({ language }) => language === 'sh').map(({ text }) =>
    text.trim(),
  );
  expect(commands).toContain('node examples/raft-host.mjs');
  for (const command of commands) {
    const [program, ...args] = command.split(' ');
    expect(program).toBe('node');
    expect(await run(...args)).toMatch(/linearizable|after a restart of all, ship: Vasa\n$/);
  }
});

test('the example goes on with the data of its last run', async () => {
  const example = ['examples/raft-host.mjs', join(project, 'data')];
  expect(await run(...example)).toMatch(
    /^replicas 1, 2, 3 run .*replica 4 is in the place of 1\n/s,
  );
  expect(await run(...example)).toMatch(
    /^replicas 2, 3, 4 run .*replica 5 is in the place of 2\n/s,
  );
});
