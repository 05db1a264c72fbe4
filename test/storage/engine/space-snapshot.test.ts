import { expect, test, vi } from 'vitest';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import {
  EngineDamagedError,
  MemoryEngine,
  Memtable,
  type Pair,
  ReplicaStates,
  type ReplicaView,
  type Write,
} from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';
import { snapshotOf, sourceOf } from '../../support/snapshots.ts';
import { drain } from '../../support/world.ts';
import { collect } from './contract.ts';

const KEYS = 600;
/** Ten keys share a digest, and some are shorter than its prefix. */
const keyOf = (i: number) => utf8(`k${String(i).padStart(6, '0')}`.slice(0, i % 100 ? 7 : 5));
const textsOf = (pairs: readonly Pair[]) =>
  pairs.map(({ key, value }) => `${utf8Text(key)}=${utf8Text(value)}`);

/** A replica whose engine has all keys but every seventh. */
async function filled(options: { memtablesBytesMax?: number } = {}) {
  const engine = new MemoryEngine();
  const states = new ReplicaStates(engine, { flushPartBytes: 4_096, ...options });
  const state = await states.open(1);
  const write = (writes: readonly Write[]) => state.apply(state.appliedIndex + 1, 1, writes);
  const numbers = Array.from({ length: KEYS }, (_, i) => i).filter((i) => i % 7 > 0);
  write(numbers.map((i) => ({ key: keyOf(i), value: utf8(`first ${i}`) })));
  await state.flush();
  return { engine, states, state, write };
}

/** Returns a function that reads up to so many further records. */
function consumer(view: ReplicaView, deletedMax = Number.POSITIVE_INFINITY) {
  const pairs: Pair[] = [];
  let cursor = view.consume({ deletedMax });
  const read = (count: number) => {
    for (let i = 0; i < count; i++) {
      const pair = cursor.next();
      if (pair) pairs.push(pair);
      else if (!cursor.pausedAt) return false;
      else cursor = view.consume({ from: Uint8Array.of(...cursor.pausedAt, 0), deletedMax });
    }
    return true;
  };
  return { read, pairs };
}

/** Counts the snapshots that are taken of the engine from now on. */
const renewalsOf = (engine: MemoryEngine) => vi.spyOn(engine, 'snapshot').mock.calls;

test('[E3] a view that is consumed shows its moment, whatever is flushed meanwhile', async () => {
  let renewedAfterFlush = 0;
  for (let seed = 1; seed <= 100; seed++) {
    const random = new Prng(seed);
    const memtablesBytesMax = random.once(4) ? 5_000 : 1_000_000;
    const { engine, states, state, write } = await filled({ memtablesBytesMax });
    const change = () =>
      write(
        Array.from({ length: 1 + random.below(8) }, () => ({
          key: keyOf(random.below(KEYS)),
          value: random.once(3) ? undefined : utf8(`changed at ${state.appliedIndex}`),
        })),
      );
    const flush = () => void state.flush({ pace: random.once(2) ? drain : undefined });
    change();
    if (random.once(2)) flush();
    change();
    const expected = textsOf(collect(state.range({ from: utf8(''), to: utf8('~') })));
    const view = state.view();
    const { read, pairs } = consumer(view, random.once(2) ? 2 : undefined);
    const renewals = renewalsOf(engine);
    for (let isOpen = true; isOpen; ) {
      if (random.once(3)) change();
      if (random.once(8)) flush();
      if (random.once(2)) await drain();
      const before = renewals.length;
      isOpen = read(1 + random.below(20));
      if (state.durableIndex > view.appliedIndex) renewedAfterFlush += renewals.length - before;
    }
    expect(textsOf(pairs), `seed ${seed}`).toEqual(expected);
    expect(() => view.get(keyOf(1))).toThrow('the view has been consumed');
    view.close();
    expect(() => states.budget.saved(-1)).toThrow('before-images');
  }
  expect(renewedAfterFlush).toBeGreaterThan(500);
});

test.each([
  { cause: 'the before-images take too much memory', memtablesBytesMax: 1_000, flushes: 1 },
  { cause: 'the reader has missed a flush', memtablesBytesMax: 1_000_000, flushes: 2 },
])('[E3] a view keeps its snapshot of the engine if $cause', async ({ flushes, ...options }) => {
  const { engine, state, write } = await filled(options);
  const expected = textsOf(collect(state.range({ from: utf8(''), to: utf8('~') })));
  const view = state.view();
  for (let i = 0; i < flushes; i++) {
    write(
      Array.from({ length: 30 }, (_, k) => ({ key: keyOf(500 + 30 * i + k), value: undefined })),
    );
    await state.flush();
  }
  const renewals = renewalsOf(engine);
  const { read, pairs } = consumer(view);
  read(KEYS);
  expect(textsOf(pairs)).toEqual(expected);
  expect(renewals).toEqual([]);
});

test.each(['replaced', 'removed'])('[E3] a view outlives a state that is %s', async (how) => {
  const { states, state } = await filled();
  const view = state.view();
  const expected = textsOf(collect(view.all()));
  await (how === 'removed' ? state.remove() : state.installSnapshot(sourceOf(snapshotOf(state))));
  await states.deleteGarbage(drain);
  expect(states.hasGarbage).toBe(false);
  const { read, pairs } = consumer(view);
  read(KEYS);
  expect(textsOf(pairs)).toEqual(expected);
});

test.each([1, 9, 11, 299, 599])('[E13] renewals do not hide the loss of record %i', async (i) => {
  const { engine, state } = await filled();
  engine.lose(Uint8Array.of(0, 0, 0, 1, ...keyOf(i)));
  expect(() => consumer(state.view()).read(KEYS)).toThrow(EngineDamagedError);
});

test('a renewal does not reset the limit on deleted keys', async () => {
  const { engine, state, write } = await filled();
  write(
    Array.from({ length: KEYS / 10 }, (_, i) => ({ key: keyOf(10 * i + 5), value: undefined })),
  );
  const cursor = state.view().consume({ deletedMax: 20 });
  const renewals = renewalsOf(engine);
  const { length } = collect(cursor);
  expect(renewals.length).toBeGreaterThan(10);
  expect(cursor.pausedAt).toBeDefined();
  expect(length).toBeLessThan(KEYS / 2);
});

test('a renewal does not search the keys that were written after the view again', async () => {
  const { engine, state, write } = await filled();
  const view = state.view();
  const later = Array.from({ length: KEYS }, (_, i) => ({ key: utf8(`z${i}`), value: utf8('') }));
  write(later);
  const renewals = renewalsOf(engine);
  const cursors = vi.spyOn(Memtable.prototype, 'cursor');
  consumer(view).read(KEYS);
  const searches = (cursors.mock.contexts as Memtable[]).filter((one) => one.knows(utf8('z0')));
  cursors.mockRestore();
  expect(renewals.length).toBeGreaterThan(10);
  expect(searches).toHaveLength(2);
});
