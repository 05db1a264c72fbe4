import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';

/** The number and the hash of a record. */
export interface Link {
  readonly seq: number;
  readonly hash: string;
}

export const ORIGIN: Link = { seq: 0, hash: '0'.repeat(64) };
export const FORMAT = 1;

const END_LENGTH = ',"hash":""}'.length + ORIGIN.hash.length;

/** Makes the line for a record, which is the JSON of an object with members. */
export function chained(previous: Link, record: string): Link & { readonly line: string } {
  const seq = previous.seq + 1;
  const covered = `{"seq":${seq},${record.slice(1, -1)}`;
  const hash = hashOf(previous, covered);
  return { seq, hash, line: `${covered},"hash":"${hash}"}\n` };
}

/** The number and the hash in a line; undefined if it is not a record. */
export function linkOf(line: string): Link | undefined {
  const seq = /^\{"seq":(\d{1,15}),/.exec(line)?.[1];
  const hash = /^,"hash":"([0-9a-f]{64})"\}$/.exec(line.slice(-END_LENGTH))?.[1];
  return seq && hash ? { seq: Number(seq), hash } : undefined;
}

export function follows(previous: Link, line: string, { seq, hash }: Link): boolean {
  return seq === previous.seq + 1 && hash === hashOf(previous, line.slice(0, -END_LENGTH));
}

function hashOf(previous: Link, covered: string): string {
  return createHash('sha256')
    .update(previous.hash + covered)
    .digest('hex');
}

export function fileName(number: number): string {
  return `audit-${String(number).padStart(10, '0')}.jsonl`;
}

/** The numbers of the files in a directory, oldest first. */
export async function fileNumbers(directory: string): Promise<number[]> {
  const names = await readdir(directory);
  return names
    .flatMap((name) => /^audit-(\d{10})\.jsonl$/.exec(name)?.[1] ?? [])
    .sort()
    .map(Number);
}
