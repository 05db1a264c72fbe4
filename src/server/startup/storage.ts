import { statSync } from 'node:fs';
import { join } from 'node:path';
import { budgetsOf } from '../../base/budgets/index.ts';
import { type Disk, DiskError } from '../../base/ports/index.ts';
import {
  foreignNames,
  type NodeLimits,
  quarantineAll,
  refuseForeign,
  StartError,
} from '../../cluster/node/index.ts';
import { DATA_FILE, openLmdb } from '../../platform/lmdb/index.ts';
import {
  type DirectoryLock,
  DirectoryLockedError,
  inaccessible,
  lockDirectory,
  makeDirectories,
  nodeDisk,
} from '../../platform/system/index.ts';
import type { Engine } from '../../storage/engine/index.ts';
import { MemoryStorage } from './memory-storage.ts';
import type { ServerOptions } from './options.ts';
import { systemErrorText } from './system-errors.ts';

const ENGINE_DIRECTORY = 'engine';

/** Where a node keeps its data. */
export interface Storage {
  readonly disk: Disk;
  /** Undefined in memory. */
  readonly lock: DirectoryLock | undefined;
  readonly limits: NodeLimits;
  openEngine(): Promise<Engine>;
  /** See `NodeOptions`. */
  readonly engineFile?: string;
  /** See `JobOptions`. */
  readonly directoryMarks?: () => string | undefined;
}

/**
 * Locks the data directory. Throws {@link StartError} if it is in use, cannot be written, or has
 * files of other programs.
 */
export async function openStorage(options: ServerOptions): Promise<Storage> {
  const { directory } = options;
  if (directory === undefined) return inMemory(options.memory ?? new MemoryStorage());
  try {
    return await openDirectory(directory, options);
  } catch (error) {
    if (error instanceof DirectoryLockedError) throw new StartError(error.message);
    throw notUsable(directory, error);
  }
}

function inMemory(memory: MemoryStorage): Storage {
  return {
    disk: memory.disk,
    lock: undefined,
    limits: { logSegmentBytes: 8 * 1024 * 1024, isLogSparse: true },
    openEngine: async () => memory.openEngine(),
  };
}

async function openDirectory(
  directory: string,
  { name, wrapDisk, notice, memoryLimit, shared, watchdog }: ServerOptions,
): Promise<Storage> {
  makeDirectories(directory);
  // Must come before the lock, which leaves files in the directory.
  await refuseForeign(nodeDisk(directory));
  // LMDB would terminate the process with a segmentation fault.
  const reason = inaccessibleIn(directory);
  if (reason) throw notUsable(directory, reason);
  const lock = await lockDirectory(directory, notice);
  const disk = wrapDisk?.(nodeDisk(directory)) ?? nodeDisk(directory);
  const openEngine = () =>
    openLmdb(join(directory, ENGINE_DIRECTORY), {
      notice,
      watchdog: watchdog?.data,
      diskShare: 1 / (shared?.processes ?? 1),
      readersBytes: budgetsOf(memoryLimit).readerThreads,
      onDamaged: async (found) => {
        notice(`${found}: it is set aside, and every replica here begins anew`);
        await quarantineAll(disk, name, found);
      },
    });
  const engineFile = `${ENGINE_DIRECTORY}/${DATA_FILE}`;
  return {
    disk,
    lock,
    limits: {},
    openEngine,
    engineFile,
    directoryMarks: () => marksOf(directory),
  };
}

/** The root of a file system has the same inode on every disk, and files are replaced. The folder of the log is made once. */
function marksOf(directory: string): string | undefined {
  const folder = statSync(join(directory, 'log'), { bigint: true, throwIfNoEntry: false });
  return folder && `${folder.ino} ${folder.birthtimeNs}`;
}

/** This skips the file system's own entries, such as root's lost+found, and the folders of other processes. The node opens neither. */
function inaccessibleIn(directory: string): string | undefined {
  return inaccessible(directory, (name) => foreignNames([name]).length > 0);
}

export function notUsable(directory: string, error: unknown): StartError {
  if (error instanceof StartError) return error;
  const isDenied = error instanceof DiskError && error.code === 'denied';
  const reason = (isDenied && ownersOfDenied(directory)) || systemErrorText(error);
  return new StartError(`cannot use the data directory ${directory}: ${reason}`);
}

/** Names the file that was denied, with its owner. Returns undefined if the cause is another one, such as a read-only file system. */
function ownersOfDenied(directory: string): string | undefined {
  try {
    return inaccessibleIn(directory);
  } catch {
    return undefined;
  }
}
