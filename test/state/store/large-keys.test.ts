import { expect, test } from 'vitest';
import { hashAfter, hashToHex, isLongBound, storageKey } from '../../../src/state/item/index.ts';
import { type Shard, splitPointOf } from '../../../src/state/store/index.ts';
import { keyOf, putOf } from '../../support/world.ts';
import { install, TestReplica, write } from './machine.ts';

const ITEM_BYTES = 1_000;
const splitBytes = 32 * ITEM_BYTES;

/** Three partition keys in the order of their hashes. */
const [LOW, MIDDLE, HIGH] = ['a', 'b', 'c']
  .map((name) => ({ name, hash: hashToHex(keyOf(name).hash) }))
  .sort((a, b) => (a.hash < b.hash ? -1 : 1)) as [Key, Key, Key];

interface Key {
  readonly name: string;
  readonly hash: string;
}

/** Searches a shard with so many items of each key. `read` counts the items that this took, and `below` those that a split would cut off. */
async function search(counts: readonly [Key, number][], mayCutKeys: boolean, prefix = '') {
  const replica = await TestReplica.open();
  replica.apply(0, install());
  let sequence = 0;
  for (const [{ name }, count] of counts) {
    for (let i = 0; i < count; i++) {
      const key = storageKey(1, keyOf(name, prefix + `${i}`.padStart(3, '0')));
      const operation = putOf(name, 'x'.repeat(ITEM_BYTES - 4));
      replica.apply(1, write(7, ++sequence, name, { key, operation }));
    }
  }
  expect(replica.machine.shard(1)?.bytes).toBe(sequence * ITEM_BYTES);
  const before = replica.state.work.keys;
  const finder = splitPointOf(1, { splitBytes, mayCutKeys });
  let found = replica.machine.query(finder, replica.state);
  while (found === 'more') found = replica.machine.query(finder, replica.state);
  const read = replica.state.work.keys - before;
  if (typeof found !== 'string') return { found, read };
  const step = {
    kind: 'split-shard',
    shard: 1,
    epoch: 1,
    into: [2, 3],
    keys: 50,
    config: 2,
  } as const;
  while (replica.machine.shard(1))
    expect(replica.apply(2, { ...step, at: found }).kind).toBe('done');
  return { found, read, below: (replica.machine.shard(2) as Shard).items };
}

test('[I12] a key of an index is halved, and a huge one loses less than a shard without being read', async () => {
  const halved = await search([[LOW, 36]], true);
  expect([isLongBound(halved.found as string), halved.below]).toEqual([true, 18]);
  const huge = await search([[LOW, 300]], true);
  expect(huge.below).toBe(23);
  expect(huge.read).toBeLessThan(40);
});

test('[I12] a key that fits into a shard stays whole', async () => {
  const { found } = await search(
    [
      [LOW, 22],
      [MIDDLE, 12],
    ],
    true,
  );
  expect(found).toBe(MIDDLE.hash);
});

test.each([true, false])(
  'a large key is first cut off from those before it',
  async (mayCutKeys) => {
    const { found, read } = await search(
      [
        [LOW, 1],
        [MIDDLE, 300],
      ],
      mayCutKeys,
    );
    expect(found).toBe(MIDDLE.hash);
    expect(read).toBeLessThan(40);
  },
);

test.each([
  ['of a table', false, ''],
  ['with long sort keys', true, 'p'.repeat(300)],
])(
  'a large key %s is skipped, keeps a small rest, and loses a larger one for good',
  async (_, mayCutKeys, prefix) => {
    const kept = await search(
      [
        [LOW, 300],
        [HIGH, 1],
      ],
      mayCutKeys,
      prefix,
    );
    expect(kept.found).toEqual({
      hash: keyOf(LOW.name).hash,
      rest: { items: 1, bytes: ITEM_BYTES },
    });
    expect(kept.read).toBeLessThan(10);
    const cut = await search(
      [
        [LOW, 300],
        [HIGH, 3],
      ],
      mayCutKeys,
      prefix,
    );
    expect([cut.found, cut.below]).toEqual([hashAfter(LOW.hash), 300]);
    expect(cut.read).toBeLessThan(40);
  },
);
