import { expect, test } from 'vitest';
import { InvariantError } from '../../../src/base/invariant/index.ts';
import {
  type CompactItem,
  type Condition,
  encodeStoredItem,
  type PageOperation,
  pack,
  storageKey,
} from '../../../src/state/item/index.ts';
import { itemKey } from '../../../src/state/store/keys.ts';
import { PageReader } from '../../../src/state/store/queries/page-reader.ts';
import { encodeCompactValue, encodeJsonValue } from '../../../src/state/store/stored-value.ts';
import { MemoryEngine, type Reader, ReplicaStates } from '../../../src/storage/engine/index.ts';
import { keyOf, wholeTable } from '../../support/world.ts';
import { item } from '../item/build.ts';

const packed = (name: string) =>
  pack(
    encodeStoredItem(item({ n: { N: '1' }, m: { M: { [name]: { S: 'text' } } } })),
  ) as CompactItem;
const ITEM = packed('a');
const lacks = (name: string): Condition => ({ kind: 'attribute_not_exists', path: [name] });
const READS: Partial<PageOperation>[] = [
  {},
  { filter: lacks('n') },
  { projection: [['n']] },
  { countOnly: true },
];

/** The values are in the engine, which takes them for intact. */
async function stateOf(values: readonly Uint8Array[]): Promise<Reader> {
  const state = await new ReplicaStates(new MemoryEngine()).open(1);
  state.apply(
    1,
    1,
    values.map((value, i) => ({ key: itemKey(storageKey(1, keyOf(`${i}`))), value })),
  );
  await state.flush();
  return state;
}

function slicesOf(state: Reader, more: Partial<PageOperation>, { layout } = ITEM): number {
  const reader = new PageReader(wholeTable({ id: 1 } as never, more));
  let slices = 1;
  while (
    reader.step(state, {
      get: (id) => (id === 0 ? layout : undefined),
      namesOf: () => undefined,
    }) === 'more'
  )
    slices++;
  return slices;
}

test.each([
  ['JSON', encodeJsonValue(ITEM, 1), -1],
  ['its own layout', encodeCompactValue(ITEM, 1), 17],
  ['a shared layout and a timestamp', encodeCompactValue(ITEM, 1, 77, 0), 25],
])(
  '[E4] a page finds a damaged or truncated item with %s, even if it would not return it',
  async (_, value, jsonLengthAt) => {
    expect(slicesOf(await stateOf([value]), {})).toBe(1);
    for (let at = 0; at < value.length; at++) {
      for (const damaged of [value.with(at, (value[at] as number) ^ 0x10), value.slice(0, at)]) {
        const state = await stateOf([value, damaged, value]);
        // The item's checksum does not cover the length of the JSON, which is compared when that is written.
        const reads = at === jsonLengthAt ? [{}] : READS;
        for (const read of reads) expect(() => slicesOf(state, read)).toThrow(InvariantError);
      }
    }
  },
);

test('[E4] a page finds an item whose id leads to other names, among items that have these', async () => {
  const state = await stateOf(
    [ITEM, ITEM, packed('b'), ITEM].map((one) => encodeCompactValue(one, 1, 0, 0)),
  );
  for (const read of READS) expect(() => slicesOf(state, read)).toThrow(/checksum/);
});

test('[E7] a slice is bounded by stored bytes, and by JSON only where that is written or decoded', async () => {
  const long = packed('a'.repeat(3_000));
  const state = await stateOf(Array.from({ length: 300 }, () => encodeCompactValue(long, 1, 0, 0)));
  expect(READS.map((read) => slicesOf(state, read, long))).toEqual([7, 1, 1, 1]);
  expect(slicesOf(state, { filter: lacks('m') }, long)).toBe(7);
});

test('[E4] equal damage in two items is found wherever they are in a long slice', async () => {
  const value = encodeCompactValue(packed('a'.repeat(900)), 1);
  const damaged = value.with(-1, 0x21);
  const values = Array.from({ length: 50 }, () => value);
  for (let at = 1; at < values.length; at++) {
    const state = await stateOf(values.with(at - 1, damaged).with(at, damaged));
    expect(() => slicesOf(state, { countOnly: true })).toThrow(/checksum/);
  }
  expect(slicesOf(await stateOf(values), {})).toBe(1);
});
