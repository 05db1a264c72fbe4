import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere } from '../system/index.ts';

/*
 * A file beside that of LMDB with the progress of the scrub. It has the four fields of the record in a line each, and spaces up to the
 * length of a sector. It is overwritten in place, which needs no free space. Older builds neither read nor change it.
 */
const NAME = 'scrub';
const FILE_BYTES = 512;
const FORMAT = /^(\d{1,9})\n(\d{1,15})\n(\d{0,15})\n((?:[0-9a-f]{2}){0,10})\n *$/;

export interface ScrubRecord {
  /** The number of unclean exits since all pages were last checked. */
  readonly uncleanExits: number;
  /** When the record was made, and when the last pass ended, in milliseconds since 1970. */
  readonly createdAt: number;
  readonly completedAt: number | undefined;
  /** The key from which the pass continues. It is empty at the beginning. */
  readonly position: Uint8Array;
}

/** Returns a new record if the file is missing or cannot be understood. */
export function readScrubRecord(directory: string, now: number): ScrubRecord {
  const text = readIfThere(join(directory, NAME)) ?? '';
  const [, exits = 0, createdAt = now, completedAt, position = ''] = FORMAT.exec(text) ?? [];
  return {
    uncleanExits: Number(exits),
    createdAt: Number(createdAt),
    completedAt: completedAt ? Number(completedAt) : undefined,
    position: Uint8Array.from(Buffer.from(position, 'hex')),
  };
}

/** Resolves with whether the record was written. Without a sync, it survives the process but maybe not a power failure. */
export async function writeScrubRecord(
  directory: string,
  { uncleanExits, createdAt, completedAt, position }: ScrubRecord,
  { sync = false } = {},
): Promise<boolean> {
  const hex = Buffer.from(position).toString('hex');
  const text = `${uncleanExits}\n${createdAt}\n${completedAt ?? ''}\n${hex}\n`.padEnd(FILE_BYTES);
  try {
    await using file = await open(
      join(directory, NAME),
      constants.O_WRONLY | constants.O_CREAT,
      0o600,
    );
    await file.writeFile(text);
    if (sync) await file.datasync();
    return true;
  } catch {
    return false;
  }
}
