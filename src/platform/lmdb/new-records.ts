import { HEAD_BYTES, leafBytes, longestInLeaf, PAGE_BYTES } from './page-format.ts';
import type { ThreadDatabase } from './thread-database.ts';

export interface NewRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

type Database = Pick<ThreadDatabase, 'getKeys' | 'put'>;

const LEAF_BYTES = PAGE_BYTES - HEAD_BYTES;
/** The first and the last page of a run are not full, so that a shorter one gains nothing. */
const RUN_BYTES_MIN = 3 * LEAF_BYTES;
const ZEROS = new Uint8Array(LEAF_BYTES / 2);

/**
 * Inserts records whose keys are new and in order, within a transaction. LMDB splits a full page in the middle, so that records which are
 * simply inserted in their order leave every page half empty. The order of insertion has no other effect than how full pages become.
 */
export function insertNew(database: Database, records: readonly NewRecord[]): void {
  const scattered: NewRecord[] = [];
  for (let from = 0; from < records.length; ) {
    const least = endWithin(records, from, RUN_BYTES_MIN);
    const to = least < records.length ? endOfRun(database, records, from) : from;
    if (to > least) insertRun(database, records.slice(from, to));
    else scattered.push(...records.slice(from, least));
    from = Math.max(to, least);
  }
  insertScattered(database, scattered);
}

/** The end of the records from `from` on that take at most `bytesMax` bytes in leaves. There is at least one. */
function endWithin(records: readonly NewRecord[], from: number, bytesMax: number): number {
  let [end, bytes] = [from, 0];
  for (let record = records[end]; record; record = records[++end]) {
    bytes += leafBytes(record.key.length, record.value.length);
    if (bytes > bytesMax && end > from) break;
  }
  return end;
}

/** The end of the records from `from` on that have no stored key between them. */
function endOfRun(database: Database, records: readonly NewRecord[], from: number): number {
  const start = (records[from] as NewRecord).key;
  for (const next of database.getKeys({ start, limit: 1 })) {
    let end = from;
    while (end < records.length && Buffer.compare((records[end] as NewRecord).key, next) < 0) end++;
    return end;
  }
  return records.length;
}

/**
 * Fills pages completely, as for a restore or a snapshot. LMDB's own way to append works only at the end of a database. Therefore the first
 * key of each page is inserted with a placeholder of half a page. A third one does not fit beside two, and the split leaves the first one
 * alone in its page. The records then replace the placeholders and follow them, without a split.
 */
function insertRun(database: Database, run: readonly NewRecord[]): void {
  const firsts = new Set<NewRecord>();
  // The records before the first placeholder share their page with stored ones.
  for (
    let at = endWithin(run, 0, LEAF_BYTES / 2);
    at < run.length;
    at = endWithin(run, at, LEAF_BYTES)
  )
    firsts.add(run[at] as NewRecord);
  // The last page keeps two placeholders.
  firsts.add(run.at(-1) as NewRecord);
  for (const { key } of firsts) database.put(key, ZEROS.subarray(0, longestInLeaf(key.length)));
  for (const { key, value } of firsts) database.put(key, value);
  for (const record of run) if (!firsts.has(record)) database.put(record.key, record.value);
}

/** Some of these may still be adjacent. Four of nine are inserted after the others, and fill the pages that those have left half empty. */
function insertScattered(database: Database, records: readonly NewRecord[]): void {
  for (const turn of [0, 1]) {
    for (const [i, { key, value }] of records.entries())
      if ((i % 9) % 2 === turn) database.put(key, value);
  }
}
