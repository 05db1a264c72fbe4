// The parts of `.ci/release`, and the record of those that have passed. A pass holds for one state of the source. If only the manual has
// changed since, the part repeats only the files that read it.
import { execFileSync } from 'node:child_process';
import { createHash, hash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesOf, type Project } from './tiers.ts';

type Row = readonly [name: string, projects: readonly Project[], pattern: RegExp];

/** The first row that matches a test file has it. A part should take at most 20 minutes on two cores: divide one that takes longer. */
const ROWS: readonly Row[] = [
  ['units', ['unit'], /./],
  ['upgrades', ['process'], /\/process\/(released-|older-release|upgrade|way-back)/],
  ['recipes', ['process'], /^test\/(deploy|console|process\/(archive|package|tutorial|readme))/],
  ['operations', ['process'], /^test\/process\//],
  ['tools', ['process'], /^test\/(tools|cli)\//],
  ['servers', ['process'], /./],
  ['timed', ['alone'], /./],
  ['worlds-a-l', ['sim'], /^test\/worlds\/[a-l]/],
  ['worlds-m-z', ['sim'], /^test\/worlds\//],
  ['histories', ['sim', 'mit'], /./],
];

/** The test files of each part that Vitest runs. */
export function testParts(): { name: string; projects: readonly Project[]; files: string[] }[] {
  const taken = new Set<string>();
  return ROWS.map(([name, projects, pattern]) => {
    const all = projects.flatMap((project) => filesOf(project, 'release'));
    const files = all.filter((file) => pattern.test(file) && !taken.has(file));
    for (const file of files) taken.add(file);
    return { name, projects, files };
  });
}

/** Whether this file, or one in test/ that it imports, names a page or the folder of the manual. */
export function readsManual(file: string, seen = new Set<string>()): boolean {
  if (!file.startsWith('test/') || seen.has(file) || !existsSync(file)) return false;
  seen.add(file);
  const text = readFileSync(file, 'utf8');
  if (/\.md['`]|['`/]docs\/|\/docs['`]/.test(text)) return true;
  const imports = text.matchAll(/'(\.\.?\/[^']+\.ts)'/g);
  return imports.some(([, path = '']) => readsManual(join(dirname(file), path), seen));
}

interface Digests {
  readonly source: string;
  readonly manual: string;
}

interface Pass extends Digests {
  /** The number of its tests. */
  readonly tests: number;
}

/** The passes in the working tree at `root`. They are kept in its git directory, which `npm ci` does not clear. */
export class Passes {
  readonly #file: string;
  readonly #digests: Digests;
  readonly #passes: Record<string, Pass>;

  constructor(root: string) {
    const git = (...args: string[]) =>
      execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
    const [source, manual] = [createHash('sha256').update(process.version), createHash('sha256')];
    const files = git('ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0');
    for (const file of files.filter((one) => one && existsSync(join(root, one))).sort()) {
      const digest = /^docs\/|\.md$/.test(file) ? manual : source;
      digest.update(`${file} ${hash('sha256', readFileSync(join(root, file)))}\n`);
    }
    this.#digests = { source: source.digest('hex'), manual: manual.digest('hex') };
    this.#file = join(git('rev-parse', '--absolute-git-dir').trim(), 'release-passes.json');
    this.#passes = existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, 'utf8')) : {};
  }

  /** Those of the part's files that must still run. */
  due(part: string, files: readonly string[]): readonly string[] {
    const { source, manual } = this.#passes[part] ?? {};
    if (source !== this.#digests.source) return files;
    return manual === this.#digests.manual ? [] : files.filter((file) => readsManual(file));
  }

  /** The number of tests with which the part has passed for the present source, or 0. */
  tests(part: string): number {
    const pass = this.#passes[part];
    return pass?.source === this.#digests.source ? pass.tests : 0;
  }

  /** Notes that all files which were due have passed, with this number of tests. */
  record(part: string, tests: number): void {
    this.#passes[part] = { ...this.#digests, tests: Math.max(tests, this.tests(part)) };
    writeFileSync(this.#file, JSON.stringify(this.#passes));
  }
}
