import { type FileHandle, open } from 'node:fs/promises';
import { ENVIRONMENT } from './options.ts';
import type { FileHead } from './page-format.ts';
import * as format from './page-format.ts';

// The fields of a meta page that never change (page-format.ts).
const FLAGS = 18;
const MAGIC = 24;
const VERSION = 28;
const PAGE_SIZE = 48;

const META_FLAG = 0x08;
const MAGIC_NUMBER = 0xbeefc0de;
const DATA_VERSION = 2;

/** The file does not have the content that was written. */
export class DamagedFileError extends Error {
  override readonly name = 'DamagedFileError';
}

export type OpenFile = Pick<FileHandle, 'read' | 'stat' | 'truncate' | 'close'>;

/** Opens the file. Returns undefined if it does not exist. Rejects for any other error. */
export async function openFile(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path, 'r+');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Reads the meta pages. Returns undefined if nothing was ever written. LMDB does not check these pages, and damage in them crashes
 * the whole process. Rejects with {@link DamagedFileError}, or with an Error if another build of LMDB wrote the file.
 */
export async function readHead(file: OpenFile): Promise<FileHead | undefined> {
  const { size } = await file.stat();
  // The file was created, and the process exited before it wrote anything.
  if (size === 0) return undefined;
  const { pageSize } = ENVIRONMENT;
  if (size < 2 * pageSize) throw new DamagedFileError(`it ends after ${size} bytes`);
  const metas: Buffer[] = [];
  for (const page of [0, 1]) {
    const meta = Buffer.alloc(format.META_BYTES);
    await readAt(file, meta, page * pageSize);
    checkKind(meta, page);
    metas.push(meta);
  }
  const [first, second] = metas as [Buffer, Buffer];
  const head = format.head(first, second);
  const last = head.fullBytes / pageSize - 1;
  for (const { root } of [head.free, head.main]) {
    if (root === undefined) continue;
    if (root >= 2 && root <= last && (root + 1) * pageSize <= size) continue;
    // LMDB alternates between the two meta pages.
    const page = head.transaction % 2n;
    throw new DamagedFileError(`page ${page} points to a tree at page ${root} of ${last}`);
  }
  return head;
}

/** Reads bytes until `into` is full. Rejects with {@link DamagedFileError} if they are missing or cannot be read. */
export async function readAt(file: OpenFile, into: Buffer, position: number): Promise<void> {
  for (let at = 0; at < into.length; ) {
    const { bytesRead } = await file
      .read(into, at, into.length - at, position + at)
      .catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EIO') throw error;
        throw new DamagedFileError(`it cannot be read from byte ${position + at} on (EIO)`);
      });
    if (bytesRead === 0) throw new DamagedFileError(`it ends after ${position + at} bytes`);
    at += bytesRead;
  }
}

/** Checks the fields that never change. LMDB reads them in both meta pages. */
function checkKind(meta: Buffer, page: number): void {
  const isMeta =
    meta.readUInt16LE(FLAGS) === META_FLAG && meta.readUInt32LE(MAGIC) === MAGIC_NUMBER;
  if (!isMeta) throw new DamagedFileError(`page ${page} does not begin as LMDB's first pages do`);
  const version = meta.readUInt32LE(VERSION);
  if (version !== DATA_VERSION) throw new Error(`it has version ${version} of LMDB's format`);
  const pageSize = meta.readUInt32LE(PAGE_SIZE);
  if (pageSize !== ENVIRONMENT.pageSize) {
    throw new DamagedFileError(`page ${page} gives a page size of ${pageSize} bytes`);
  }
}
