import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Disk, DiskError, type DiskErrorCode, type DiskFile } from '../../base/ports/index.ts';
import { systemErrorCode } from './errors.ts';
import { uncached } from './uncached-file.ts';

const open = promisify(fs.open);
const close = promisify(fs.close);
const fsync = promisify(fs.fsync);

/** The functions of the operating system that make writes durable. The default is the system of this process. */
export interface DiskSystem {
  readonly platform: NodeJS.Platform;
  readonly constants: { readonly O_DSYNC?: number };
  /** Like `fs.fdatasync`. */
  readonly fdatasync: (fd: number, callback: (error: Error | null) => void) => void;
}

const HERE: DiskSystem = {
  platform: process.platform,
  constants: fs.constants,
  fdatasync: fs.fdatasync,
};

/**
 * Returns the flag that makes each write durable before it returns. Returns undefined if each write must be followed by a sync
 * instead. Windows has no such flag. On macOS, it only brings data to the memory of the drive, and only a sync goes further.
 */
function writeThroughFlag({ platform, constants }: DiskSystem): number | undefined {
  return platform === 'darwin' ? undefined : constants.O_DSYNC;
}

/** The disk port on Node.js, for the files below `root`, which must exist. */
export function nodeDisk(root: string, system = HERE): Disk {
  const full = (path: string) => join(root, path);
  const writeThrough = writeThroughFlag(system);
  return {
    open: (path, options = {}) =>
      attempt(path, async () => {
        const { O_RDWR, O_CREAT, O_EXCL, O_DIRECT } = fs.constants;
        const { create = false, durableWrites = false } = options;
        const durably = durableWrites ? (writeThrough ?? 0) : 0;
        const fd = await open(
          full(path),
          O_RDWR | (create ? O_CREAT | O_EXCL : 0) | durably,
          0o600,
        );
        const mustSync = durableWrites && writeThrough === undefined;
        const file = new OpenFile(path, fd, mustSync ? system.fdatasync : undefined);
        if (!options.uncached || O_DIRECT === undefined || mustSync) return file;
        const direct = await open(full(path), O_RDWR | O_DIRECT | durably).catch(() => undefined);
        return direct === undefined ? file : uncached(file, new OpenFile(path, direct, undefined));
      }),
    list: (directory) =>
      attempt(directory, async () => (await fs.promises.readdir(full(directory))).sort()),
    exists: (path) =>
      attempt(path, () => fs.promises.stat(full(path))).then(
        () => true,
        (error: DiskError) => {
          // After any other error, the file may exist.
          if (error.code !== 'not-found') throw error;
          return false;
        },
      ),
    markOf: (path) =>
      fs.promises.stat(full(path), { bigint: true }).then(
        ({ dev, ino }) => `${dev} ${ino}`,
        (error: unknown) => {
          // A file has taken the place of a directory on the path.
          if (systemErrorCode(error) === 'ENOTDIR')
            throw new DiskError('not-found', `${path}: ENOTDIR`);
          throw diskError(path, error);
        },
      ),
    makeDirectory: (path) =>
      attempt(path, async () => {
        await fs.promises.mkdir(full(path), { recursive: true, mode: 0o700 });
      }),
    rename: (from, to) => attempt(from, () => fs.promises.rename(full(from), full(to))),
    remove: (path) =>
      attempt(path, () => fs.promises.rm(full(path), { recursive: true, force: true })),
    syncDirectory: (path) =>
      attempt(path, async () => {
        // Windows cannot open directories. There, names are durable as soon as they are changed.
        if (system.platform === 'win32') return;
        const directory = await open(full(path), fs.constants.O_RDONLY);
        try {
          await fsync(directory);
        } finally {
          await close(directory);
        }
      }),
    freeBytes: (directory = '') =>
      attempt(directory, async () => {
        // The loss of a directory is for the calls on its files to report.
        const { statfs } = fs.promises;
        return availableBytes(await statfs(full(directory)).catch(() => statfs(root)));
      }),
  };
}

/** Resolves with undefined if the system does not report the free space. */
export async function fileSystemRoom(
  path: string,
): Promise<{ readonly freeBytes: number; readonly sizeBytes: number } | undefined> {
  const stats = await fs.promises.statfs(path).catch(() => undefined);
  if (!stats?.blocks) return undefined;
  return {
    freeBytes: availableBytes(stats),
    // Reserved blocks count neither as used nor as free, as in the percentage of df(1).
    sizeBytes: (stats.blocks - stats.bfree + stats.bavail) * stats.frsize,
  };
}

/** Blocks are counted in fragments (statvfs(3)). Callers must expect writes that find no free space in any case. */
function availableBytes(stats: fs.StatsFs): number {
  return stats.bavail * stats.frsize;
}

/**
 * Uses the file descriptor directly. A `FileHandle` creates several promises and objects for each write, and the log waits for
 * them.
 */
class OpenFile implements DiskFile {
  readonly #path: string;
  /** Called after each write if the write is not durable without it. */
  readonly #syncWrite: DiskSystem['fdatasync'] | undefined;
  /** Undefined once the file is to be closed. */
  #fd: number | undefined;
  /** The number of calls in flight. They use the descriptor, which might belong to another file after it is closed. */
  #inFlight = 0;
  #onIdle: (() => void) | undefined;

  constructor(path: string, fd: number, syncWrite: DiskSystem['fdatasync'] | undefined) {
    this.#path = path;
    this.#fd = fd;
    this.#syncWrite = syncWrite;
  }

  write(position: number, bytes: Uint8Array): Promise<void> {
    const fd = this.#fd;
    if (fd === undefined) return Promise.reject(this.#closed());
    this.#inFlight++;
    return new Promise((resolve, reject) => {
      const end = (error: Error | null) => {
        this.#ended();
        if (error) reject(diskError(this.#path, error));
        else resolve();
      };
      const writeFrom = (written: number) => {
        const [left, at] = [bytes.length - written, position + written];
        fs.write(fd, bytes, written, left, at, (error, count) => {
          if (!error && count < left) writeFrom(written + count);
          else if (!error && this.#syncWrite) this.#syncWrite(fd, end);
          else end(error);
        });
      };
      writeFrom(0);
    });
  }

  read(
    position: number,
    length: number,
    into: Uint8Array = new Uint8Array(length),
  ): Promise<Uint8Array> {
    const fd = this.#fd;
    if (fd === undefined) return Promise.reject(this.#closed());
    this.#inFlight++;
    const bytes = into.subarray(0, length);
    return new Promise((resolve, reject) => {
      const readFrom = (filled: number) => {
        const [left, at] = [length - filled, position + filled];
        fs.read(fd, bytes, filled, left, at, (error, count) => {
          if (!error && count > 0 && count < left) return readFrom(filled + count);
          this.#ended();
          if (error) reject(diskError(this.#path, error));
          else resolve(bytes.subarray(0, filled + count));
        });
      };
      readFrom(0);
    });
  }

  sync(): Promise<void> {
    return this.#with(fsync);
  }

  truncate(length: number): Promise<void> {
    return this.#with((fd) => promisify(fs.ftruncate)(fd, length));
  }

  size(): Promise<number> {
    return this.#with(async (fd) => (await promisify(fs.fstat)(fd)).size);
  }

  close(): Promise<void> {
    const fd = this.#fd;
    if (fd === undefined) return Promise.reject(this.#closed());
    this.#fd = undefined;
    return attempt(this.#path, async () => {
      if (this.#inFlight > 0) {
        await new Promise<void>((resolve) => {
          this.#onIdle = resolve;
        });
      }
      await close(fd);
    });
  }

  async #with<T>(work: (fd: number) => Promise<T>): Promise<T> {
    const fd = this.#fd;
    if (fd === undefined) throw this.#closed();
    this.#inFlight++;
    try {
      return await attempt(this.#path, () => work(fd));
    } finally {
      this.#ended();
    }
  }

  #ended(): void {
    if (--this.#inFlight === 0) this.#onIdle?.();
  }

  #closed(): DiskError {
    return new DiskError('failed', `${this.#path}: closed`);
  }
}

const CODES: ReadonlyMap<string, DiskErrorCode> = new Map([
  ['ENOENT', 'not-found'],
  ['EEXIST', 'exists'],
  ['ENOSPC', 'full'],
  ['EDQUOT', 'full'],
  ['EACCES', 'denied'],
  ['EPERM', 'denied'],
  ['EROFS', 'denied'],
]);

async function attempt<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw diskError(path, error);
  }
}

function diskError(path: string, error: unknown): DiskError {
  const code = systemErrorCode(error);
  return new DiskError(
    CODES.get(code) ?? 'failed',
    `${path || 'the data directory'}: ${code || String(error)}`,
  );
}
