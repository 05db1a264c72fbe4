import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { testParts } from '../release-parts.ts';
import { Passes } from '../release-passes.ts';
import { includesTier, rowOf, testFiles } from '../tiers.ts';

test('every file of the tier release is in exactly one part, and no part is empty', () => {
  const wanted = testFiles().filter((file) => includesTier(rowOf(file)[2], 'release'));
  const parts = testParts();
  expect(parts.flatMap(({ files }) => files).sort()).toEqual(wanted.sort());
  expect(parts.filter(({ files }) => files.length === 0)).toEqual([]);
});

test('programs that a test starts, its fixtures and the pages that its helpers read are among its inputs', () => {
  const passes = new Passes('.');
  for (const [entry, input] of [
    ['test/process/endurance.alone.test.ts', 'bench/soak/endurance/plants/leak.mjs'],
    ['test/process/released-data.test.ts', 'test/fixtures/shifted-clock.mjs'],
    ['test/raft/transcripts.test.ts', 'test/raft/testdata/election.txt'],
    ['test/raft/transcripts.test.ts', 'test/nightly/record-calls.ts'],
    ['test/clients/main.ts', 'test/clients/package.json'],
    ['test/containers/main.ts', 'test/containers/play.ts'],
    ['test/containers/main.ts', 'README.md'],
  ] as const)
    expect(passes.inputsOf(entry), entry).toContain(input);
});

test('a pass holds until one of the inputs of its own file changes', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'flotilla-passes-'));
  const write = (file: string, text: string) => {
    mkdirSync(dirname(join(folder.path, file)), { recursive: true });
    writeFileSync(join(folder.path, file), text, { flag: 'a' });
  };
  execFileSync('git', ['init', '--quiet'], { cwd: folder.path });
  const [reader, soak, opener, house] = ['a/reader', 'a/soak', 'b/opener', 'house/rules'].map(
    (name) => `test/${name}.test.ts`,
  ) as [string, string, string, string];
  const all = [reader, soak, opener, house];
  write(reader, "import '../support/pages.ts';");
  write('test/support/pages.ts', "read('guide.md');");
  write(soak, "start('bench/soak/main.ts');");
  write('bench/soak/main.ts', "import '../load.ts';");
  write('bench/main.ts', "import './reads.ts';");
  write(opener, "open('../fixtures/old.tgz');");
  write(house, '');
  expect(new Passes(folder.path).testsOf(reader)).toBeUndefined();

  for (const [changed, due] of [
    ['src/node.ts', all],
    ['test/setup.ts', all],
    ['docs/guide.md', [reader, house]],
    ['test/support/pages.ts', [reader, house]],
    ['bench/load.ts', [soak, house]],
    ['bench/reads.ts', [house]],
    ['test/fixtures/old.tgz', [opener, house]],
    [opener, [opener, house]],
    ['test/durations.txt', []],
  ] as const) {
    new Passes(folder.path).record(new Map(all.map((file) => [file, 7])));
    write(changed, '\n');
    const passes = new Passes(folder.path);
    expect(
      all.filter((file) => passes.testsOf(file) !== 7),
      changed,
    ).toEqual(due);
  }
});
