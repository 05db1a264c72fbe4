import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { threadId } from 'node:worker_threads';

const REPOSITORY = join(import.meta.dirname, '../..');
const CACHE = join(REPOSITORY, 'node_modules/.cache/releases');

/** The released builds, by the highest level that they know. New builds must open their data, and work beside the last one. */
export const RELEASED = {
  1: '85d7bc4',
  3: '07e9028',
  4: 'ac16dfd5',
  5: 'aa6b6d3f',
  6: '3001a672',
  7: 'ef281ec2',
  8: 'b6578436',
  9: '8ebdaa7e',
  10: 'b620a746',
  11: 'c60b4814',
} as const;

export type ReleasedLevel = keyof typeof RELEASED;

export const RELEASED_LEVELS = Object.keys(RELEASED).map(Number) as ReleasedLevel[];

/** The level of the last release, which soak runs and benchmarks use by default. */
export const LAST_RELEASED = Math.max(...RELEASED_LEVELS) as ReleasedLevel;

/** The level of 0.7.0, the last release that can run at every level up to its own. Tests run it for clusters below the floor. */
export const BELOW_FLOOR = 9;

/**
 * Builds a released version from the history of this repository, with the packages that it shipped with. Returns the directory. The
 * first call needs the npm registry, and takes half a minute.
 */
export function releasedTree(commit: string = RELEASED[LAST_RELEASED]): string {
  const tree = join(CACHE, commit);
  if (existsSync(tree)) return tree;
  // Each thread builds in a directory of its own, so that two can do it at the same time.
  const made = `${tree}.${process.pid}.${threadId}`;
  rmSync(made, { recursive: true, force: true });
  mkdirSync(made, { recursive: true });
  const unneeded = ['bench', 'console', 'docs', 'test'].map((folder) => `:(exclude)${folder}`);
  const archive = spawnSync('git', ['-C', REPOSITORY, 'archive', commit, '.', ...unneeded], {
    maxBuffer: 1 << 28,
  });
  if (archive.status !== 0) {
    throw new Error(
      `the released build ${commit} is not in the history of this clone (git fetch --unshallow): ${archive.stderr}`,
    );
  }
  execFileSync('tar', ['-x', '-C', made], { input: archive.stdout });
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: made, stdio: ['ignore', 'ignore', 'inherit'] });
  run('npm', 'ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund');
  // No test uses the console of a released build, and bundling it would take longer than all the rest.
  writeFileSync(join(made, 'scripts/build-console.mjs'), '');
  // Its types were checked when it was released.
  const options = join(made, 'tsconfig.build.json');
  const text = readFileSync(options, 'utf8');
  if (!text.includes('"noCheck"'))
    writeFileSync(options, text.replace('"compilerOptions": {', '$& "noCheck": true,'));
  run('npm', 'run', 'build');
  try {
    renameSync(made, tree);
  } catch {
    rmSync(made, { recursive: true, force: true });
  }
  return tree;
}
