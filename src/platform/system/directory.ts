import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';

/**
 * Creates a directory and its parents if they do not exist. The function of Node.js for this never returns below /proc, and reports
 * a read-only file system as a missing directory.
 */
export function makeDirectories(path: string): void {
  try {
    makeDirectory(path);
  } catch (error) {
    const above = dirname(path);
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || above === path) throw error;
    makeDirectories(above);
    makeDirectory(path);
  }
}

function makeDirectory(path: string): void {
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    const isThere = (error as NodeJS.ErrnoException).code === 'EEXIST';
    if (!isThere || !statSync(path).isDirectory()) throw error;
  }
}

/** Returns whether a file or directory of this name exists. If an error leaves this open, it is thrown instead of returning false. */
export function isThere(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Returns undefined if there is no such file. */
export function readIfThere(path: string): string | undefined {
  return isThere(path) ? readFileSync(path, 'utf8') : undefined;
}

/**
 * Makes created, renamed and removed names durable. Windows has no such call, and there names are durable as soon as they are
 * changed.
 */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  await using directory = await open(path, 'r');
  await directory.sync();
}
