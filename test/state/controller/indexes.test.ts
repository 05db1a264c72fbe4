import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { globalIndex } from '../../../src/sim/items.ts';
import type { Change, ControllerState } from '../../../src/state/controller/change.ts';
import { stateAfter } from '../../../src/state/controller/placement/steps.ts';
import { shardsServing } from '../../../src/state/controller/tables/catalogue.ts';
import { createIndex, indexFilled } from '../../../src/state/controller/tables/indexes.ts';
import { firstGapIn, type HashRange } from '../../../src/state/item/index.ts';
import { mapOf, tableOf } from '../../cluster/router/fake-cluster.ts';
import { formed } from './support.ts';

const HASHES = 16;
const hash = (i: number) => (i === HASHES ? '' : i.toString(16).padEnd(16, '0'));
const number = (text: string) => (text === '' ? HASHES : Number.parseInt(text[0] as string, 16));

/** A range of some of sixteen hashes, which are not empty. */
const range = fc
  .tuple(fc.nat(HASHES - 1), fc.integer({ min: 1, max: HASHES }))
  .filter(([from, to]) => from < to)
  .map(([from, to]): HashRange => ({ hashStart: hash(from), hashEnd: hash(to) }));

const hashesOf = ({ hashStart, hashEnd }: HashRange) =>
  Array.from({ length: number(hashEnd) - number(hashStart) }, (_, i) => number(hashStart) + i);

describe('[I5] the ranges that a new index has', () => {
  test('are united until it has all, and what is missing in a shard is found', async () => {
    await fc.assert(
      fc.property(fc.array(range, { maxLength: 12 }), range, (done, shard) => {
        const index = {
          name: 'later',
          table: 9,
          partitionKey: [],
          sortKey: [],
          projection: { kind: 'ALL' },
          throughput: { readCapacity: 0, writeCapacity: 0 },
          filled: [],
        } as const;
        const table = tableOf(1);
        const entries = tableOf(9, { indexOf: 1 });
        let map = mapOf(1, [
          { ...table, spec: { ...table.spec, globalIndexes: [index] } },
          entries,
        ]);
        const ids = { nextReplica: 1, nextTable: 10, nextShard: 9, nextGroup: 9 };
        const has = new Set<number>();
        for (const one of done) {
          const change = indexFilled({ map, ...ids }, [{ kind: 'index-filled', index: 9, ...one }]);
          for (const { next } of change.tables ?? [])
            if (next) map = { ...map, tables: [next, entries] };
          for (const found of hashesOf(one)) has.add(found);
        }
        const filled = map.tables[0]?.spec.globalIndexes?.[0]?.filled;
        expect(filled === undefined).toBe(has.size === HASHES);
        if (!filled) return;
        expect(new Set(filled.flatMap(hashesOf))).toEqual(has);
        const missing = firstGapIn(shard, filled);
        const [first] = hashesOf(shard).filter((one) => !has.has(one));
        expect(missing && number(missing.hashStart)).toBe(first);
        for (const one of missing ? hashesOf(missing) : []) {
          expect(has.has(one)).toBe(false);
          expect(hashesOf(shard)).toContain(one);
        }
      }),
      { numRuns: 2_000 },
    );
  });
});

test('[I5] a new index can be read when its shards are served, too, however soon it has all items', () => {
  const ids = { nextReplica: 1, nextTable: 10, nextShard: 900, nextGroup: 9 };
  let state: ControllerState = { map: mapOf(1, [tableOf(1)]), ...ids };
  const take = (change: Change) => {
    expect(change.outcome).toEqual({ kind: 'done' });
    state = stateAfter(state, change);
  };
  const index = {
    name: 'later',
    table: 0,
    partitionKey: [{ name: 'a', type: 'S' }],
    sortKey: [],
    projection: { kind: 'ALL' },
    throughput: { readCapacity: 0, writeCapacity: 0 },
  } as const;
  take(createIndex(state, { kind: 'create-index', request: 'r', table: 1, index }));
  const isFilled = () => state.map.tables[0]?.spec.globalIndexes?.[0]?.filled === undefined;
  take(indexFilled(state, [{ kind: 'index-filled', index: 10, hashStart: hash(0), hashEnd: '' }]));
  const shards = state.map.tables[1]?.shards ?? [];
  for (const { id, epoch } of shards) {
    expect(isFilled()).toBe(false);
    take(shardsServing(state, [{ kind: 'shard-serving', shard: id, epoch }]));
  }
  expect(isFilled()).toBe(true);
  expect(state.map.tables.map(({ status }) => status)).toEqual(['ACTIVE', 'ACTIVE']);
});

// World 21 of three nodes: the index stayed DELETING for good.
test('[I5] an index that was made while all groups had left can be deleted', async () => {
  const controller = await formed();
  controller.create('t');
  controller.serve('t');
  const { id: table } = controller.table('t');
  controller.apply({ kind: 'leave', groups: [1, 2, 3] });
  controller.apply({ kind: 'create-index', request: 'a', table, index: globalIndex('later') });
  expect(controller.table('t/later').shards).toMatchObject([{ group: 0 }]);
  controller.apply({ kind: 'delete-index', request: 'b', table, name: 'later' });
  expect(controller.machine.map.tables.map(({ spec }) => spec.globalIndexes ?? [])).toEqual([[]]);
});

test('[C10] [I5] an index that a recovery builds again for a table that is being created can be read when the table can', () => {
  const [own, other] = tableOf(1).shards;
  if (!own || !other) throw new Error('two shards');
  const filled = [{ hashStart: hash(0), hashEnd: '' }];
  const base = tableOf(1, { status: 'CREATING', shards: [own] });
  const spec = { ...base.spec, globalIndexes: [{ ...globalIndex('by-n'), table: 2, filled }] };
  const shards = [{ ...other, state: 'creating' as const }];
  const map = mapOf(1, [{ ...base, spec }, tableOf(2, { status: 'CREATING', indexOf: 1, shards })]);
  const state = { map, nextReplica: 1, nextTable: 3, nextShard: 99, nextGroup: 9 };
  const served = shardsServing(state, [
    {
      kind: 'shard-serving',
      shard: other.id,
      epoch: other.epoch,
    },
  ]);
  const [table] = stateAfter(state, served).map.tables;
  expect(table?.status).toBe('ACTIVE');
  expect(table?.spec.globalIndexes?.map((index) => index.filled)).toEqual([undefined]);
});
