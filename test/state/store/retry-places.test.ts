// Tokens are no cryptographic hashes, so that requests of two callers for different items can have the same one.
import { expect, test, vi } from 'vitest';
import { equalBytes } from '../../../src/base/bytes/index.ts';
import { IdempotencyStore } from '../../../src/state/store/retries/idempotency-store.ts';
import type { Write } from '../../../src/storage/engine/index.ts';
import { counted, install, TestReplica, write } from './machine.ts';

const token = new Uint8Array(16);

test.each([
  ['[Z3] a write with the token of another partition gets its own answer', 3, [2, 1, 2, 1]],
  ['[V3] at level 2, the token alone finds an answer', 2, [2, 2, 2, 2]],
])('%s', async (_, top, counts) => {
  const replica = await TestReplica.open({});
  replica.apply(0, install());
  for (let level = 2; level <= top; level++) replica.apply(0, { kind: 'raise-level', level });
  replica.apply(1, write(1, 1, 'ann'));
  const results = ['ann', 'bob', 'ann', 'bob'].map((key, i) =>
    counted(replica.apply(1, write(2 + i, 1, key, { retry: token }))),
  );
  expect(results).toEqual(counts);
});

test('[Z3] tables and partitions keep their own outcomes of transactions, also after a move', () => {
  const entries = [
    { table: 1, hash: { high: 1, low: 1 } },
    { table: 2, hash: { high: 1, low: 1 } },
    { table: 1, hash: { high: 1, low: 2 } },
  ].map((place, i) => ({ ...place, token, outcome: Uint8Array.of(i) }));
  const state = { get: () => undefined, range: () => expect.unreachable() };
  const retries = new IdempotencyStore();
  retries.advance(0, 3, []);
  for (const entry of entries) retries.adopt([entry], state, []);
  expect(retries.count).toBe(entries.length);
  const outcomes = entries.map(({ outcome }) => outcome);
  expect(retries.findAll(entries, state)).toEqual(outcomes);
  expect(retries.againAll(entries, false, state, [])).toEqual(outcomes);
});

// World 358: a part of a move that was copied again read a block of 32 KB for each of its responses.
test('[E9] responses that come together read each block of the state once', () => {
  const entries = Array.from({ length: 3_000 }, (_, i) => ({
    table: 1,
    hash: { high: 1, low: i },
    token: Uint8Array.of(0, 0, i >> 8, i, ...token.subarray(4)),
    outcome: Uint8Array.of(i),
  }));
  const writes: Write[] = [];
  const get = vi.fn((key: Uint8Array) => writes.find((one) => equalBytes(one.key, key))?.value);
  const state = { get, range: () => expect.unreachable() };
  const retries = new IdempotencyStore();
  retries.advance(0, 3, []);
  retries.adopt(entries, state, writes);
  expect(writes.length).toBeGreaterThan(1);
  retries.adopt(entries, state, writes);
  expect(retries.count).toBe(entries.length);
  expect(get).toHaveBeenCalledTimes(writes.length);
  expect(retries.findAll(entries, state)).toEqual(entries.map(({ outcome }) => outcome));
  expect(get).toHaveBeenCalledTimes(2 * writes.length);
});
