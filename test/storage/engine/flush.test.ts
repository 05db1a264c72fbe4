import { describe, expect, it } from 'vitest';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { committedMarker } from '../../../src/storage/engine/flush.ts';
import {
  CacheModel,
  MemoryEngine,
  type Reader,
  type ReplicaState,
  type ReplicaStateOptions,
  ReplicaStates,
  type Write,
} from '../../../src/storage/engine/index.ts';
import { snapshotOf, sourceOf } from '../../support/snapshots.ts';
import { collect } from './contract.ts';

const SMALL: ReplicaStateOptions = { flushPartBytes: 100 };

const put = (key: string, value: string): Write => ({ key: utf8(key), value: utf8(value) });

function texts(reader: Reader): string[] {
  return collect(reader.range({ from: utf8(''), to: utf8('~') })).map(
    ({ key, value }) => `${utf8Text(key)}=${utf8Text(value)}`,
  );
}

async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

/** An engine whose commits wait for `step`, which returns whether there was one. */
function heldEngine() {
  const steps: (() => void)[] = [];
  const engine = new MemoryEngine({ schedule: (_stage, step) => steps.push(step) });
  const step = async () => {
    await settle();
    const next = steps.shift();
    next?.();
    await settle();
    return next !== undefined;
  };
  const settled = async <T>(promise: Promise<T>): Promise<T> => {
    let isOver = false;
    const end = () => {
      isOver = true;
    };
    promise.then(end, end);
    while (!isOver && (await step()));
    return promise;
  };
  return { engine, step, settled };
}

/** Refuses one commit, when the marker of replica 1 exists and a part of the committed writes was applied. */
function failAfterMarker(engine: MemoryEngine): void {
  let commits = 0;
  engine.fault = () => (committedMarker(engine, 1) && ++commits === 2 ? 'full' : undefined);
}

/** Twenty keys at index 1. At index 2, all of them are changed and one is deleted. One value takes several pieces. */
const BEFORE = Array.from({ length: 20 }, (_, i) => put(`key ${i + 10}`, 'before'));
const AFTER = BEFORE.map(({ key }, i) => ({
  key,
  value: utf8(i === 12 ? `${'x'.repeat(20_000)}=after` : 'after'),
}));
const DELETED = { key: utf8('key 15'), value: undefined };

async function changed(
  engine: MemoryEngine,
  settled: <T>(promise: Promise<T>) => Promise<T>,
): Promise<ReplicaState> {
  const state = await settled(new ReplicaStates(engine, SMALL).open(1));
  state.apply(1, 1, BEFORE);
  await settled(state.flush());
  state.apply(2, 1, [...AFTER, DELETED]);
  return state;
}

function isWhole(reader: Reader, value: 'before' | 'after'): boolean {
  const found = texts(reader);
  const count = value === 'before' ? 20 : 19;
  return found.length === count && found.every((text) => text.endsWith(`=${value}`));
}

describe('a flush that takes its time', () => {
  it('[E1] is all or nothing, wherever the node dies, and again while it is finished', async () => {
    const outcomes = new Set<string>();
    for (let dies = 1; ; dies++) {
      const { engine, step, settled } = heldEngine();
      const state = await changed(engine, settled);
      let flushed = false;
      void state.flush({ pace: settle }).then(() => {
        flushed = true;
      });
      for (let i = 0; i < dies; i++) {
        await step();
        expect(isWhole(state, 'after')).toBe(true);
      }
      // The first start after the crash is interrupted as well, at any point.
      let next = engine.crash(dies % 2);
      void new ReplicaStates(next, SMALL).open(1).then((opened) => opened.flush({ pace: settle }));
      for (let i = 0; i < dies % 7; i++) await step();
      next = next.crash();
      const found = await settled(new ReplicaStates(next, SMALL).open(1));
      const is = found.appliedIndex === 2 ? 'after' : 'before';
      outcomes.add(is);
      expect(isWhole(found, is), `after ${dies} steps`).toBe(true);
      if (flushed) {
        expect(is).toBe('after');
        break;
      }
    }
    expect([...outcomes].sort()).toEqual(['after', 'before']);
  });

  it('[F7] is in force after a start on a full disk, and is completed when there is room', async () => {
    let resumed = 0;
    for (let dies = 1; ; dies++) {
      const { engine, step, settled } = heldEngine();
      const state = await changed(engine, settled);
      let flushed = false;
      void state.flush({ pace: settle }).then(() => {
        flushed = true;
      });
      for (let i = 0; i < dies; i++) await step();
      if (flushed) break;
      const next = engine.crash();
      next.fault = () => 'full';
      const found = await settled(new ReplicaStates(next, SMALL).open(1));
      expect(isWhole(found, found.appliedIndex === 2 ? 'after' : 'before')).toBe(true);
      if (!found.needsFlush) continue;
      resumed++;
      await expect(settled(found.flush({ pace: settle }))).rejects.toMatchObject({ code: 'full' });
      expect(found.isDiskFull).toBe(true);
      found.apply(3, 1, [put('new', '=after')]);
      next.fault = undefined;
      // The first flush completes what was interrupted, and the second one has what came since.
      await settled(found.flush({ pace: settle }));
      await settled(found.flush({ pace: settle }));
      const last = await settled(new ReplicaStates(next.crash(), SMALL).open(1));
      expect(last.appliedIndex).toBe(3);
      expect(texts(last)).toHaveLength(20);
      expect(last.isDiskFull).toBe(false);
    }
    expect(resumed).toBeGreaterThan(2);
  });

  it('[E1] goes on after a full disk, and a state that is flushed at once leaves nothing of it', async () => {
    for (let fails = 1; fails < 60; fails++) {
      const { engine, settled } = heldEngine();
      const state = await changed(engine, settled);
      let commits = 0;
      engine.fault = () => (++commits === fails ? 'full' : undefined);
      const first = await settled(
        state.flush({ pace: settle }).then(
          () => 'done',
          () => 'full',
        ),
      );
      if (first === 'done') break;
      expect(isWhole(state, 'after')).toBe(true);
      await settled(fails % 2 === 0 ? state.flush({ pace: settle }) : state.flush());
      const plain = new MemoryEngine();
      const once = await new ReplicaStates(plain, SMALL).open(1);
      once.apply(1, 1, BEFORE);
      await once.flush();
      once.apply(2, 1, [...AFTER, DELETED]);
      await once.flush();
      expect(engine.bytes, `fails at commit ${fails}`).toBe(plain.bytes);
      const found = await settled(new ReplicaStates(engine.crash(), SMALL).open(1));
      expect(isWhole(found, 'after')).toBe(true);
    }
  });

  it('[E3] what a broken flush has committed does not come back over a snapshot or a removal', async () => {
    const source = await new ReplicaStates(new MemoryEngine()).open(9);
    for (let index = 1; index <= 5; index++) source.apply(index, 2, [put('new', `${index}`)]);
    const snapshot = snapshotOf(source);
    for (const then of ['install', 'remove'] as const) {
      const { engine, settled } = heldEngine();
      const states = new ReplicaStates(engine, SMALL);
      const state = await settled(states.open(1));
      state.apply(1, 1, BEFORE);
      failAfterMarker(engine);
      await settled(state.flush({ pace: settle }).catch(() => {}));
      expect(state.isDiskFull).toBe(true);
      if (then === 'install') await settled(state.installSnapshot(sourceOf(snapshot)));
      else await settled(state.remove());
      const found = await settled(new ReplicaStates(engine.crash(), SMALL).open(1));
      expect(texts(found)).toEqual(then === 'install' ? ['new=5'] : []);
      expect(found.appliedIndex).toBe(then === 'install' ? 5 : 0);
    }
  });

  it('[E12] the pieces of a committed flush are fetched before its replica is opened', async () => {
    const { engine, settled } = heldEngine();
    const state = await settled(new ReplicaStates(engine, SMALL).open(1));
    state.apply(1, 1, BEFORE);
    failAfterMarker(engine);
    await settled(state.flush({ pace: settle }).catch(() => {}));
    const crashed = engine.crash();
    const reads: (() => void)[] = [];
    let blocked = 0;
    const onBlocked = () => blocked++;
    crashed.cache = new CacheModel({ records: 100, read: (done) => reads.push(done), onBlocked });
    const states = new ReplicaStates(crashed, SMALL);
    expect(reads.length).toBeGreaterThan(1);
    for (const done of reads) done();
    blocked = 0;
    expect((await settled(states.open(1))).appliedIndex).toBe(1);
    expect(blocked).toBe(0);
  });

  // World 1 with large items: a quiet table waited for 4.8 s behind one transaction, while the flush paused most of the time.
  it('[Q1] a flush does not pause while its own memtable keeps writes waiting', async () => {
    const { engine, settled } = heldEngine();
    const state = await settled(new ReplicaStates(engine, { memtableBytes: 1_000 }).open(1));
    state.apply(1, 1, [put('a', 'x'.repeat(4_000))]);
    const flushed = state.flush({ pace: settle });
    await settle();
    expect(state.isFull).toBe(true);
    expect(state.pressure).toBe(1);
    await settled(flushed);
    expect(state.pressure).toBeLessThan(1);
  });

  it('[S4] one replica after the other is flushed for room, unless there is nearly none', async () => {
    const { engine, settled } = heldEngine();
    const states = new ReplicaStates(engine, { ...SMALL, memtablesBytesMax: 26_000 });
    const a = await settled(states.open(1));
    const b = await settled(states.open(2));
    const big = 'x'.repeat(3000);
    a.apply(1, 1, [put('a', big), put('b', big)]);
    b.apply(1, 1, [put('a', big)]);
    expect([a.needsFlush, b.needsFlush]).toEqual([false, false]);
    expect(a.pressure).toBeLessThan(0.01);
    a.apply(2, 1, [put('c', big)]);
    expect([a.needsFlush, b.needsFlush]).toEqual([true, false]);
    const flushed = a.flush({ pace: settle });
    await settle();
    expect(b.needsFlush).toBe(false);
    b.apply(2, 1, [put('b', big), put('c', big)]);
    expect(b.pressure).toBe(1);
    expect(b.needsFlush).toBe(true);
    await settled(flushed);
    expect(b.needsFlush).toBe(false);
  });
});

it('[S4] memtables that a view retains after their flush take from the extra memory until it closes', async () => {
  const limits = { memtablesBytesMax: 10_000, memtablesExtraBytes: 30_000 };
  const states = new ReplicaStates(new MemoryEngine(), limits);
  states.budget.speed.isSlow = true;
  const state = await states.open(1);
  const writes = Array.from({ length: 10 }, (_, i) => put(`${i}`, 'x'.repeat(1_000)));
  state.apply(1, 1, writes);
  const retained = state.memtableBytes;
  const views = [state.view(), state.view()];
  await state.flush();
  state.apply(2, 1, writes);
  expect(states.budget.extension).toBeCloseTo(4 - retained / 10_000);
  for (const view of views) view.close();
  expect(states.budget.extension).toBe(4);
});
