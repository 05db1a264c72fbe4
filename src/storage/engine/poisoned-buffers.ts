import type { LentRecord } from './cursor.ts';

// Like LMDB, all engines in memory lend from one buffer. It is overwritten as soon as a loan ends, so that code which keeps a reference
// fails in every test and simulation, and not only when a real engine happens to reuse the bytes.

const POISON = 0xdb;
/** Nothing begins at 0, so that code which ignores an offset fails, too. */
const KEY_START = 3;

let buffer = new Uint8Array(4096);
let used = 0;

/** Ends the previous loan, and lends a copy of these bytes. */
export function lendPoisonable(record: LentRecord, key: Uint8Array, value: Uint8Array): LentRecord {
  poisonLentBuffer();
  const start = KEY_START + key.length;
  used = start + value.length;
  if (used > buffer.length) buffer = new Uint8Array(2 * used);
  buffer.set(key, KEY_START);
  buffer.set(value, start);
  record.setKey(buffer, KEY_START, start);
  record.setValue(buffer, start, used);
  return record;
}

export function poisonLentBuffer(): void {
  if (used > 0) buffer.fill(POISON, 0, used);
  used = 0;
}
