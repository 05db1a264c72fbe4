import {
  ByteReader,
  ByteWriter,
  crc32c,
  MalformedError,
  utf8,
  utf8Text,
} from '../../../base/bytes/index.ts';
import { type Disk, DiskError } from '../../../base/ports/index.ts';
import { StartError } from './start-error.ts';

/*
 * The small records of a node have one file each. A file is always replaced as a whole, so that a crash leaves the old or the new one.
 * Records that the node cannot do without have a copy, `NAME.copy`, which is written after the file. If one of the two is lost or damaged,
 * the other one is used.
 */

/** Resolves when both the file and its copy are durable. */
export async function writeWithCopy(disk: Disk, path: string, record: unknown): Promise<void> {
  await writeRecord(disk, path, record);
  await writeRecord(disk, copyFileName(path), record);
}

export async function writeRecord(disk: Disk, path: string, record: unknown): Promise<void> {
  const json = utf8(JSON.stringify(record));
  const temporary = `${path}.new`;
  await disk.remove(temporary);
  const file = await disk.open(temporary, { create: true });
  try {
    await file.write(0, new ByteWriter().u32(crc32c(json)).raw(json).take());
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
  await disk.syncDirectory('');
}

/**
 * Returns undefined if neither the file nor a copy exists. Rejects with {@link StartError} if at least one of them exists, but
 * neither is intact.
 */
export async function readRecord(disk: Disk, path: string): Promise<unknown> {
  const own = await read(disk, path);
  if (own.record !== undefined) return own.record;
  const copy = await read(disk, copyFileName(path));
  if (copy.record !== undefined) return copy.record;
  if (own.isDamaged || copy.isDamaged) throw new StartError(lostText(path, 'is damaged'));
  return undefined;
}

/** Reads a record that can also be obtained elsewhere. Returns undefined if it is missing or damaged. */
export async function readIfWhole(disk: Disk, path: string): Promise<unknown> {
  return (await read(disk, path)).record;
}

/** Makes the file and its copy equal again, if one of them is left. Resolves with true if the file itself was lost. */
export async function repairRecord(disk: Disk, path: string): Promise<boolean> {
  const [own, copy] = [await read(disk, path), await read(disk, copyFileName(path))];
  const record = own.record ?? copy.record;
  if (record === undefined) return false;
  const isLost = own.record === undefined;
  if (isLost) await writeRecord(disk, path, record);
  else if (JSON.stringify(copy.record) !== JSON.stringify(record)) {
    await writeRecord(disk, copyFileName(path), record);
  }
  return isLost;
}

const ADVICE: Readonly<Record<string, string>> = {
  cluster: 'every other node of its cluster has the same file: copy it from there',
};

/** The message to the operator about a record that is lost together with its copy. */
export function lostText(path: string, what = 'is missing'): string {
  const advice =
    ADVICE[path] ?? 'put it back from a backup, or let an empty directory take its place';
  return `the file ${path} of the data directory ${what}, and nothing is done without it: ${advice}`;
}

interface Read {
  /** Undefined if there is no file, or if it is damaged. */
  readonly record: unknown;
  readonly isDamaged: boolean;
}

async function read(disk: Disk, path: string): Promise<Read> {
  let bytes: Uint8Array;
  try {
    const file = await disk.open(path);
    try {
      bytes = await file.read(0, await file.size());
    } finally {
      await file.close();
    }
  } catch (error) {
    // Any other error does not say whether the file exists.
    if (!(error instanceof DiskError && error.code === 'not-found')) throw error;
    return { record: undefined, isDamaged: false };
  }
  try {
    return { record: decode(bytes), isDamaged: false };
  } catch (error) {
    if (!(error instanceof MalformedError || error instanceof SyntaxError)) throw error;
    return { record: undefined, isDamaged: true };
  }
}

function decode(bytes: Uint8Array): unknown {
  const reader = new ByteReader(bytes);
  const checksum = reader.u32();
  const json = reader.raw(reader.remaining);
  if (crc32c(json) !== checksum) throw new MalformedError('a record fails its checksum');
  return JSON.parse(utf8Text(json));
}

export function copyFileName(path: string): string {
  return `${path}.copy`;
}
