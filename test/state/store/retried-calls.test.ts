import { expect, test } from 'vitest';
import { mix128, state128, toHex, utf8 } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { DONE } from '../../../src/state/controller/change.ts';
import { FINISHED_CALLS_MAX, FinishedCalls } from '../../../src/state/controller/finished-calls.ts';
import { EMPTY_MAP } from '../../../src/state/controller/index.ts';
import { RECEIPT_BYTES_MAX, Receipts } from '../../../src/state/controller/receipts.ts';
import { RetriedCalls } from '../../../src/state/store/retries/retried-calls.ts';
import { tokenOf } from '../../../src/state/store/retries/retry-token.ts';
import type { Reader, Write } from '../../../src/storage/engine/index.ts';
import { cursorOver } from '../../support/cursors.ts';

const PLACE = { table: 1, hash: { high: 1, low: 2 } };

function tokenFor(number: number): Uint8Array {
  const hash = state128();
  mix128(hash, utf8(`${number}`));
  return tokenOf(hash);
}

/** A state that has only the records of one store, whose keys are written in ascending order. */
class Records implements Reader {
  readonly all = new Map<string, { key: Uint8Array; value: Uint8Array }>();
  get = (key: Uint8Array) => this.all.get(toHex(key))?.value;
  range() {
    return cursorOver(this.all.values());
  }
  write(writes: readonly Write[]): void {
    for (const { key, value } of writes) {
      if (value) this.all.set(toHex(key), { key, value: value.slice() });
      else this.all.delete(toHex(key));
    }
  }
}

test('[S8] a storm of retries evicts only the oldest tokens, and stays within the budget', () => {
  const [bytesMax, count] = [64 * 1024, 20_000];
  const state = new Records();
  const retried = new RetriedCalls(500, bytesMax);
  for (let i = 0; i < count; i++) {
    const writes: Write[] = [];
    retried.advance(100 * i, NEWEST_LEVEL, writes);
    retried.add(tokenFor(i), PLACE, writes);
    state.write(writes);
    if (retried.bytes > bytesMax + 100) expect.fail(`${retried.bytes} bytes after ${i} tokens`);
  }
  state.write(retried.cacheWrites(state));
  const restored = new RetriedCalls(500, bytesMax);
  restored.restore(state);
  restored.advance(100 * count, NEWEST_LEVEL, []);
  const known = Array.from({ length: count }, (_, i) => restored.has(tokenFor(i), PLACE, state));
  expect(known.lastIndexOf(false) + 1).toBe(known.indexOf(true));
  expect(count - known.indexOf(true)).toBeGreaterThan((0.77 * bytesMax) / 16);
  expect(restored.has(tokenFor(count - 1), { ...PLACE, table: 2 }, state)).toBe(false);
});

test('[S8] the controller keeps the newest finished calls, also through a restart', () => {
  const state = new Records();
  const calls = new FinishedCalls();
  for (let i = 0; i < FINISHED_CALLS_MAX; i++) state.write(calls.add(`${i}`, 2));
  state.write([...calls.add('1', undefined), ...calls.add('1', 3)]);
  calls.restore(state);
  state.write(calls.add('newest', undefined));
  expect(state.all.size).toBe(FINISHED_CALLS_MAX);
  const superseded = (token: string) =>
    [2, 4].filter((attempt) => calls.supersedes({ token, attempt }));
  expect(['0', '1', '2', 'newest'].map(superseded)).toEqual([[], [2, 4], [2], [2, 4]]);
});

test('[S10] the controller keeps the newest receipts within their budget, also through a restart', () => {
  const state = new Records();
  const receipts = new Receipts();
  const note = 'x'.repeat(RECEIPT_BYTES_MAX / 4 - 200);
  const add = (token: string) => {
    const call = { token, attempt: 1, time: 0, completes: { note } };
    state.write(receipts.add({ kind: 'check-call', call }, DONE, EMPTY_MAP));
  };
  for (const token of 'abcda') add(token);
  receipts.restore(state);
  add('e');
  expect(state.all.size).toBe(4);
  expect([...'abcde'].filter((token) => receipts.find({ token, attempt: 2 }))).toEqual([...'acde']);
});
