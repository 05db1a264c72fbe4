import { realpath } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';

/** Whether a path leads to the directory or into it, if symbolic links are followed. Neither needs to exist. */
export async function isWithin(path: string, directory: string): Promise<boolean> {
  const [inner, outer] = await Promise.all([resolveLinks(path), resolveLinks(directory)]);
  return join(inner, sep).startsWith(join(outer, sep));
}

/** Follows the links in the part of the path that exists. */
export async function resolveLinks(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch {
    const parent = dirname(path);
    return parent === path ? path : join(await resolveLinks(parent), basename(path));
  }
}
