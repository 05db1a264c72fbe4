// Chooses the files for `npm test -- MODULE`. The module's own tests come first. Then come the files that give most for their time, by the
// points of test/callers.txt (nightly/callers.ts), until five minutes are full.
import { globSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Durations, readDurations } from './durations.ts';
import { includesTier, rowOf, testFiles } from './tiers.ts';

export const CALLERS = 'test/callers.txt';
/** Two cores have 600 s in five minutes. The rest is for the build, for cold workers, and for tests that wait. */
const SECONDS_MAX = 360;
/** What a file takes besides its tests, and what one without a recorded time is taken to need. */
const [LOAD_SECONDS, UNKNOWN_SECONDS] = [0.5, 10];
/** A word such as `request` or `node` is in the names of files in nearly every module, and says nothing about one of them. */
const NAME_SHARE_MIN = 0.15;
const OF_CLUSTERS = /^test\/(?:worlds|process|sim|mit)\/([^.]+)/;

export interface Choice {
  readonly files: readonly string[];
  /** Tells the user what has been chosen, and how. */
  readonly summary: string;
}

/** Returns the reason if a name is not that of a folder or file in src/. */
export function testsOfModules(
  names: readonly string[],
  record = readFileSync(CALLERS, 'utf8'),
  durations: Durations = readDurations(),
): Choice | string {
  const paths = globSync('**/*', { cwd: 'src' }).sort();
  const modules: string[] = [];
  for (const name of names) {
    const folders = foldersNamed(name, paths);
    if (folders.length === 0)
      return `there is no ${name} in src/: name a module, such as cluster/jobs, or give a file of tests to npx vitest run`;
    modules.push(...folders);
  }

  const tests = testFiles().filter((file) => includesTier(rowOf(file)[2], 'all'));
  const rankings = modules.map((module) => pointsFor(module, tests, record, paths));
  const secondsOf = (file: string) => LOAD_SECONDS + (durations.get(file) ?? UNKNOWN_SECONDS);
  const isOwn = (file: string) => modules.some((module) => file.startsWith(`test/${module}/`));
  const pointsOf = (file: string) => sum(rankings.map(({ points }) => points.get(file) ?? 0));
  // By the plain ratio, a hundred tiny files that hardly touch the module would displace the one world that is about it.
  const worthOf = (file: string) => pointsOf(file) / Math.sqrt(secondsOf(file));
  const candidates = tests
    .filter((file) => isOwn(file) || pointsOf(file) > 0)
    .sort((a, b) => Number(isOwn(b)) - Number(isOwn(a)) || worthOf(b) - worthOf(a));

  const files: string[] = [];
  let seconds = 0;
  for (const file of candidates) {
    if (seconds + secondsOf(file) > SECONDS_MAX) continue;
    seconds += secondsOf(file);
    files.push(file);
  }
  const basis = rankings.every(({ isRecorded }) => isRecorded)
    ? `the calls in ${CALLERS}`
    : `imports and names, where ${CALLERS} has no calls (.ci/nightly --calls records them)`;
  const summary = `${files.length} of ${candidates.length} files for ${modules.join(', ')}, with about ${seconds.toFixed(0)} s of processor time, chosen by ${basis}`;
  return { files, summary };
}

/**
 * The folders below src/ that a name means. It is the whole path or its end, so that `backups` has that feature's folder in each module.
 * A file stands for its folder.
 */
function foldersNamed(name: string, paths: readonly string[]): string[] {
  const wanted = name.replace(/^(\.\/)?src\/|\/$/g, '');
  const found = paths.includes(wanted)
    ? [wanted]
    : paths.filter((path) => path.endsWith(`/${wanted}`));
  return found.map((path) => (path.endsWith('.ts') ? dirname(path) : path));
}

/** The points of each file of tests for a module. They add up to 1, so that several modules count equally. */
function pointsFor(
  module: string,
  tests: readonly string[],
  record: string,
  paths: readonly string[],
) {
  const recorded = new Map<string, number>();
  const known = new Set<string>();
  for (const [folder = '', ...words] of record.split('\n').map((line) => line.split(' '))) {
    for (const [name, points] of words.map((word) => word.split('='))) {
      const file = `test/${name}.test.ts`;
      known.add(file);
      if (isWithin(folder, module)) recorded.set(file, (recorded.get(file) ?? 0) + Number(points));
    }
  }
  const isRecorded = recorded.size > 0;
  const guesses = scaled(new Map(tests.map((file) => [file, guess(file, module, paths)])));
  const unknown = [...guesses].filter(([file]) => !isRecorded || !known.has(file));
  return { points: new Map([...unknown, ...scaled(recorded)]), isRecorded };
}

/**
 * Without a record, a test matters by the share of its imports that are of the module. A test of whole clusters also matters by its name:
 * `worlds/backups` does for a module as far as the files about backups are in that module.
 */
function guess(file: string, module: string, paths: readonly string[]): number {
  const shareOf = (some: readonly string[]) =>
    some.filter((path) => isWithin(path, module)).length / (some.length || 1);
  const imports = readFileSync(file, 'utf8').match(/(?<=\.\.\/src\/)[^']+/g) ?? [];
  const [, name = ''] = OF_CLUSTERS.exec(file) ?? [];
  const words = name.match(/[a-z]{4,}/g)?.map((word) => word.replace(/s$/, '')) ?? [];
  const shares = words.map((word) => shareOf(paths.filter((path) => path.includes(word))));
  return shareOf(imports) + Math.max(0, ...shares.filter((share) => share >= NAME_SHARE_MIN));
}

function scaled(points: ReadonlyMap<string, number>): Map<string, number> {
  const total = sum([...points.values()]) || 1;
  return new Map(Array.from(points, ([file, value]) => [file, value / total]));
}

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);
const isWithin = (path: string, folder: string) => `${path}/`.startsWith(`${folder}/`);
