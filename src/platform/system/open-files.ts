import { readdir } from 'node:fs/promises';
import { readSystemFile } from './resources.ts';

/**
 * Returns how many files and connections this process may have open at the same time. Returns Infinity if there is no limit or the
 * system does not report it. Only Linux does. Node.js has already raised the soft limit to the hard one.
 */
export function openFilesMax(): number {
  const limits = readSystemFile('/proc/self/limits') ?? '';
  const soft = Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1]);
  return soft > 0 ? soft : Number.POSITIVE_INFINITY;
}

/**
 * Counts the open files and connections of this process. Resolves with undefined if the system does not report them. The count needs a
 * file descriptor itself, so the result is the limit `max` if none is left.
 */
export async function openFiles(max: number): Promise<number | undefined> {
  try {
    return (await readdir('/proc/self/fd')).length;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EMFILE' ? max : undefined;
  }
}
