import { execFile } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OPTION_RULES } from '../../../src/raft/options.ts';
import { blockWith } from '../../support/manual.ts';
import { BLOCKS, EXAMPLES, exampleLines, flat, makeProject, PAGE, PROGRAMS } from './page.ts';

let project: string;

beforeAll(() => {
  project = makeProject();
});
afterAll(() => rm(project, { recursive: true }));

function simulate(seed: number): Promise<{ readonly stdout: string }> {
  const program = join(project, 'examples/raft-host-simulated.mjs');
  return promisify(execFile)(process.execPath, [program, String(seed)]);
}

test('the parts of programs in docs/internals/raft-host.md are parts of the examples', () => {
  const parts = BLOCKS.filter((block) => block.language === 'js' && !PROGRAMS.includes(block));
  expect(parts.length).toBeGreaterThan(0);
  const examples = exampleLines();
  for (const { text } of parts) expect(examples).toContain(flat(text));
});

test.each([
  ['in-tests.md', 'jest/ships.test.js'],
  ['in-tests.md', 'vitest/template.yaml'],
  ['test-failures.md', 'vitest/failures.test.js'],
])('docs/%s shows examples/%s as it is', async (page, file) => {
  const text = await readFile(join(EXAMPLES, file), 'utf8');
  expect(blockWith(page, text)).toBe(text);
});

test('docs/internals/raft-host.md has each option of a replica, with the value that the error for a missing one suggests', () => {
  const [, options = ''] = PAGE.split('## Options\n');
  const rows = [...options.matchAll(/^\| `(\w+)` \| (.*?) \| /gm)];
  const values = new Map(rows.map(([, name, value]) => [name, value]));
  for (const [name, { suggested }] of Object.entries(OPTION_RULES)) {
    // The members of a group are nobody else's.
    const value = name === 'config' ? 'the first members' : `\`${suggested}\``;
    expect([name, values.get(name)]).toEqual([name, value]);
  }
});

test('the example survives power cuts in the simulator, which finds it out when its log does not sync', async () => {
  const { stdout } = await simulate(7);
  expect(stdout).toMatch(
    /^seed 7: \d{3,} operations, \d+ elections\nlinearizable, trace \w{16}\n$/,
  );

  const log = join(project, 'examples/raft-host/log.mjs');
  const text = await readFile(log, 'utf8');
  const broken = text.replace('await this.#file.sync();', '');
  expect(broken).not.toBe(text);
  await writeFile(log, broken);
  await expect(simulate(7)).rejects.toThrow(/damaged|InvariantError/);
});
