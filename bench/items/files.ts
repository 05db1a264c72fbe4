import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The length of all files in a directory and below it. */
export function bytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name)))
    .reduce((bytes, file) => bytes + (file.isFile() ? file.size : 0), 0);
}
