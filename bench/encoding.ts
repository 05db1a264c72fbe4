/** Sizes are bytes for one item, and times are microseconds of processor time, as the best of five rounds. */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { NEWEST_LEVEL } from '../src/base/levels/index.ts';
import {
  CompactItem,
  decodeStoredItem,
  encodeStoredItem,
  PathReader,
  pack,
  parseAttributeMap,
  runWrite,
  type StoredItem,
} from '../src/state/item/index.ts';
import type { Scenario } from './harness/scenario.ts';
import { itemOf, SHAPE_NAMES, type Shape } from './shapes.ts';

const DEFAULTS = { items: 2_000 };

const UPDATE = {
  kind: 'update',
  key: new Map(),
  condition: undefined,
  returnItemOnConditionFailure: false,
  returnValues: 'NONE',
  update: [
    {
      kind: 'set',
      path: ['status'],
      value: { kind: 'value', value: { type: 'S', value: 'LOST' } },
    },
    { kind: 'add', path: ['total'], value: { type: 'N', value: '1' } },
  ],
} as const;

function timeOf<T>(all: readonly T[], work: (one: T) => unknown): number {
  const round = () => {
    const start = process.cpuUsage();
    for (let pass = 0; pass < 3; pass++) for (const one of all) work(one);
    const { user, system } = process.cpuUsage(start);
    return (user + system) / (3 * all.length);
  };
  return Number(Math.min(...Array.from({ length: 5 }, round)).toFixed(1));
}

function meanOf<T>(all: readonly T[], bytesOf: (one: T) => number): number {
  return Math.round(all.reduce((sum, one) => sum + bytesOf(one), 0) / all.length);
}

function measure(shape: Shape, items: number) {
  const stored = Array.from({ length: items }, (_, number): StoredItem => {
    const parsed = parseAttributeMap(itemOf(shape, number));
    if (!parsed.ok) throw new Error(parsed.problem.message);
    return encodeStoredItem(parsed.value);
  });
  const packed = stored.map((item) => pack(item) as CompactItem);
  // Items with the names of the first one share its layout, as they do in a group.
  const { layout: first } = packed[0] as CompactItem;
  const fresh = ({ size, jsonLength, layout, values }: CompactItem) =>
    new CompactItem(size, jsonLength, layout.checksum === first.checksum ? first : layout, values);
  const deflated = packed.map(({ values }) => deflateRawSync(values, { level: 1 }));
  const total = PathReader.ofNames(['total']);
  return {
    'size in DynamoDB': meanOf(stored, ({ size }) => size),
    'size of the JSON': meanOf(stored, ({ json }) => json.length),
    'size of the layout': meanOf(packed, ({ layout }) => layout.bytes.length),
    'size of the values': meanOf(packed, ({ values }) => values.length),
    'size of the values, deflated': meanOf(deflated, ({ length }) => length),
    'JSON to compact': timeOf(stored, pack),
    'compact to JSON': timeOf(packed, (item) => fresh(item).json),
    inflate: timeOf(deflated, (bytes) => inflateRawSync(bytes)),
    'one number, JSON': timeOf(stored, ({ json }) => decodeStoredItem(json).get('total')),
    'one number, compact': timeOf(packed, (item) => total.read(fresh(item))),
    'update, JSON': timeOf(stored, (item) => runWrite(UPDATE, item, NEWEST_LEVEL)),
    'update, compact': timeOf(packed, (item) => runWrite(UPDATE, fresh(item), NEWEST_LEVEL)),
  };
}

export const encoding: Scenario<typeof DEFAULTS> = {
  about:
    'The sizes of both [forms of an item](../docs/internals/items.md), and the time to convert, read and update them.',
  defaults: DEFAULTS,
  tiny: ['--items 50'],
  async play({ options }) {
    const rows: Record<string, Record<string, number>> = {};
    for (const shape of SHAPE_NAMES)
      for (const [row, figure] of Object.entries(measure(shape, options.items)))
        rows[row] = { ...rows[row], [shape]: figure };
    console.table(rows);
  },
};
