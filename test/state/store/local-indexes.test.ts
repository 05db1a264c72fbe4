import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { compareBytes, toHex } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import {
  type AttributeValue,
  decodeStoredItem,
  encodeKeyValue,
  encodeStoredItem,
  type Item,
  indexEntryKey,
  makeItemKey,
  type SecondaryIndex,
  sizeOfItem,
  splitStorageKey,
  storageKey,
} from '../../../src/state/item/index.ts';
import { encodeShardPart, type WriteCommand } from '../../../src/state/store/index.ts';
import { storageKeyOf } from '../../../src/state/store/keys.ts';
import { partOf } from '../../../src/state/store/queries/read-part.ts';
import { itemsOf } from '../../../src/state/store/queries/shard-contents.ts';
import { decodeStoredValue } from '../../../src/state/store/stored-value.ts';
import { contentOf, expectPredicted, install, TestReplica, WHOLE, write } from './machine.ts';

const INDEXES: readonly SecondaryIndex[] = [
  { id: 2, name: 'by-a', partition: [], sort: [{ name: 'a', type: 'S' }], projected: undefined },
  {
    id: 3,
    name: 'by-n',
    partition: [],
    sort: [{ name: 'n', type: 'N' }],
    projected: ['pk', 'sk', 'n'],
  },
];
const RAISE = { kind: 'raise-level', level: NEWEST_LEVEL } as const;

function configure(shard: number, epoch = 1, config = 1) {
  const settings = { map: config, localIndexes: INDEXES, globalIndexes: [] };
  return { kind: 'configure-shard', shard, epoch, settings } as const;
}

async function indexed(level: number = RAISE.level): Promise<TestReplica> {
  const replica = await TestReplica.open();
  replica.apply(0, { ...RAISE, level });
  replica.apply(0, install());
  expect(replica.apply(0, configure(1)).kind).toBe('done');
  return replica;
}

const text = (value: string) => encodeKeyValue({ type: 'S', value });

function put(
  sequence: number,
  [pk, sk]: readonly [string, string],
  attributes: readonly (readonly [string, AttributeValue])[],
  more: Partial<WriteCommand> = {},
): WriteCommand {
  const item: Item = new Map<string, AttributeValue>([
    ['pk', { type: 'S', value: pk }],
    ['sk', { type: 'S', value: sk }],
    ...attributes,
  ]);
  return write(7, sequence, pk, {
    key: storageKey(1, makeItemKey(text(pk), text(sk))),
    operation: {
      kind: 'put',
      item: encodeStoredItem(item),
      returnValues: 'NONE',
      condition: undefined,
      returnItemOnConditionFailure: false,
    },
    ...more,
  });
}

/** The entries that the indexes must have, made from the items. */
function expected(replica: TestReplica): [string, string][] {
  const entries: [string, string][] = [];
  for (const [name, value] of contentOf(replica)) {
    const key = storageKeyOf(Buffer.from(name, 'hex'));
    if (!name.startsWith('0100000001')) continue;
    const item = decodeStoredItem(
      decodeStoredValue(
        Buffer.from(value, 'hex'),
        replica.machine.query(({ layouts }) => layouts, replica.state),
      ).json,
    );
    for (const { id, sort: keys } of INDEXES) {
      const sort = item.get(keys[0]?.name ?? '');
      if (!sort) continue;
      const entry = indexEntryKey(id, splitStorageKey(key), encodeKeyValue(sort));
      entries.push([`01${toHex(entry)}`, toHex(key)]);
    }
  }
  return entries.sort();
}

function entriesOf(replica: TestReplica): [string, string][] {
  return contentOf(replica).filter(([name]) => /^010000000[23]/.test(name));
}

async function expectIndexed(replica: TestReplica): Promise<void> {
  await replica.flush();
  expect(entriesOf(replica)).toEqual(expected(replica));
  for (const shard of replica.machine.shards()) {
    expect(shard.indexSizes).toEqual({ sizes: sizesIn(replica, shard.id), next: undefined });
  }
}

/** The sizes that the indexes of a shard must have, made from the items. */
function sizesIn({ machine, state }: TestReplica, shard: number) {
  const items = Array.from(machine.query(itemsOf(shard), state), ({ json }) =>
    decodeStoredItem(json),
  );
  return INDEXES.map(({ sort, projected }) => {
    const entries = items
      .filter((item) => item.has(sort[0]?.name ?? ''))
      .map((item) => new Map([...item].filter(([name]) => projected?.includes(name) ?? true)));
    return { items: entries.length, bytes: entries.reduce((sum, one) => sum + sizeOfItem(one), 0) };
  });
}

const DELETE = {
  kind: 'delete',
  condition: undefined,
  returnItemOnConditionFailure: false,
  returnValues: 'NONE',
} as const;

const change = fc.record({
  pk: fc.constantFrom('p', 'q', 'r', 's'),
  sk: fc.constantFrom('1', '2'),
  a: fc.option(fc.constantFrom('x', 'y', 'x\0', 'x\0\x01'), { nil: undefined }),
  n: fc.option(fc.integer({ min: -3, max: 3 }), { nil: undefined }),
  isDeleted: fc.boolean(),
});

describe('a shard with local indexes', () => {
  test('[I1] [I8] has exactly the entries of its items after every entry of the log', async () => {
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 40 }), async (changes) => {
        let replica = await indexed();
        for (const [i, { pk, sk, a, n, isDeleted }] of changes.entries()) {
          const attributes: [string, AttributeValue][] = [];
          if (a !== undefined) attributes.push(['a', { type: 'S', value: a }]);
          if (n !== undefined) attributes.push(['n', { type: 'N', value: String(n) }]);
          const command = put(i + 1, [pk, sk], attributes);
          const applied = isDeleted ? { ...command, operation: DELETE } : command;
          expect(replica.apply(1, applied).kind).toBe('done');
          if (i === 20) replica = await replica.restart();
        }
        await expectIndexed(replica);
      }),
      { numRuns: 60 },
    );
  });

  test('[I1] [I8] [K1] has them after a move, a split and a merge, and leaves nothing behind', async () => {
    const source = await indexed();
    for (let i = 1; i <= 60; i++) {
      const attributes: [string, AttributeValue][] = [['a', { type: 'S', value: `a${i % 7}` }]];
      if (i % 2 === 0) attributes.push(['n', { type: 'N', value: String(i) }]);
      source.apply(1, put(i, [`p${i % 20}`, `${i}`], attributes));
    }
    await expectIndexed(source);

    const target = await TestReplica.open();
    target.apply(0, RAISE);
    const moved = { shard: 1, epoch: 2 } as const;
    target.apply(0, { kind: 'receive-shard', ...moved, table: 1, config: 2, ...WHOLE });
    target.apply(0, configure(1, 2, 2));
    source.apply(2, { kind: 'list-changes', shard: 1, epoch: 1 });
    source.apply(2, put(61, ['p1', '61'], [['a', { type: 'S', value: 'late' }]]));
    for (
      let held = target.machine.shard(1);
      held?.state === 'receiving';
      held = target.machine.shard(1)
    ) {
      const made = source.machine.query(partOf(1, 1, held.cursor, 1_000), source.state);
      if (!made || made === 'begin-anew') throw new Error('no part');
      const part = encodeShardPart(made.part);
      const { cursor: from, parts: number } = held;
      expect(target.apply(2, { kind: 'receive-part', ...moved, number, from, part }).kind).toBe(
        'done',
      );
      if (made.caughtUp) source.apply(3, { kind: 'fence-shard', shard: 1, epoch: 1 });
    }
    await expectIndexed(target);
    expect(entriesOf(target)).toEqual(entriesOf(source));

    while (source.machine.shard(1)) {
      source.apply(4, { kind: 'purge-shard', shard: 1, epoch: 1, config: 3, keys: 7 });
    }
    await source.flush();
    expect(contentOf(source).filter(([name]) => name.startsWith('01'))).toEqual([]);

    const middle = '8000000000000000';
    while (target.machine.shard(1)) {
      const split = {
        kind: 'split-shard',
        ...moved,
        at: middle,
        into: [5, 6],
        keys: 9,
        config: 3,
      } as const;
      target.apply(5, split);
    }
    target.apply(
      6,
      put(62, ['p1', '61'], [['a', { type: 'S', value: 'later' }]], { shard: 5, epoch: 3 }),
    );
    target.apply(
      6,
      put(63, ['p1', '61'], [['a', { type: 'S', value: 'later' }]], { shard: 6, epoch: 3 }),
    );
    await expectIndexed(target);
    expect(entriesOf(target).length).toBeGreaterThan(60);
    const halves = [
      { shard: 5, epoch: 3 },
      { shard: 6, epoch: 3 },
    ] as const;
    target.apply(7, { kind: 'merge-shards', from: halves, into: 7, config: 4 });
    target.apply(8, put(64, ['p1', '61'], [], { shard: 7, epoch: 4 }));
    await expectIndexed(await target.restart());
  });

  test('[I8] counts the items that it had before level 4, through writes, restarts and a split', async () => {
    let replica = await indexed(3);
    let sequence = 0;
    const change = (i: number) => {
      const attributes: [string, AttributeValue][] = [['a', { type: 'S', value: `${++sequence}` }]];
      if (sequence % 3 === 0) attributes.push(['n', { type: 'N', value: String(i) }]);
      const command = put(sequence, [`p${i}`, 's'], attributes);
      const applied = sequence % 7 === 0 ? { ...command, operation: DELETE } : command;
      expect(replica.apply(1, applied).kind).toBe('done');
    };
    for (let i = 0; i < 40; i++) change(i);
    expect(replica.machine.shard(1)?.indexSizes).toBeUndefined();
    replica.apply(1, RAISE);
    const shard = { shard: 1, epoch: 1, keys: 3 } as const;
    for (let i = 0; i < 2; i++) expectPredicted(replica, { kind: 'count-indexes', ...shard });
    let steps = 0;
    for (; replica.apply(1, { kind: 'count-indexes', ...shard }).kind === 'done'; steps++) {
      for (let i = 0; i < 5; i++) change((11 * sequence) % 40);
      replica = await replica.restart();
    }
    expect(steps).toBeGreaterThan(5);
    await expectIndexed(replica);
    const split = { ...shard, at: '8000000000000000', into: [5, 6], config: 2 } as const;
    while (replica.machine.shard(1)) {
      for (let i = 0; i < 5; i++) change((11 * sequence) % 40);
      replica = await replica.restart();
      replica.apply(1, { kind: 'split-shard', ...split });
    }
    await expectIndexed(replica);
  });

  test('[I1] refuses an item that has another type in the place of an index key', async () => {
    const replica = await indexed();
    const wrong = put(1, ['p', '1'], [['a', { type: 'N', value: '1' }]]);
    expect(replica.apply(1, wrong)).toMatchObject({
      outcome: {
        kind: 'invalid',
        message: expect.stringContaining(
          'Type mismatch for Index Key a Expected: S Actual: N IndexName: by-a',
        ),
      },
    });
    expect(replica.machine.shard(1)).toMatchObject({ items: 0, sequence: 0 });
  });
});

test('[I1] entries are in the order of the index, then of the table', async () => {
  const value = fc
    .uint8Array({ minLength: 1, maxLength: 6 })
    .map((bytes) => bytes.map((b) => b % 3));
  await fc.assert(
    fc.property(value, value, value, value, (a, aSort, b, bSort) => {
      const key = (sort: Uint8Array) => makeItemKey(text('p'), sort);
      const order = compareBytes(indexEntryKey(2, key(aSort), a), indexEntryKey(2, key(bSort), b));
      expect(Math.sign(order)).toBe(Math.sign(compareBytes(a, b) || compareBytes(aSort, bSort)));
    }),
    { numRuns: 500 },
  );
});
