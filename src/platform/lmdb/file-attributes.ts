import { execFile } from 'node:child_process';
import { existsSync, lstatSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { chmod, chown, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

// What an operator may have set up for a file that a compaction replaces. It is either given to the new file, or refused beforehand.

const SET_GROUP_ID = 0o2000;
const MOUNTS = '/proc/self/mountinfo';
const NOT_SET = /(?:setting attribute|preserving permissions).*/;

/** Why a new file could not take the place of this one, in one line for the operator. Undefined if it could. */
export function replacementObstacle(file: string): string | undefined {
  const found = lstatSync(file, { throwIfNoEntry: false });
  if (!found) return undefined;
  const directory = statSync(dirname(file));
  if (found.isSymbolicLink()) return `${file} is a symbolic link: link its directory instead`;
  if (isMountPoint(file))
    return `${file} is a mount point, which no file can replace: mount its directory instead`;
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

/** A bind mount may be of the same device as its directory, so that only Linux's list of mounts shows it. That has some characters in octal. */
function isMountPoint(file: string): boolean {
  if (!existsSync(MOUNTS)) return false;
  const listed = realpathSync(file).replace(
    /[ \t\n\\]/g,
    (char) => `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
  const mounts = readFileSync(MOUNTS, 'utf8').split('\n');
  return mounts.some((line) => line.split(' ')[4] === listed);
}

/**
 * Gives `to` the owner, group and mode of `from`, its access control list and its other extended attributes. Resolves with false if this
 * system cannot tell whether there are any of the last two, and rejects if one cannot be set.
 */
export async function copyAttributes(from: string, to: string): Promise<boolean> {
  const [wanted, present] = await Promise.all([stat(from), stat(to)]);
  if (wanted.uid !== present.uid || wanted.gid !== present.gid)
    await chown(to, wanted.uid, wanted.gid);
  await chmod(to, wanted.mode);
  return process.platform === 'linux' && copyExtendedAttributes(from, to);
}

/**
 * Node.js has no call for these, so GNU's `cp` does it, which leaves the content alone. The `cp` of BusyBox refuses the option, and some
 * images have none. It is another process, so that closing the files releases none of LMDB's locks.
 */
function copyExtendedAttributes(from: string, to: string): Promise<boolean> {
  const options = ['--attributes-only', '--preserve=mode,xattr', '--'];
  return new Promise((resolve, reject) => {
    execFile('/bin/cp', [...options, from, to], { env: { LC_ALL: 'C' } }, (error, _, stderr) => {
      const refusal = error && NOT_SET.exec(stderr)?.[0];
      if (refusal) reject(new Error(`an attribute of ${from} would be lost: ${refusal}`));
      else resolve(!error);
    });
  });
}
