import { randomBytes } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  statfsSync,
  symlinkSync,
} from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { isThere } from './directory.ts';

/*
 * A lock in the data directory itself, in `lock/`. To take it, a process listens on a UNIX socket there, and then creates a
 * symbolic link to the socket whose name is the next number. The link with the highest number shows which process has the lock. If
 * a connection to its socket is accepted, the process is alive. The kernel refuses the connection as soon as the process has ended,
 * in whatever way. The kernel finds a socket by its inode, so this works across network and PID namespaces.
 *
 * Two processes never have the lock at the same time, for these reasons:
 *
 * - Only one process can create a link of a given name, and its socket answers before the link exists.
 * - A process takes a number only after it has found the process of the previous number dead.
 * - The highest link is never removed, so that numbers only grow. A process that used an old list of the numbers then sees a higher
 *   one, and gives up its own.
 */

/** Another process uses the directory. */
export class DirectoryLockedError extends Error {
  override readonly name = 'DirectoryLockedError';
  constructor(directory: string, why = 'is in use by another process') {
    super(`${directory} ${why}`);
  }
}

export interface DirectoryLock {
  release(): Promise<void>;
}

/** On other systems than Linux, the level 1 build has a socket with the name `lock`, and would fail if it were a directory. */
const NAME = process.platform === 'linux' ? 'lock' : 'locks';
/** The maximum length of a socket's path in bytes, without the zero at its end (unix(7)). The limit on macOS is 104 with the zero. */
const PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;
/** The error codes of `bind` and `symlink` if the file system or a policy does not allow them. */
const NOT_SUPPORTED = ['EPERM', 'EACCES', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EINVAL'];

/** Takes the lock. Resolves with undefined if the file system does not support sockets. Rejects with {@link DirectoryLockedError}. */
export async function lockWithin(directory: string): Promise<DirectoryLock | undefined> {
  const place = join(directory, NAME);
  mkdirSync(place, { recursive: true, mode: 0o700 });
  const folder = new LockFolder(directory, place);
  try {
    for (;;) {
      const lock = await folder.attempt();
      if (lock) return lock;
    }
  } catch (error) {
    folder.close();
    // The codes are the same if the folder belongs to another user, for example after a start as root. In this case, the error is
    // thrown.
    accessSync(place, constants.W_OK);
    if (NOT_SUPPORTED.includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

class LockFolder {
  readonly #directory: string;
  readonly #place: string;
  /** The descriptor of the folder. It gives the folder a short path below /proc, however long its own path is. */
  readonly #fd: number;
  readonly #sockets: string;

  constructor(directory: string, place: string) {
    this.#directory = directory;
    this.#place = place;
    this.#fd = openSync(place, 'r');
    this.#sockets =
      process.platform === 'linux' ? `/proc/self/fd/${this.#fd}` : realpathSync(place);
  }

  close(): void {
    closeSync(this.#fd);
  }

  /** Tries to take the lock. Returns undefined if another process interfered, so that the caller must try again. */
  async attempt(): Promise<DirectoryLock | undefined> {
    const name = randomBytes(6).toString('hex');
    const server = await this.#withPath(name, listen);
    const release = async () => {
      await new Promise<void>((closed) => server.close(() => closed()));
      // Closing removes the socket only if the path by which it was bound still exists.
      if (!fits(join(this.#sockets, name))) rmSync(join(this.#sockets, name), { force: true });
    };
    try {
      const highest = Math.max(0, ...this.#numbers());
      if (highest > 0 && !(await this.#isFree(highest)))
        throw new DirectoryLockedError(this.#directory);
      const own = highest + 1;
      if (!this.#link(own, name)) {
        await release();
        return undefined;
      }
      const numbers = this.#numbers();
      if (Math.max(...numbers) > own) {
        rmSync(join(this.#place, String(own)), { force: true });
        await release();
        return undefined;
      }
      for (const number of numbers) if (number < own) this.#clear(number);
    } catch (error) {
      await release();
      throw error;
    }
    return {
      release: async () => {
        await release();
        this.close();
      },
    };
  }

  #numbers(): number[] {
    return readdirSync(this.#place)
      .filter((name) => /^\d{1,9}$/.test(name))
      .map(Number);
  }

  /** Creates the link. Returns false if the name is taken. */
  #link(number: number, socket: string): boolean {
    try {
      symlinkSync(`${socket} ${machine()}`, join(this.#place, String(number)));
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
      throw error;
    }
  }

  /** Whether the process with this number has exited or released the lock. */
  async #isFree(number: number): Promise<boolean> {
    const [socket, owner] = this.#read(number);
    // The link was removed, since another process has taken a higher number.
    if (socket === '') return true;
    const answer = await this.#withPath(socket, knock);
    if (answer !== 'refused') return answer === 'missing';
    // A socket answers only on the machine of its process.
    if ((owner !== '' && owner === machine()) || !isShared(this.#place)) return true;
    throw new DirectoryLockedError(
      this.#directory,
      'is on a network file system, and a process on another machine, or on this one before it was started anew, did not ' +
        `release it: when it is certain that none uses it any more, delete ${this.#place}`,
    );
  }

  /** Removes the link and the socket of a process that has exited. */
  #clear(number: number): void {
    const [socket] = this.#read(number);
    if (socket !== '') rmSync(join(this.#place, socket), { force: true });
    rmSync(join(this.#place, String(number)), { force: true });
  }

  /** Returns the name of the socket, which is empty if there is no such link, and the machine of its process. */
  #read(number: number): readonly [socket: string, machine: string] {
    try {
      const text = readlinkSync(join(this.#place, String(number)));
      const [, socket = '', owner = ''] = /^([0-9a-f]{12}) (.*)$/.exec(text) ?? [];
      return [socket, owner];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ['', ''];
      throw error;
    }
  }

  /** Calls `use` with a path of the socket that is short enough, if necessary through a temporary link to the folder. */
  async #withPath<T>(socket: string, use: (path: string) => Promise<T>): Promise<T> {
    const path = join(this.#sockets, socket);
    if (fits(path)) return use(path);
    let temporary: string;
    try {
      // TMPDIR may be a long path itself.
      temporary = mkdtempSync('/tmp/flotilla-');
    } catch (cause) {
      throw new Error(`${this.#place} is too long a path for a socket, and /tmp is not writable`, {
        cause,
      });
    }
    try {
      symlinkSync(this.#sockets, join(temporary, NAME));
      return await use(join(temporary, NAME, socket));
    } finally {
      rmSync(temporary, { recursive: true });
    }
  }
}

function fits(path: string): boolean {
  return Buffer.byteLength(path) <= PATH_BYTES_MAX;
}

export function listen(path: string): Promise<net.Server> {
  return new Promise((resolve, reject) => {
    const server = net.createServer((socket) => socket.destroy());
    server.unref();
    server.once('error', reject);
    server.listen(path, () => resolve(server));
  });
}

/**
 * Connects to a socket. With `missing`, the process has released the lock and removed the socket. Any error other than a refusal
 * counts as a response, since the process may be busy.
 */
function knock(path: string): Promise<'answered' | 'refused' | 'missing'> {
  return new Promise((resolve) => {
    const socket = net.connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve('answered');
    });
    socket.once('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ENOENT') resolve('missing');
      else resolve(code === 'ECONNREFUSED' ? 'refused' : 'answered');
    });
  });
}

/** Returns an id of the machine that changes with each boot and is the same in all its containers. It is empty if there is none. */
function machine(): string {
  const path = '/proc/sys/kernel/random/boot_id';
  return isThere(path) ? readFileSync(path, 'utf8').trim() : '';
}

/** File systems that several machines can use at the same time (statfs(2), and magic.h of Linux). */
const SHARED: readonly number[] = [
  0x6969 /* NFS */, 0x517b /* SMB */, 0xff534d42 /* CIFS */, 0xfe534d42 /* SMB2 */,
  0x00c36400 /* Ceph */, 0x65735546 /* FUSE: Gluster, sshfs, virtiofs */, 0x01021997 /* 9P */,
  0x5346414f /* AFS */, 0x0bd00bd0 /* Lustre */, 0x47504653 /* GPFS */, 0x01161970 /* GFS2 */,
  0x7461636f /* OCFS2 */,
];

function isShared(path: string): boolean {
  return process.platform === 'linux' && SHARED.includes(statfsSync(path).type >>> 0);
}
