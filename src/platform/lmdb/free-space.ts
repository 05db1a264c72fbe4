import { rm, statfs, writeFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';

const { EDQUOT, EIO, ENOSPC } = constants.errno;
const MAP_FULL = -30792;
const FULL_CODES: readonly (number | undefined)[] = [MAP_FULL, ENOSPC, EDQUOT];

/** The file that is written to find out whether there is free space. */
const TRIAL_FILE = 'trial';
const TRIAL_BYTES = 1024 * 1024;

/**
 * Returns whether a commit failed because the disk or the quota of the node's user is full. If the disk takes only a part of a
 * write, LMDB reports an input/output error. In this case, a trial write shows whether there is free space.
 */
export async function isFull(code: number | undefined, directory: string): Promise<boolean> {
  if (code !== EIO) return FULL_CODES.includes(code);
  if ((await freeBytes(directory)) < TRIAL_BYTES) return true;
  // A quota can be used up although the file system has free space.
  const path = join(directory, TRIAL_FILE);
  try {
    await writeFile(path, new Uint8Array(TRIAL_BYTES), { mode: 0o600, flush: true });
    return false;
  } catch (error) {
    return ['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '');
  } finally {
    await rm(path, { force: true }).catch(() => {});
  }
}

/**
 * Returns the free bytes of the file system, or infinity if it does not report them.
 */
export async function freeBytes(directory: string): Promise<number> {
  try {
    const { bavail, frsize } = await statfs(directory);
    return bavail * frsize;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
