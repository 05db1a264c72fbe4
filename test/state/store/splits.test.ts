import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compareBytes } from '../../../src/base/bytes/index.ts';
import { hashToHex, sortKeyIn, storagePlace } from '../../../src/state/item/index.ts';
import { addToContents, itemHash, noContents } from '../../../src/state/store/contents.ts';
import type { DataCommand, Shard } from '../../../src/state/store/index.ts';
import { splitExcessOf, splitPointOf } from '../../../src/state/store/index.ts';
import { contentOf, counted, install, putting, TestReplica, WHOLE, write } from './machine.ts';

const MIDDLE = '8000000000000000';
const LOWER = { ...WHOLE, hashEnd: MIDDLE };
const UPPER = { ...WHOLE, hashStart: MIDDLE };
const SPLIT = { kind: 'split-shard', shard: 1, epoch: 1, at: MIDDLE, into: [2, 3] } as const;
const STEP = { ...SPLIT, keys: 7, config: 2 } as const;
const MERGE = {
  kind: 'merge-shards',
  from: [
    { shard: 2, epoch: 2 },
    { shard: 3, epoch: 2 },
  ],
  into: 4,
  config: 3,
} as const;

const isLower = (key: string) => hashToHex(storagePlace(write(1, 1, key).key).hash) < MIDDLE;

/** What is in a shard, however it came to be. */
function contents(shard: Readonly<Shard> | undefined) {
  const { items, bytes, digestHigh, digestLow } = shard ?? {};
  return { items, bytes, digestHigh, digestLow };
}

/** The same, counted from the items below the middle or from the others. */
function counting({ state }: TestReplica, below: boolean) {
  const counted = noContents();
  const cursor = state.range({ from: Uint8Array.of(1), to: Uint8Array.of(2) });
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    const key = pair.key.subarray(1);
    const { hash } = storagePlace(key);
    if (hashToHex(hash) < MIDDLE !== below) continue;
    addToContents(counted, itemHash(hash, sortKeyIn(key)), pair.value);
  }
  cursor.close();
  return counted;
}

function splitWhole(replica: TestReplica): number {
  let steps = 0;
  while (replica.machine.shard(1)) {
    expect(replica.apply(2, STEP).kind).toBe('done');
    if (++steps > 1_000) throw new Error('it does not end');
  }
  return steps;
}

const step = fc.record({ key: fc.nat(60), v: fc.option(fc.string({ maxLength: 20 })) });

describe('a shard that is split', () => {
  test('[S3] [S5] is served meanwhile, and its halves are what they would be if it had begun with them', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 200 }),
        fc.nat(200),
        fc.boolean(),
        async (writes, at, restarts) => {
          let whole = await TestReplica.open();
          whole.apply(0, install());
          const halves = await TestReplica.open();
          halves.apply(0, install(2, LOWER));
          halves.apply(0, install(3, UPPER));
          let sequence = 0;
          for (const { key, v } of writes) {
            const name = `k${key}`;
            const half = isLower(name) ? 2 : 3;
            const command =
              v === null ? write(7, ++sequence, name) : putting(7, ++sequence, name, v);
            const split = whole.machine.shard(1) === undefined;
            const asked = split ? { ...command, shard: half, epoch: 2 } : command;
            expect(whole.apply(1, asked)).toEqual(halves.apply(1, { ...command, shard: half }));
            if (sequence > at && !split) whole.apply(1, STEP);
            if (restarts && sequence % 50 === 0) whole = await whole.restart();
          }
          if (whole.machine.shard(1)) splitWhole(whole);
          for (const id of [2, 3]) {
            const half = whole.machine.shard(id) as Shard;
            expect(half).toMatchObject({ epoch: 2, state: 'serving' });
            expect(contents(half)).toEqual(counting(whole, id === 2));
            expect(half.items).toBe(halves.machine.shard(id)?.items);
          }
        },
      ),
      { numRuns: 60 },
    );
  });

  test('[S3] has digests that a later merge brings together again', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, install());
    for (let i = 1; i <= 100; i++) replica.apply(1, putting(7, i, `k${i}`, `v${i}`));
    const before = replica.machine.shard(1) as Shard;
    const all = contents(before);
    const { sequence } = before;
    // Half of the items in steps of seven.
    expect(splitWhole(replica)).toBeGreaterThan(5);
    const [lower, upper] = [2, 3].map((id) => replica.machine.shard(id) as Shard);
    expect(lower).toMatchObject({ ...LOWER, sequence, lower: undefined });
    expect(upper).toMatchObject({ ...UPPER, sequence });
    expect(lower?.items).toBeGreaterThan(30);
    replica.apply(2, { ...putting(7, 101, 'k1', 'other'), shard: isLower('k1') ? 2 : 3, epoch: 2 });
    replica.apply(2, { ...putting(7, 102, 'k1', 'v1'), shard: isLower('k1') ? 2 : 3, epoch: 2 });
    expect(replica.apply(3, MERGE).kind).toBe('done');
    const merged = replica.machine.shard(4) as Shard;
    expect(merged).toMatchObject({ ...WHOLE, epoch: 3, state: 'serving', sequence: sequence + 3 });
    expect(merged.items).toBe(all.items);
    expect(merged.bytes).toBe(all.bytes);
    expect(replica.machine.shard(2)).toBeUndefined();
    const again = await replica.restart();
    expect([...again.machine.shards()]).toEqual([merged]);
  });

  test('[S2] answers under its old name no more, and those of its halves from then on', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, install());
    replica.apply(1, putting(7, 1, 'a', 'x'));
    splitWhole(replica);
    const half = { shard: isLower('a') ? 2 : 3, epoch: 2 };
    const other = { shard: isLower('a') ? 3 : 2, epoch: 2 };
    expect(counted(replica.apply(2, write(7, 2, 'a')))).toBe('wrong-shard');
    expect(counted(replica.apply(2, write(7, 2, 'a', other)))).toBe('wrong-shard');
    expect(counted(replica.apply(2, write(7, 2, 'b', { shard: half.shard, epoch: 1 })))).toBe(
      'wrong-shard',
    );
    expect(counted(replica.apply(2, write(7, 2, 'a', half)))).toBe(1);
  });

  test('[S1] knows what was answered before the split and before the merge', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, install());
    const first = { lowestUnanswered: 1, retry: new Uint8Array(16).fill(3) };
    expect(counted(replica.apply(1, write(7, 1, 'a', first)))).toBe(1);
    splitWhole(replica);
    const half = { shard: isLower('a') ? 2 : 3, epoch: 2 };
    expect(counted(replica.apply(2, write(7, 1, 'a', { ...first, ...half })))).toBe(1);
    expect(counted(replica.apply(2, write(8, 1, 'a', { ...first, ...half })))).toBe(1);
    replica.apply(3, MERGE);
    const merged = { shard: 4, epoch: 3 };
    expect(counted(replica.apply(3, write(9, 1, 'a', { ...first, ...merged })))).toBe(1);
    expect(counted(replica.apply(3, write(9, 2, 'a', merged)))).toBe(2);
  });

  test('[C2] [C4] is split once, not while it moves, and not by an older map', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, install(1, { config: 5 }));
    expect(replica.apply(1, STEP).kind).toBe('wrong-shard');
    const now = { ...STEP, config: 5 } as const;
    expect(replica.apply(1, { ...now, epoch: 2 }).kind).toBe('wrong-shard');
    expect(replica.apply(1, { ...now, at: WHOLE.hashStart }).kind).toBe('wrong-shard');
    replica.apply(1, { kind: 'list-changes', shard: 1, epoch: 1 });
    expect(replica.apply(1, now).kind).toBe('wrong-shard');
    const other = await TestReplica.open();
    other.apply(0, install());
    splitWhole(other);
    const before = other.machine.digest();
    expect(other.apply(2, STEP).kind).toBe('wrong-shard');
    expect(other.apply(2, { ...MERGE, config: 1 }).kind).toBe('wrong-shard');
    const [a, b] = MERGE.from;
    expect(other.apply(2, { ...MERGE, from: [b, a] }).kind).toBe('wrong-shard');
    other.apply(2, { kind: 'list-changes', shard: 3, epoch: 2 });
    expect(other.apply(2, MERGE).kind).toBe('wrong-shard');
    expect([...other.machine.shards()].map(({ id }) => id)).toEqual([2, 3]);
    expect(other.machine.digest().index).toBe(before.index + 5);
  });
});

describe('the middle of a shard', () => {
  const middleOf = ({ machine, state }: TestReplica) => {
    const finder = splitPointOf(1);
    for (let i = 0; i < 100; i++) {
      const found = machine.query(finder, state);
      if (found !== 'more') return found;
    }
    throw new Error('it does not end');
  };

  test('is not searched item by item if the shard has one partition key', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, install());
    replica.apply(1, putting(7, 1, 'only', 'x'.repeat(50_000)));
    const { bytes } = replica.state.work;
    expect(middleOf(replica)).toBeUndefined();
    expect(replica.state.work.bytes - bytes).toBe(0);
  });

  test('is where half of its bytes are on either side, as far as partitions allow', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(400), { maxLength: 60 }), async (sizes) => {
        const replica = await TestReplica.open();
        replica.apply(0, install());
        sizes.forEach((size, i) => {
          replica.apply(1, putting(7, i + 1, `k${i}`, 'x'.repeat(size)));
        });
        const at = middleOf(replica);
        expect(at === undefined).toBe(sizes.length < 2);
        if (at === undefined) return;
        const { bytes: all } = replica.machine.shard(1) as Shard;
        while (replica.machine.shard(1)) replica.apply(2, { ...STEP, at });
        const [lower, upper] = [2, 3].map((id) => replica.machine.shard(id) as Shard);
        for (const half of [lower, upper]) expect(half?.items).toBeGreaterThan(0);
        const largest = Math.max(...sizes) + 20;
        expect(Math.abs((lower?.bytes ?? 0) - all / 2)).toBeLessThanOrEqual(largest);
      }),
      { numRuns: 40 },
    );
  });
});

describe('a shard that goes', () => {
  test('[C2] is emptied step by step, each going on where the last one ended, its listed changes too', async () => {
    let replica = await TestReplica.open();
    replica.apply(0, install());
    for (let i = 1; i <= 50; i++) replica.apply(1, putting(7, i, `k${i}`, 'x'));
    replica.apply(1, { kind: 'list-changes', shard: 1, epoch: 1 });
    for (let i = 51; i <= 80; i++) replica.apply(1, putting(7, i, `k${i}`, 'x'));
    const purge = { kind: 'purge-shard', shard: 1, epoch: 1, config: 1, keys: 9 } as const;
    let last = new Uint8Array(0);
    for (let steps = 0; replica.machine.shard(1); steps++) {
      replica.apply(2, purge);
      if (steps === 3) replica = await replica.restart();
      const from = replica.machine.shard(1)?.cursor.items.from;
      if (!from) continue;
      expect(compareBytes(from, last)).toBeGreaterThan(0);
      last = from.slice();
    }
    await replica.flush();
    const left = contentOf(replica).filter(([key]) => /^0[127]/.test(key));
    expect(left).toEqual([]);
  });
});

describe("a shard that is divided by its leader's count", () => {
  const BEGIN = { ...SPLIT, kind: 'divide-shard', config: 2, excess: undefined } as const;
  const moment = fc.oneof(step, fc.constantFrom('slice', 'slice', 'restart', 'begin again'));

  test('[S3] [S5] has exact halves, whatever is written before, during and after the count', async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 80, size: 'max' }),
        fc.array(moment, { maxLength: 60, size: 'max' }),
        fc.array(step),
        async (before, during, after) => {
          let leader = await TestReplica.open({ sliceItems: 3 });
          const follower = await TestReplica.open();
          const apply = (command: DataCommand) => {
            follower.apply(2, command);
            return leader.apply(2, command).kind;
          };
          let sequence = 0;
          const change = ({ key, v }: { key: number; v: string | null }) => {
            const command = putting(7, ++sequence, `k${key}`, v ?? '');
            const operation = {
              kind: 'delete',
              returnValues: 'NONE',
              condition: undefined,
              returnItemOnConditionFailure: false,
            } as const;
            apply(v === null ? { ...command, operation } : command);
          };
          const slice = () => leader.machine.query(splitExcessOf(SPLIT), leader.state);
          apply({ kind: 'raise-level', level: 4 });
          apply(install());
          before.forEach(change);
          expect(slice()).toBeUndefined();
          expect(apply(BEGIN)).toBe('done');
          for (const one of during) {
            if (one === 'slice') slice();
            else if (one === 'restart') leader = await leader.restart();
            else if (typeof one === 'string') expect(apply(BEGIN)).toBe('done');
            else change(one);
          }
          let excess = slice();
          while (excess === 'more') excess = slice();
          after.forEach(change);
          // A leader of a lower level has counted in vain.
          expect(apply(STEP)).toBe('wrong-shard');
          expect(leader.machine.digest()).toEqual(follower.machine.digest());
          expect(apply({ ...BEGIN, excess })).toBe('done');
          for (const replica of [leader, follower]) {
            expect(contents(replica.machine.shard(2))).toEqual(counting(replica, true));
            expect(contents(replica.machine.shard(3))).toEqual(counting(replica, false));
          }
        },
      ),
      { numRuns: 60 },
    );
  });

  test('[E9] reads no item while an entry is applied, and refuses a count that cannot be right', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, { kind: 'raise-level', level: 4 });
    replica.apply(0, install());
    for (let i = 1; i <= 200; i++) replica.apply(1, putting(7, i, `k${i}`, 'v'));
    const workOf = (command: DataCommand, kind: string) => {
      const before = replica.state.work.units;
      expect(replica.apply(2, command).kind).toBe(kind);
      return replica.state.work.units - before;
    };
    const wrong = { ...noContents(), items: 201, indexSizes: undefined };
    expect(workOf({ ...BEGIN, excess: wrong }, 'wrong-shard')).toBeLessThan(5);
    expect(workOf(BEGIN, 'done')).toBeLessThan(5);
    expect(workOf({ ...BEGIN, excess: wrong }, 'wrong-shard')).toBeLessThan(5);
    const excess = replica.machine.query(splitExcessOf(SPLIT), replica.state);
    if (excess === 'more') throw new Error('one slice');
    expect(workOf({ ...BEGIN, excess }, 'done')).toBeLessThan(5);
    expect(replica.machine.shard(1)).toBeUndefined();
  });
});
