import { afterEach, expect, test, vi } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import {
  type AttributeValue,
  decodeWithVector,
  encodeStoredItem,
  PathReader,
  pack,
  runWrite,
  type StoredItem,
} from '../../../src/state/item/index.ts';
import { makePathTree } from '../../../src/state/item/path.ts';

afterEach(() => void vi.restoreAllMocks());

const NAMES = Array.from({ length: 1_000 }, (_, i) => `${i}${['', '"', 'é'][i % 3]}`);
const VALUES: readonly AttributeValue[] = [
  { type: 'L', value: [] },
  { type: 'BOOL', value: false },
  { type: 'L', value: [{ type: 'N', value: '1' }] },
  { type: 'SS', value: ['a'] },
];
const ITEM = new Map(NAMES.map((name, i) => [name, VALUES[i % 4] as AttributeValue]));

function removeAll(item: StoredItem) {
  const update = NAMES.map((name) => ({ kind: 'remove', path: [name] }) as const);
  const plain = { condition: undefined, returnItemOnConditionFailure: false, key: new Map() };
  const { effect } = runWrite(
    { ...plain, kind: 'update', update, returnValues: 'NONE' },
    item,
    NEWEST_LEVEL,
  );
  return effect?.kind === 'put' && Buffer.from(effect.item.json).toString();
}

test.each<[string, (item: StoredItem) => unknown, unknown]>([
  ['an update', removeAll, '{}'],
  ['a filter', (item) => PathReader.ofNames(NAMES).read(item), ITEM],
  ['a vector index', decodeWithVector, ITEM],
])('[S7] %s copies the layout of a wide item once, not for each value', (_, use, expected) => {
  const item = pack(encodeStoredItem(ITEM)) ?? expect.unreachable();
  const copies = vi.spyOn(Uint8Array.prototype, 'set');
  const result = use(item);
  expect(copies.mock.calls.filter(([source]) => source === item.layout.bytes).length).toBe(1);
  expect(result).toEqual(expected);
});

test('[S7] reading many paths converts only the names of the item', () => {
  const item = pack(encodeStoredItem(ITEM)) ?? expect.unreachable();
  const conversions = vi.spyOn(TextDecoder.prototype, 'decode');
  const ofAscii = vi.spyOn(String, 'fromCharCode');
  PathReader.ofNames(NAMES.map((_, i) => `absent${i}`)).read(item);
  const count = conversions.mock.calls.length + ofAscii.mock.calls.length;
  ofAscii.mockRestore();
  expect(count).toBe(ITEM.size);
});

test('[S7] a tree of paths allocates no map for each leaf', () => {
  const { branches } = makePathTree(NAMES.map((name) => [[name], true]));
  expect(new Set(Array.from(branches.values(), (leaf) => leaf.branches)).size).toBe(1);
});
