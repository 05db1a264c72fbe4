import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Passes, readsManual, testParts } from '../release-parts.ts';
import { includesTier, rowOf, testFiles } from '../tiers.ts';

const [READER, OTHER] = ['test/process/drill.test.ts', 'test/house/dist.test.ts'];

test('every file of the tier release is in exactly one part, and no part is empty', () => {
  const wanted = testFiles().filter((file) => includesTier(rowOf(file)[2], 'release'));
  const parts = testParts();
  expect(parts.flatMap(({ files }) => files).sort()).toEqual(wanted.sort());
  expect(parts.filter(({ files }) => files.length === 0)).toEqual([]);
});

test('a file reads the manual also if only a helper of it does', () => {
  const files = ['test/containers/play.ts', 'test/house/pages.test.ts', READER, OTHER];
  expect(files.map((file) => readsManual(file))).toEqual([true, true, true, false]);
});

test('a pass holds until the source changes, and a change of the manual repeats only its readers', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'flotilla-passes-'));
  const write = (file: string, text: string) => writeFileSync(join(folder.path, file), text);
  const due = (part = 'one') => new Passes(folder.path).due(part, [READER, OTHER]);
  execFileSync('git', ['init', '--quiet'], { cwd: folder.path });
  write('main.ts', 'first');
  expect(due()).toEqual([READER, OTHER]);
  new Passes(folder.path).record('one', 7);
  expect([due(), due('another')]).toEqual([[], [READER, OTHER]]);

  write('README.md', 'new');
  expect(due()).toEqual([READER]);
  new Passes(folder.path).record('one', 2);
  expect([due(), new Passes(folder.path).tests('one')]).toEqual([[], 7]);

  write('main.ts', 'second');
  expect([due(), new Passes(folder.path).tests('one')]).toEqual([[READER, OTHER], 0]);
});
