import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { afterKey, utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';
import {
  type Engine,
  MemoryEngine,
  type Pair,
  ReplicaStates,
  type ReplicaView,
  rangeTombstone,
  type Write,
} from '../../../src/storage/engine/index.ts';
import { Prng } from '../../support/prng.ts';
import { seeds } from '../../support/seeds.ts';
import { drain } from '../../support/world.ts';
import { collect } from './contract.ts';

/** The short prefixes have digests of their own, and the long ones share one. */
const PREFIXES = [...'abcdefgh'].flatMap((letter) => [`t-${letter}`, `shared-${letter}`]).sort();
const ALL = { from: utf8(''), to: Uint8Array.of(0xff, 0xff) };
const OPTIONS = { flushPartBytes: 2_048 };

type Model = ReadonlyMap<string, string>;

const textsOf = (pairs: readonly Pair[]) =>
  pairs.map(({ key, value }) => `${utf8Text(key)}=${utf8Text(value)}`);
const expectedOf = (model: Model) =>
  [...model.keys()].sort().map((key) => `${key}=${model.get(key)}`);

/** Returns a function that reads some further records of a view, and checks all of them at the end. It returns whether that has come. */
function consumer(view: ReplicaView, model: Model, deletedMax: number) {
  const pairs: Pair[] = [];
  let cursor = view.consume({ deletedMax });
  return (count: number) => {
    for (let i = 0; i < count; i++) {
      const pair = cursor.next();
      if (pair) pairs.push(pair);
      else if (cursor.pausedAt)
        cursor = view.consume({ from: afterKey(cursor.pausedAt), deletedMax });
      else {
        view.close();
        expect(textsOf(pairs)).toEqual(expectedOf(model));
        return true;
      }
    }
    return false;
  };
}

/** Writes, drops prefixes, flushes, deletes, reads views and restarts at random. Each state must be that of the model at its index. */
async function play(seed: number, first: Engine, restart: (engine: Engine) => Promise<Engine>) {
  const random = new Prng(seed);
  const history: { readonly model: Model; readonly live: readonly string[] }[] = [];
  const keyIn = (prefix: string) => `${prefix}${String(random.below(150)).padStart(4, '0')}`;
  const pick = (list: readonly string[]) => list[random.below(list.length)] as string;
  let engine = first;
  for (let life = 0; life < 4; life++) {
    const states = new ReplicaStates(engine, OPTIONS);
    const state = await states.open(1);
    history.length = state.appliedIndex;
    const now = () => history.at(-1) ?? { model: new Map<string, string>(), live: PREFIXES };
    const apply = (count: number, dropped?: string) => {
      const live = now().live.filter((prefix) => prefix !== dropped);
      const model = new Map(
        [...now().model].filter(([key]) => !dropped || !key.startsWith(dropped)),
      );
      const writes: Write[] = dropped ? [rangeTombstone(utf8(dropped), 100)] : [];
      for (let i = 0; i < count; i++) {
        const [key, value] = [keyIn(pick(live)), random.once(5) ? '' : `at ${history.length}`];
        writes.push({ key: utf8(key), value: value ? utf8(value) : undefined });
        if (value) model.set(key, value);
        else model.delete(key);
      }
      state.apply(history.push({ model, live }), 1, writes);
    };
    const check = () => {
      const expected = expectedOf(now().model);
      expect(textsOf(collect(state.range(ALL))), `seed ${seed}`).toEqual(expected);
      expect(textsOf(collect(state.range({ ...ALL, reverse: true })))).toEqual(expected.reverse());
      const key = keyIn(pick(PREFIXES));
      const value = state.get(utf8(key));
      expect(value && utf8Text(value)).toBe(now().model.get(key));
    };
    check();
    if (state.appliedIndex === 0) apply(2_000);
    const work: Promise<void>[] = [];
    let read: ((count: number) => boolean) | undefined;
    for (let step = 0; step < 120; step++) {
      if (random.once(4)) apply(1 + random.below(30));
      if (random.once(30) && now().live.length > 2) apply(3, pick(now().live));
      if (random.once(12)) work.push(state.flush({ pace: random.once(2) ? drain : undefined }));
      if (states.hasGarbage && random.once(3)) work.push(states.deleteGarbage(drain));
      if (random.once(25)) read ??= consumer(state.view(), now().model, 1 + random.below(50));
      if (read?.(random.below(150))) read = undefined;
      if (random.once(20)) check();
      // Real commits take many turns.
      await (random.once(10) ? Promise.all(work) : drain());
    }
    read?.(Number.POSITIVE_INFINITY);
    if (life < 3) {
      if (!(engine instanceof MemoryEngine)) await Promise.all(work);
      engine = await restart(engine);
      continue;
    }
    await Promise.all(work);
    while (state.durableIndex < state.appliedIndex || state.needsFlush) await state.flush();
    await states.deleteGarbage();
    expect(state.hiddenRecords).toBe(0);
    const space = { from: Uint8Array.of(0, 0, 0, 1), to: Uint8Array.of(0, 0, 0, 2) };
    const stored = collect(engine.range(space)).map(({ key }) => utf8Text(key.subarray(4)));
    expect(stored).toEqual([...now().model.keys()].sort());
    expect(consumer(state.view(), now().model, 9)(Number.POSITIVE_INFINITY)).toBe(true);
  }
  await engine.close();
}

test.each(seeds(12))(
  '[E14] a state in memory equals its model under range tombstones and crashes (seed %i)',
  (seed) =>
    play(seed, new MemoryEngine(), async (engine) => (engine as MemoryEngine).crash(seed % 2)),
);

test.each(seeds(2))(
  '[E14] [E13] a state in LMDB equals its model under range tombstones, and fits its digests (seed %i)',
  async (seed) => {
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-tombstones-'));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const reopen = (engine: Engine) => engine.close().then(() => openLmdb(directory));
    await play(seed, await openLmdb(directory), reopen);
  },
);

test('[E14] a range tombstone is flushed after five seconds, and nothing may be written below it', async () => {
  const state = await new ReplicaStates(new MemoryEngine()).open(1);
  state.apply(1, 1, [rangeTombstone(utf8('gone'))]);
  const needsFlushAt = (ms: number) => {
    state.tick(ms);
    return state.needsFlush;
  };
  expect([0, 4_999, 5_000].map(needsFlushAt)).toEqual([false, false, true]);
  expect(() => state.apply(2, 1, [{ key: utf8('gone!'), value: utf8('') }])).toThrow('[E14]');
});

test('[E14] the deletion of a large range continues after a crash between its steps', async () => {
  const engine = new MemoryEngine();
  const states = new ReplicaStates(engine);
  const state = await states.open(1);
  const keys = ['before', ...Array.from({ length: 5_000 }, (_, i) => `gone${i}`), 'later'];
  state.apply(
    1,
    1,
    keys.map((key) => ({ key: utf8(key), value: utf8('v') })),
  );
  await state.flush();
  state.apply(2, 1, [rangeTombstone(utf8('gone'), 5_000)]);
  await state.flush();
  await expect(states.deleteGarbage(() => Promise.reject(new Error('crash')))).rejects.toThrow();
  expect(state.hiddenRecords).toBe(3_000);

  const restarted = engine.crash();
  const again = new ReplicaStates(restarted);
  await again.open(1);
  await again.deleteGarbage();
  const space = { from: Uint8Array.of(0, 0, 0, 1), to: Uint8Array.of(0, 0, 0, 2) };
  const stored = collect(restarted.range(space)).map(({ key }) => utf8Text(key.subarray(4)));
  expect(stored).toEqual(['before', 'later']);
});

test('[E14] a view keeps its records although a later range tombstone is flushed', async () => {
  const states = new ReplicaStates(new MemoryEngine(), OPTIONS);
  const state = await states.open(1);
  const keys = PREFIXES.flatMap((prefix) => Array.from({ length: 50 }, (_, i) => `${prefix}${i}`));
  const writes = keys.map((key) => ({ key: utf8(key), value: utf8('kept') }));
  state.apply(1, 1, writes);
  await state.flush();
  const read = consumer(state.view(), new Map(keys.map((key) => [key, 'kept'])), 9);
  state.apply(2, 1, [rangeTombstone(utf8('t-h'), 50)]);
  await state.flush();
  await states.deleteGarbage();
  expect(read(Number.POSITIVE_INFINITY)).toBe(true);
  await states.deleteGarbage();
  expect(state.hiddenRecords).toBe(0);
});
