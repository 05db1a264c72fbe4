import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const REPOSITORY = join(import.meta.dirname, '..');
/** Every build writes it. */
const BUILT = join(REPOSITORY, 'dist/index.js');

/** Vitest calls it before anything else: what the tests run is built if something in src/ or console/ is newer than that. */
export function setup(): void {
  const builtAt = changedAt(BUILT);
  // Directories too: they change when a file goes.
  const paths = ['src', 'console'].flatMap((name) => {
    const source = join(REPOSITORY, name);
    const within = readdirSync(source, { recursive: true, encoding: 'utf8' });
    return [source, ...within.map((path) => join(source, path))];
  });
  if (paths.every((path) => changedAt(path) < builtAt)) return;
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: REPOSITORY, stdio: 'inherit' });
}

/** When it is not there, before everything. */
function changedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
