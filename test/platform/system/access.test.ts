import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { inaccessible } from '../../../src/platform/system/index.ts';
import { canContain, inContainer, mountedBuild } from '../../deploy/container.ts';

const NOBODY = 65_534;
const root = mkdtempSync(join(tmpdir(), 'flotilla-access-'));
afterAll(() => rmSync(root, { recursive: true }));

test('a directory whose files can be read and written is fine', () => {
  const directory = join(root, 'own');
  mkdirSync(join(directory, 'engine'), { recursive: true });
  writeFileSync(join(directory, 'engine', 'data.mdb'), '');
  expect(inaccessible(directory)).toBeUndefined();
});

// Only root can give a file away, and can do everything with the files of others.
test.runIf(canContain)('a file that belongs to another user is named, with both users', () => {
  const directory = join(root, 'foreign');
  mkdirSync(join(directory, 'engine'), { recursive: true });
  const file = join(directory, 'engine', 'data.mdb');
  writeFileSync(file, '');
  for (const path of [root, directory, join(directory, 'engine')]) chownSync(path, NOBODY, NOBODY);
  chmodSync(file, 0o600);
  const { mounts, command } = mountedBuild(root);
  const [node = '', main = ''] = command;
  const program = `
    const { inaccessible } = await import(${JSON.stringify(join(main, '../../platform/system/index.js'))});
    console.log(inaccessible(${JSON.stringify(directory)}));`;
  const container = {
    root: join(root, 'root'),
    user: `${NOBODY}:${NOBODY}`,
    mounts: [...mounts, `${directory}:${directory}:rw`],
  };
  const [first = '', ...args] = inContainer(container, [
    node,
    '--input-type=module',
    '-e',
    program,
  ]);
  const { stdout } = spawnSync(first, args, { encoding: 'utf8' });
  expect(stdout).toBe(
    `${file} belongs to the user 0, and the user 65534 may not read and write it\n`,
  );
});
