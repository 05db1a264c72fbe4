import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fromHex, toHex, utf8Text } from '../../../src/base/bytes/index.ts';
import { InvariantError } from '../../../src/base/invariant/index.ts';
import {
  encodeStoredItem,
  type Item,
  type SecondaryIndex,
  type StoredItem,
  storageKey,
  type WriteOperation,
} from '../../../src/state/item/index.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';
import { LayoutDictionary } from '../../../src/state/store/compact/layout-dictionary.ts';
import { encodeShardPart, NO_SETTINGS, pendingEntries } from '../../../src/state/store/index.ts';
import { partOf } from '../../../src/state/store/queries/read-part.ts';
import { recordsAfter } from '../../../src/state/store/queries/read-records.ts';
import { itemsOf, recount } from '../../../src/state/store/queries/shard-contents.ts';
import {
  decodeStoredValue,
  isJsonValue,
  timestampIn,
  versionIn,
} from '../../../src/state/store/stored-value.ts';
import { Prng } from '../../support/prng.ts';
import { keyOf, putOf } from '../../support/world.ts';
import { denseItem, denseUpdate, runs } from '../item/arbitraries.ts';
import { item } from '../item/build.ts';
import { contentOf, install, TestReplica, WHOLE, write } from './machine.ts';

const LEVEL = ruleLevel('compact-items');
const SHARD = { shard: 1, epoch: 1 } as const;

async function replicaAt(level: number): Promise<TestReplica> {
  const replica = await TestReplica.open();
  replica.apply(0, { kind: 'raise-level', level });
  replica.apply(0, install());
  return replica;
}

function orderOf(key: string, name = 'description'): StoredItem {
  const line = { M: { [name]: { S: key }, quantity: { N: '2' } } };
  return encodeStoredItem(item({ pk: { S: key }, lines: { L: [line, line] } }));
}

let sequence = 0;
function put(replica: TestReplica, key: string, stored = orderOf(key)): void {
  const operation = { ...putOf(key, ''), item: stored };
  expect(replica.apply(1, write(7, ++sequence, key, { operation })).kind).toBe('done');
}

function fill(replica: TestReplica, count: number, nameOf?: (key: string) => string): void {
  for (let i = 0; i < count; i++) put(replica, `k${i}`, orderOf(`k${i}`, nameOf?.(`k${i}`)));
}

/** The values of the keys of this kind. */
function recordsOf(replica: TestReplica, kind: '01' | '20'): Uint8Array[] {
  return contentOf(replica).flatMap(([key, value]) =>
    key.startsWith(kind) ? [fromHex(value)] : [],
  );
}

function itemsIn({ machine, state }: TestReplica, shard = 1): string[] {
  const all = machine.query(itemsOf(shard), state);
  return Array.from(all, ({ key, json, size }) => `${toHex(key)} ${size} ${utf8Text(json)}`);
}

function layoutsOf({ machine, state }: TestReplica) {
  return machine.query(({ layouts }) => layouts, state);
}

function move(source: TestReplica, target: TestReplica): void {
  const moved = { shard: 1, epoch: 2 } as const;
  source.apply(1, { kind: 'list-changes', ...SHARD });
  source.apply(1, { kind: 'fence-shard', ...SHARD });
  target.apply(1, { kind: 'receive-shard', ...moved, table: 1, config: 2, ...WHOLE });
  for (let held = target.machine.shard(1); held?.state === 'receiving'; ) {
    const made = source.machine.query(partOf(1, 1, held.cursor, 2_000), source.state);
    if (!made || made === 'begin-anew') throw new Error(`no part: ${made}`);
    const part = { number: held.parts, from: held.cursor, part: encodeShardPart(made.part) };
    target.apply(1, { kind: 'receive-part', ...moved, ...part });
    held = target.machine.shard(1);
  }
  expect(target.machine.shard(1)?.state).toBe('serving');
}

test('[E4] items share their names, also after a restart, and read as they were written', async () => {
  const [old, compact] = [await replicaAt(LEVEL - 1), await replicaAt(LEVEL)];
  for (const replica of [old, compact]) fill(replica, 100);
  const restarted = await compact.restart();
  expect(itemsIn(restarted)).toEqual(itemsIn(old));
  expect(recordsOf(old, '01').every(isJsonValue)).toBe(true);
  expect(recordsOf(old, '20')).toEqual([]);
  expect(recordsOf(restarted, '20')).toHaveLength(1);
  const withNames = recordsOf(restarted, '01').filter((value) =>
    utf8Text(value).includes('quantity'),
  );
  expect(withNames.length).toBeLessThan(13);
  expect(restarted.machine.digest().digest).toBe(compact.machine.digest().digest);
});

test('[E4] the dictionary of a table is bounded, and ends with its last shard', async () => {
  const replica = await replicaAt(LEVEL);
  const unique = (key: string) => key.padEnd(1_000, 'x');
  fill(replica, 800, unique);
  expect(layoutsOf(replica).bytes).toBeGreaterThan(62 * 1024);
  expect(layoutsOf(replica).bytes).toBeLessThanOrEqual(64 * 1024);
  const old = await replicaAt(LEVEL - 1);
  fill(old, 800, unique);
  expect(itemsIn(replica)).toEqual(itemsIn(old));

  const purge = { kind: 'purge-shard', ...SHARD, config: 1, keys: 500 } as const;
  replica.apply(1, purge);
  expect(recordsOf(replica, '20')).not.toEqual([]);
  replica.apply(1, purge);
  expect(recordsOf(replica, '20')).toEqual([]);
  expect(layoutsOf(await replica.restart()).bytes).toBe(0);
});

test.each([
  [LEVEL, LEVEL],
  [LEVEL, LEVEL - 1],
  [LEVEL - 1, LEVEL],
])(
  '[C3] a shard moves from level %i to level %i, where the ids mean other names',
  async (from, to) => {
    const [source, target] = [await replicaAt(from), await TestReplica.open()];
    target.apply(0, { kind: 'raise-level', level: to });
    target.apply(0, install(9, { table: 2 }));
    for (let i = 0; i < 40; i++) {
      const command = write(8, i, `k${i}`, { shard: 9, operation: putOf(`k${i}`, 'other') });
      command.key.set([0, 0, 0, 2]);
      expect(target.apply(1, command).kind).toBe('done');
    }
    fill(source, 100);
    const items = itemsIn(source);
    move(source, target);
    expect(itemsIn(target)).toEqual(items);
    expect(recordsOf(target, '20')).toHaveLength(to < LEVEL ? 0 : from < LEVEL ? 1 : 2);
    expect(target.machine.shard(1)?.jsonFrom !== undefined).toBe(from < LEVEL);
  },
);

test('[E4] a rewrite keeps items and versions, makes no record, and continues after a restart and a split', async () => {
  let replica = await replicaAt(LEVEL - 1);
  const stream = { id: 3, hasOldImages: true, hasNewImages: true };
  const settings = { ...NO_SETTINGS, map: 1, stream, archive: 4 };
  expect(replica.apply(1, { kind: 'configure-shard', ...SHARD, settings }).kind).toBe('done');
  fill(replica, 100);
  const stateOf = (shards: number[]) => ({
    items: shards.flatMap((id) => itemsIn(replica, id)),
    versions: recordsOf(replica, '01').map(versionIn),
    journal: replica.machine.query(({ journal }) => [...journal.sums], replica.state),
  });
  const before = stateOf([1]);

  replica.apply(1, { kind: 'raise-level', level: LEVEL });
  replica.apply(1, { kind: 'rewrite-items', ...SHARD, keys: 20 });
  replica = await replica.restart();
  const split = { at: '8000000000000000', into: [2, 3], config: 1 } as const;
  replica.apply(1, { kind: 'split-shard', ...SHARD, ...split, keys: 30 });
  replica.apply(1, { kind: 'rewrite-items', ...SHARD, keys: 20 });
  expect(recordsOf(replica, '01').filter(isJsonValue)).toHaveLength(60);
  replica.apply(1, { kind: 'split-shard', ...SHARD, ...split, keys: 100 });
  for (const shard of [2, 3]) {
    while (replica.apply(1, { kind: 'rewrite-items', shard, epoch: 2, keys: 20 }).kind === 'done');
    const counted = replica.machine.query(recount(shard), replica.state);
    expect(replica.machine.shard(shard)).toMatchObject({ ...counted, jsonFrom: undefined });
  }
  expect(recordsOf(replica, '01').filter(isJsonValue)).toEqual([]);
  expect(stateOf([2, 3])).toEqual(before);
});

test('[U1] a rewrite keeps the stamps of a global table and its tombstones, and feeds nothing', async () => {
  const replica = await replicaAt(LEVEL - 1);
  fill(replica, 2);
  const settings = {
    ...NO_SETTINGS,
    map: 1,
    replication: { feeds: [9], closed: 70, gcThreshold: -1 },
  };
  // Below the level, even a stamped item is stored as JSON.
  replica.apply(1, { kind: 'configure-shard', ...SHARD, settings });
  put(replica, 'json');
  replica.apply(1, { kind: 'raise-level', level: LEVEL });
  put(replica, 'compact');
  const deletion = { key: storageKey(1, keyOf('deleted')), timestamp: 5, date: 6, item: undefined };
  replica.apply(1, { kind: 'apply-changes', feed: 9, changes: [deletion] });
  const stateOf = () => ({
    items: itemsIn(replica),
    stamps: recordsOf(replica, '01').map(timestampIn),
    fed: [...replica.machine.journal.segments()].map(({ last }) => last),
  });
  const jsonStamps = () => recordsOf(replica, '01').filter(isJsonValue).map(timestampIn);
  const before = stateOf();
  expect(jsonStamps().filter((stamp) => stamp > 70)).toHaveLength(1);

  while (replica.apply(1, { kind: 'rewrite-items', ...SHARD, keys: 2 }).kind === 'done');
  expect(jsonStamps()).toEqual([deletion.timestamp]);
  expect(stateOf()).toEqual(before);
  expect(replica.machine.shard(1)).toMatchObject(
    replica.machine.query(recount(1), replica.state) ?? [],
  );
});

test('[C3] a shard is not rewritten while it moves', async () => {
  const replica = await replicaAt(LEVEL - 1);
  fill(replica, 3);
  replica.apply(1, { kind: 'raise-level', level: LEVEL });
  replica.apply(1, { kind: 'list-changes', ...SHARD });
  expect(replica.apply(1, { kind: 'rewrite-items', ...SHARD, keys: 9 }).kind).toBe('wrong-shard');
});

test('[E4] a damaged value, or one whose id leads to other names, is an error and never another item', async () => {
  const replica = await replicaAt(LEVEL);
  fill(replica, 120, (key) => ['a', 'b', 'c'][key.charCodeAt(key.length - 1) % 3] as string);
  expect(recordsOf(replica, '20')).toHaveLength(3);
  const layouts = layoutsOf(replica);
  const random = new Prng(1);
  for (const value of recordsOf(replica, '01')) {
    for (let at = 0; at < value.length; at++) {
      const changed = value.slice();
      changed[at] = (value[at] as number) ^ (at % 2 ? 1 + random.below(255) : 1);
      expect(() => decodeStoredValue(changed, layouts)).toThrow(InvariantError);
    }
    const cut = value.subarray(0, random.below(value.length));
    expect(() => decodeStoredValue(cut, layouts)).toThrow(InvariantError);
  }
});

test('[I1] [I2] indexes get the same entries, sizes and write units at both levels', async () => {
  const on = (name: string) => [{ name, type: 'S' } as const];
  const globalIndexes: SecondaryIndex[] = [
    { id: 7, name: 'all', partition: on('a'), sort: [], projected: undefined },
    { id: 8, name: 'some', partition: on('a'), sort: on('b'), projected: ['a', 'b', 'c'] },
  ];
  const localIndexes = [
    { id: 9, name: 'local', partition: [], sort: on('a'), projected: ['a', 'c'] },
  ];
  const plain = { condition: undefined, returnItemOnConditionFailure: false, returnValues: 'NONE' };
  const text = fc.constantFrom('x', 'y').map((value) => ({ type: 'S', value }) as const);
  const items = fc
    .tuple(denseItem, text, text, fc.constantFrom(1, 900, 1_100))
    .map(([some, a, b, length]) => {
      const padding = { type: 'S', value: 'p'.repeat(length) } as const;
      return new Map([...some, ['a', a], ['b', b], ['padding', padding]]);
    });
  const putting = (attributes: Item) => ({
    ...plain,
    kind: 'put',
    item: encodeStoredItem(attributes),
  });
  const steps = fc.oneof(
    // The second put has the same attributes in another order.
    items.map((one) => [putting(one), putting(new Map([...one].reverse()))]),
    denseUpdate.map((update) => [{ ...plain, kind: 'update', key: new Map(), update }]),
    fc.constant([{ ...plain, kind: 'delete' }]),
  );
  const historyAt = async (level: number, operations: readonly WriteOperation[]) => {
    const replica = await replicaAt(level);
    const settings = { map: 1, localIndexes, globalIndexes };
    replica.apply(1, { kind: 'configure-shard', ...SHARD, settings });
    return operations.map((operation, i) => ({
      result: replica.apply(1, write(7, i + 1, 'k', { operation })),
      sizes: JSON.stringify(replica.machine.shard(1)?.indexSizes),
      entries: Array.from(
        replica.machine.query(pendingEntries(1, 0), replica.state),
        ({ entries }) =>
          entries?.map(({ key, item }) => `${toHex(key)} ${item && utf8Text(item.json)}`).join(),
      ),
    }));
  };
  const property = fc.property(fc.array(steps, { minLength: 6 }), async (all) => {
    const operations = all.flat() as WriteOperation[];
    expect(await historyAt(LEVEL, operations)).toEqual(await historyAt(LEVEL - 1, operations));
  });
  await fc.assert(property, runs(60));
});

const NAMES_LEVEL = ruleLevel('shared-names');
const OPTIONAL = Array.from({ length: 32 }, (_, i) => `optionalAttribute${i}`);

/** An item with half of the optional attributes. With `random`, they are any half in any order. */
function sparseItem(key: string, random?: Prng): StoredItem {
  const left = [...OPTIONAL];
  const names = Array.from({ length: 16 }, () => left.splice(random?.below(left.length) ?? 0, 1));
  const attributes = Object.fromEntries(names.map(([name]) => [name, { S: 'a value' }]));
  return encodeStoredItem(item({ pk: { S: key }, ...attributes, m: { M: {} } }));
}

function fillSparse(replica: TestReplica, from: number, to: number, random?: Prng): void {
  for (let i = from; i < to; i++) put(replica, `k${i}`, sparseItem(`k${i}`, random));
}

function storedBytes(replica: TestReplica): number {
  return recordsOf(replica, '01').reduce((sum, { length }) => sum + length, 0);
}

test('[E4] optional attributes in any order take at most a quarter more than a fixed layout', async () => {
  const [fixed, old] = [await replicaAt(NAMES_LEVEL), await replicaAt(NAMES_LEVEL - 1)];
  const varied = await replicaAt(NAMES_LEVEL);
  fillSparse(fixed, 0, 600);
  for (const replica of [old, varied]) fillSparse(replica, 0, 600, new Prng(1));
  expect(storedBytes(old)).toBeGreaterThan(2 * storedBytes(fixed));
  expect(storedBytes(varied)).toBeLessThan(1.25 * storedBytes(fixed));
  expect(itemsIn(varied)).toEqual(itemsIn(old));
});

test('[E4] [S3] shared names survive restarts and a move, and end with their table', async () => {
  let [steady, restarted] = [await replicaAt(NAMES_LEVEL), await replicaAt(NAMES_LEVEL)];
  for (let i = 0; i < 400; i += 50) {
    for (const replica of [steady, restarted]) {
      fillSparse(replica, i, i + 50, new Prng(i));
      // These names fill the room for those of maps, and most of them stay in their items.
      const ids = Array.from({ length: 400 }, (_, id) => [`id-${i}-${id}`, { NULL: true }]);
      const wide = encodeStoredItem(item({ ids: { M: Object.fromEntries(ids) } }));
      for (let n = 0; n < 9; n++) put(replica, `wide${i + n}`, wide);
    }
    restarted = await restarted.restart();
  }
  for (const kind of ['01', '20'] as const)
    expect(recordsOf(restarted, kind).map(toHex)).toEqual(recordsOf(steady, kind).map(toHex));
  expect(layoutsOf(restarted).bytes).toBe(layoutsOf(steady).bytes);
  expect(layoutsOf(steady).bytes).toBeLessThanOrEqual(96 * 1024);

  const target = await TestReplica.open();
  target.apply(0, { kind: 'raise-level', level: NAMES_LEVEL });
  move(restarted, target);
  expect(itemsIn(target)).toEqual(itemsIn(steady));
  steady.apply(1, { kind: 'purge-shard', ...SHARD, config: 1, keys: 500 });
  expect([recordsOf(steady, '20'), layoutsOf(steady).bytes]).toEqual([[], 0]);
});

test('[E4] damage to an item with abbreviated names is found', async () => {
  const replica = await replicaAt(NAMES_LEVEL);
  fillSparse(replica, 0, 100, new Prng(2));
  const value = recordsOf(replica, '01').find((one) => one[16] === 3) as Uint8Array;
  for (const [at, byte] of value.entries())
    for (const bit of [1, 16, 128])
      expect(() => decodeStoredValue(value.with(at, byte ^ bit), layoutsOf(replica))).toThrow(
        InvariantError,
      );
});

test.each([
  [NAMES_LEVEL - 1, false],
  [NAMES_LEVEL, true],
])(
  '[E4] at level %i, a table shares layouts after others have filled the dictionary: %s',
  (level, shares) => {
    const dictionary = new LayoutDictionary({ level, extra: [] });
    // The version 0 is always sampled.
    for (let i = 0; i < 17 * 70; i++)
      dictionary.encode(orderOf('k', `${i}`.padEnd(1_000, 'x')), 0, i % 17);
    const value = dictionary.encode(orderOf('k', 'y'.repeat(1_000)), 0, 99);
    expect(value.length < 100).toBe(shares);
  },
);

test('[Y1] a stream has the same records if its images become compact in the middle, in half the room', async () => {
  const level = ruleLevel('compact-changes');
  const stream = { id: 3, hasOldImages: true, hasNewImages: true };
  const segment = { stream: stream.id, ...SHARD };
  const run = async (later: number) => {
    let replica = await replicaAt(level - 1);
    const settings = { ...NO_SETTINGS, map: 1, stream };
    replica.apply(1, { kind: 'configure-shard', ...SHARD, settings });
    for (let i = 0; i < 600; i++) {
      if (i === 10) replica.apply(1, { kind: 'raise-level', level: later });
      if (i % 200 === 50) replica = await replica.restart();
      put(replica, `k${i % 7}`, orderOf(`v${i}`, `description${i % 3}`));
    }
    // The table's dictionary ends here.
    replica.apply(1, { kind: 'purge-shard', ...SHARD, config: 1, keys: 500 });
    const { machine, state } = replica;
    const pages = [0, 9, 11, 333, 599].map((after) =>
      toHex(machine.query(recordsAfter(segment, after, 400), state).records),
    );
    return { pages, bytes: machine.journal.bytes };
  };
  const [json, compact] = [await run(level - 1), await run(level)];
  expect(json.pages).not.toContain('');
  expect(compact.pages).toEqual(json.pages);
  expect(compact.bytes).toBeLessThan(json.bytes / 2);
});
