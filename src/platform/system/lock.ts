import { statSync } from 'node:fs';
import { type DirectoryLock, DirectoryLockedError, listen, lockWithin } from './lock-within.ts';

/**
 * Lets only this process use a data directory until it releases the lock or exits. Rejects with {@link DirectoryLockedError}.
 *
 * Node.js has no flock. A UNIX socket in the directory has the same effect (lock-within.ts) for all processes that see the
 * directory, in whichever containers they run. If the file system does not support sockets, `notice` reports that only processes of
 * the same container are excluded.
 *
 * On Linux, the process also holds a socket in the abstract namespace, which needs nothing of the file system. Its name
 * has the device and inode of the directory, so that links and other spellings of the path make no difference. It belongs to a
 * network namespace, and each container usually has its own. On Windows, a named pipe is the only lock, and it is valid for the
 * whole machine.
 */
export async function lockDirectory(
  directory: string,
  notice: (message: string) => void = () => {},
): Promise<DirectoryLock> {
  const { dev, ino } = statSync(directory);
  const name = `flotilla-${dev}-${ino}`;
  if (process.platform === 'win32') return bind(`\\\\.\\pipe\\${name}`, directory);
  const outer = process.platform === 'linux' ? await bind(`\0${name}`, directory) : undefined;
  let inner: DirectoryLock | undefined;
  try {
    inner = await lockWithin(directory);
  } catch (error) {
    await outer?.release();
    throw error;
  }
  if (!inner) {
    notice(
      `the file system of ${directory} takes no sockets, so nothing keeps a process in another container from using it, too`,
    );
  }
  return {
    release: async () => {
      await inner?.release();
      await outer?.release();
    },
  };
}

async function bind(path: string, directory: string): Promise<DirectoryLock> {
  const server = await listen(path).catch((error: NodeJS.ErrnoException) => {
    const locked = error.code === 'EADDRINUSE' || error.code === 'EACCES';
    throw locked ? new DirectoryLockedError(directory) : error;
  });
  return { release: () => new Promise((released) => server.close(() => released())) };
}
