import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Changes with the names and the contents of these files, so that a build knows whether it is needed. */
export function digestOf(files) {
  const hash = createHash('sha256');
  for (const file of files.filter(existsSync)) hash.update(`${file}\0`).update(readFileSync(file));
  return hash.digest('hex');
}

export function filesIn(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}
