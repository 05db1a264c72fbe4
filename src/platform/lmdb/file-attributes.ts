import { execFile } from 'node:child_process';
import { lstatSync, statSync } from 'node:fs';
import { chmod, chown, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

// What an operator may have set up for a file that a compaction replaces. It is either given to the new file, or refused beforehand.

const SET_GROUP_ID = 0o2000;

/** Why a new file could not take the place of this one, in one line for the operator. Undefined if it could. */
export function replacementObstacle(file: string): string | undefined {
  const found = lstatSync(file, { throwIfNoEntry: false });
  if (!found) return undefined;
  const directory = statSync(dirname(file));
  if (found.isSymbolicLink()) return `${file} is a symbolic link: link its directory instead`;
  if (found.nlink > 1)
    return `${file} has another hard link, which would keep the old file: delete that link`;
  const user = process.geteuid?.() ?? 0;
  if (user === 0) return undefined;
  if (found.uid !== user)
    return `${file} belongs to user ${found.uid}, and its copy could not: change its owner`;
  const isInherited = (directory.mode & SET_GROUP_ID) !== 0 && directory.gid === found.gid;
  return isInherited || process.getgroups?.().includes(found.gid)
    ? undefined
    : `${file} belongs to group ${found.gid}, and its copy could not: add the node's user to that group`;
}

/** Gives `to` the owner, group and mode of `from`, and on Linux its access control list and its other extended attributes. */
export async function copyAttributes(from: string, to: string): Promise<void> {
  const [wanted, present] = await Promise.all([stat(from), stat(to)]);
  if (wanted.uid !== present.uid || wanted.gid !== present.gid)
    await chown(to, wanted.uid, wanted.gid);
  await chmod(to, wanted.mode);
  if (process.platform === 'linux') await copyExtendedAttributes(from, to);
}

/**
 * Node.js has no call for these, so GNU's `cp` does it, which leaves the content alone. The `cp` of BusyBox refuses the option, and some
 * images have none. It is another process, so that closing the files releases none of LMDB's locks.
 */
function copyExtendedAttributes(from: string, to: string): Promise<void> {
  const options = ['--attributes-only', '--preserve=mode,xattr', '--'];
  return new Promise((resolve) => execFile('/bin/cp', [...options, from, to], () => resolve()));
}
