// The processor time of each test file, which test/durations.txt keeps in the repository. It decides which files start first, and how many
// fit into a run for one module.
//
// `npm run test:durations [REPORT]` updates it from the report of the last run. A file that took no part in that run keeps its time.
import { readFileSync, writeFileSync } from 'node:fs';
import { testFiles } from './tiers.ts';

export const LAST_DURATIONS = 'node_modules/.cache/tests/durations.txt';
const KEPT = new URL('durations.txt', import.meta.url);

/** The seconds of each file, by its path from the root of the repository. */
export type Durations = ReadonlyMap<string, number>;

export function readDurations(path: string | URL = KEPT): Durations {
  const lines = readFileSync(path, 'utf8').matchAll(/^ *([\d.]+) s {2}(.+)$/gm);
  return new Map(lines.map(([, seconds, file = '']) => [file, Number(seconds)]));
}

export function lineOfDuration(file: string, seconds: number): string {
  return `${seconds.toFixed(1).padStart(7)} s  ${file}\n`;
}

if (import.meta.main) {
  const all = new Map([...readDurations(), ...readDurations(process.argv[2] ?? LAST_DURATIONS)]);
  const files = testFiles().filter((file) => all.has(file));
  const lines = files.sort().map((file) => lineOfDuration(file, all.get(file) ?? 0));
  writeFileSync(KEPT, lines.join(''));
  console.log(`test/durations.txt has the times of ${files.length} files`);
}
