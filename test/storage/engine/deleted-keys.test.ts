import { describe, expect, it } from 'vitest';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import {
  type Cursor,
  DelegatingCursor,
  MemoryEngine,
  type Range,
  type ReplicaState,
  ReplicaStates,
  type Write,
} from '../../../src/storage/engine/index.ts';

const KEYS = 1_000;
const keyOf = (i: number) => utf8(`k${String(i).padStart(6, '0')}`);
const ALL = { from: utf8('k'), to: utf8('l') };

/** Counts the values that are read together with keys, or alone. */
class CountingEngine extends MemoryEngine {
  values = 0;

  override get(key: Uint8Array): Uint8Array | undefined {
    this.values++;
    return super.get(key);
  }

  override range(range: Range): Cursor {
    const cursor = super.range(range);
    const lend = () => {
      if (!range.keysOnly) this.values++;
      return cursor.lend();
    };
    return new DelegatingCursor(lend, () => cursor.close());
  }
}

/** A state whose engine has all keys, of which the memtable has deleted all but the last one. */
async function queue(): Promise<{ engine: CountingEngine; state: ReplicaState }> {
  const engine = new CountingEngine();
  const state = await new ReplicaStates(engine).open(1);
  const writes: Write[] = Array.from({ length: KEYS }, (_, i) => ({
    key: keyOf(i),
    value: utf8(`v${i}`),
  }));
  state.apply(1, 1, writes);
  await state.flush();
  const deletes = writes.slice(0, -1).map(({ key }) => ({ key, value: undefined }));
  state.apply(2, 1, deletes);
  engine.values = 0;
  return { engine, state };
}

function read(cursor: Cursor): string[] {
  const texts: string[] = [];
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    texts.push(`${utf8Text(pair.key)}=${utf8Text(pair.value)}`);
  }
  return texts;
}

describe('keys that were deleted and not flushed yet', () => {
  it.each([false, true])(
    '[E7] are passed without reading their values (reverse: %s)',
    async (reverse) => {
      const { engine, state } = await queue();
      expect(read(state.range({ ...ALL, reverse }))).toEqual(['k000999=v999']);
      expect(engine.values).toBeLessThan(5);
    },
  );

  it('[E7] pause a cursor that may not pass so many', async () => {
    const { state } = await queue();
    let { from } = ALL;
    let slices = 0;
    for (;;) {
      const cursor = state.range({ ...ALL, from, deletedMax: 100 });
      const found = read(cursor);
      slices++;
      if (found.length > 0) break;
      if (!cursor.pausedAt) throw new Error('the range ended without its last key');
      from = utf8(`${utf8Text(cursor.pausedAt)}\0`);
    }
    expect(slices).toBe(10);
  });

  it('cause a flush when they have cost as much', async () => {
    const { state } = await queue();
    let reads = 0;
    for (; !state.needsFlush; reads++) read(state.range(ALL));
    expect(reads).toBeGreaterThan(10);
    expect(reads).toBeLessThan(1_000);
    await state.flush();
    expect(state.needsFlush).toBe(false);
    expect(read(state.range(ALL))).toEqual(['k000999=v999']);
  });

  it('reads values with their keys again after the deleted ones', async () => {
    const engine = new CountingEngine();
    const state = await new ReplicaStates(engine).open(1);
    const writes = Array.from({ length: 100 }, (_, i) => ({ key: keyOf(i), value: utf8(`${i}`) }));
    state.apply(1, 1, writes);
    await state.flush();
    state.apply(2, 1, [
      { key: keyOf(20), value: undefined },
      { key: keyOf(21), value: undefined },
      { key: keyOf(22), value: undefined },
      { key: keyOf(40), value: utf8('new') },
    ]);
    const expected = writes.flatMap((_, i) => {
      if (i >= 20 && i <= 22) return [];
      return [`${utf8Text(keyOf(i))}=${i === 40 ? 'new' : i}`];
    });
    expect(read(state.range(ALL))).toEqual(expected);
    expect(read(state.range({ ...ALL, reverse: true }))).toEqual(expected.toReversed());
  });
});

it.each(['engine', 'memtable'])(
  '[E8] a record that is lent from the %s is overwritten when its loan ends',
  async (source) => {
    const { state } = await queue();
    if (source === 'memtable') state.apply(3, 1, [{ key: keyOf(999), value: utf8('v999') }]);
    for (const end of [
      (cursor: Cursor) => cursor.close(),
      (cursor: Cursor) => cursor.lend(),
      () => state.get(utf8('other')),
    ]) {
      const cursor = state.range({ ...ALL, from: keyOf(999) });
      const { bytes, start, end: after } = cursor.lend() ?? expect.unreachable();
      expect(utf8Text(bytes.subarray(start, after))).toBe('v999');
      end(cursor);
      expect(utf8Text(bytes.subarray(start, after))).not.toBe('v999');
      cursor.close();
    }
  },
);
