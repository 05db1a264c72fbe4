import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere, syncDirectory } from '../system/index.ts';

/*
 * A file beside that of LMDB which shows that the last process closed the environment. Its first line is the number of
 * transactions, and its second line is the length of data.mdb in bytes. It is deleted before the environment is opened, so that it
 * is missing after any other end. An older build that does not know this file keeps it and adds transactions, so that the number
 * does not match.
 */
const NAME = 'closed';

export interface CleanEnd {
  readonly transaction: bigint;
  readonly bytes: number;
}

/** Reads the file. Returns undefined if the environment was not closed, or if the file cannot be understood. */
export function readCleanEnd(directory: string): CleanEnd | undefined {
  const text = readIfThere(join(directory, NAME)) ?? '';
  const match = /^(\d+)\n(\d+)\n$/.exec(text);
  return match ? { transaction: BigInt(match[1] as string), bytes: Number(match[2]) } : undefined;
}

/** Writes the file without a sync. If it is lost, the next start counts an unclean exit. */
export function writeCleanEnd(directory: string, { transaction, bytes }: CleanEnd): Promise<void> {
  return writeFile(join(directory, NAME), `${transaction}\n${bytes}\n`, { mode: 0o600 });
}

/** Deletes the file. This is durable when it resolves. */
export async function removeCleanEnd(directory: string): Promise<void> {
  await rm(join(directory, NAME), { force: true });
  await syncDirectory(directory);
}
