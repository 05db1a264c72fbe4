import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { inaccessible } from '../../src/platform/index.ts';

const NOBODY = 65_534;
const isRoot = process.geteuid?.() === 0;
const root = mkdtempSync(join(tmpdir(), 'flotilla-access-'));
afterAll(() => rmSync(root, { recursive: true }));

test('a directory whose files can be read and written is fine', () => {
  const directory = join(root, 'own');
  mkdirSync(join(directory, 'engine'), { recursive: true });
  writeFileSync(join(directory, 'engine', 'data.mdb'), '');
  expect(inaccessible(directory)).toBeUndefined();
});

// Only root can give a file away, and can do everything with the files of others.
test.runIf(isRoot)('a file that belongs to another user is named, with both users', () => {
  const directory = join(root, 'foreign');
  mkdirSync(join(directory, 'engine'), { recursive: true });
  const file = join(directory, 'engine', 'data.mdb');
  writeFileSync(file, '');
  for (const path of [root, directory, join(directory, 'engine')]) chownSync(path, NOBODY, NOBODY);
  chmodSync(file, 0o600);
  const platform = new URL('../../src/platform/index.ts', import.meta.url).href;
  const program = `
    const { inaccessible } = await import(${JSON.stringify(platform)});
    process.setuid(${NOBODY});
    console.log(inaccessible(${JSON.stringify(directory)}));`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', program];
  // Some builds of Node.js refuse `setuid` while io_uring may be in use.
  const env = { ...process.env, UV_USE_IO_URING: '0' };
  const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8', env });
  expect(stdout).toBe(
    `${file} belongs to the user 0, and the user 65534 may not read and write it\n`,
  );
});
