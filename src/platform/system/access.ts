import { accessSync, constants, type Dirent, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { systemErrorCode } from './errors.ts';

/**
 * Finds a file that this process may not read and write, for example because a node was once started as root. It looks at the directory
 * and at everything below it, except for the entries of the directory itself that `isOwn` rejects. Returns the reason in one line, or
 * undefined if there is none.
 */
export function inaccessible(
  directory: string,
  isOwn: (name: string) => boolean = () => true,
): string | undefined {
  const reason = accessProblem(directory, constants.R_OK | constants.W_OK | constants.X_OK);
  if (reason) return reason;
  // A directory is entered only after it was checked, so that the reason names it.
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const found = isOwn(entry.name) ? inaccessibleEntry(directory, entry) : undefined;
    if (found) return found;
  }
  return undefined;
}

function inaccessibleEntry(directory: string, entry: Dirent): string | undefined {
  const path = join(directory, entry.name);
  if (entry.isDirectory()) return inaccessible(path);
  return entry.isFile() ? accessProblem(path, constants.R_OK | constants.W_OK) : undefined;
}

function accessProblem(path: string, needed: number): string | undefined {
  try {
    accessSync(path, needed);
    return undefined;
  } catch (error) {
    if (systemErrorCode(error) !== 'EACCES') throw error;
    const owner = statSync(path).uid;
    return `${path} belongs to the user ${owner}, and the user ${process.getuid?.()} may not read and write it`;
  }
}
