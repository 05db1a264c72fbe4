import fc from 'fast-check';
import { expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes/index.ts';
import {
  encodeAction,
  encodeStoredItem,
  inForm,
  type SecondaryIndex,
  storagePlace,
  type WriteOperation,
} from '../../../src/state/item/index.ts';
import {
  type DataCommand,
  DataMachine,
  encodeCommand,
  NO_SETTINGS,
  withWallTime,
} from '../../../src/state/store/index.ts';
import { MemoryEngine, openReplicaStates } from '../../../src/storage/engine/index.ts';
import { releasedExports } from '../../support/released-software.ts';
import { denseItem, denseUpdate, item, runs } from '../item/arbitraries.ts';
import { item as itemOf } from '../item/build.ts';
import { install, write } from './machine.ts';

const on = (name: string) => [{ name, type: 'S' } as const];
const vector = { attribute: 'vector', dimensions: 12, distance: 'COSINE', filters: [] } as const;
const GLOBAL: SecondaryIndex[] = [
  { id: 6, name: 'near', partition: [], sort: [], projected: ['vector', 'a'], vector },
  { id: 7, name: 'all', partition: on('x'), sort: [], projected: undefined },
  { id: 8, name: 'some', partition: on('x'), sort: on('y'), projected: ['x', 'y', 'c'] },
];
const SETTINGS = {
  ...NO_SETTINGS,
  map: 1,
  globalIndexes: GLOBAL,
  localIndexes: [{ id: 9, name: 'local', partition: [], sort: on('y'), projected: ['y', 'a'] }],
  stream: { id: 3, hasOldImages: true, hasNewImages: true },
  archive: 4,
};

const plain = {
  condition: undefined,
  returnItemOnConditionFailure: false,
  returnValues: 'NONE',
} as const;
const puts = fc.tuple(fc.oneof(item, denseItem), fc.nat(63)).map(([some, bits]) => {
  const L = Array.from({ length: 12 }, (_, i) => ({ N: `${(i - (bits % 3)) / 7}` }));
  const keys = itemOf({ x: { S: `x${bits & 1}` }, y: { S: `y\0${bits & 2}` }, vector: { L } });
  const attributes = [...some, ...[...keys].slice(bits < 8 ? 1 : 0)];
  return [attributes, attributes.toReversed()].map((one): WriteOperation => {
    const stored = inForm(encodeStoredItem(new Map(one)), (bits & 4) === 0);
    return { ...plain, kind: 'put', item: stored };
  });
});
const operations = fc.oneof(
  { weight: 3, arbitrary: puts },
  {
    weight: 3,
    arbitrary: denseUpdate.map((update): WriteOperation[] => [
      { ...plain, kind: 'update', key: new Map(), update },
    ]),
  },
  fc.constant<WriteOperation[]>([{ ...plain, kind: 'delete' }]),
);

/** Every fifth operation is part of a transaction. */
function commandsOf(operation: WriteOperation, i: number): DataCommand[] {
  const single = write(7, i + 1, `k${i >> 4}`, { operation });
  if (i % 5 > 0) return [single];
  const place = storagePlace(single.key);
  const id = { router: 9, sequence: i + 1, position: 0 };
  return [
    {
      kind: 'prepare',
      attempt: { ...id, age: 1, places: [place, { ...place, table: 2 }] },
      floor: id.sequence,
      deadline: 10_000,
      givesUp: false,
      token: undefined,
      call: undefined,
      items: [{ position: 0, key: single.key, action: encodeAction(operation) }],
    },
    { kind: 'settle', floors: [], steps: [{ kind: 'commit', id, place }] },
  ];
}

test('[V3] at level 5, writes with indexes, a stream and an archive store the same bytes as in 0.3.0', async () => {
  const released = await releasedExports<{ DataMachine: typeof DataMachine }>(
    5,
    'state/store/index.js',
  );
  const replicas = await Promise.all(
    [DataMachine, released.DataMachine].map(async (Machine) => {
      const state = await openReplicaStates(new MemoryEngine()).open(1);
      const machine = new Machine({ journalBlockBytes: 4_000 });
      machine.restore(state);
      return { machine, state };
    }),
  );
  const commands: DataCommand[] = [
    { kind: 'raise-level', level: 5 },
    install(),
    { kind: 'configure-shard', shard: 1, epoch: 1, settings: SETTINGS },
    ...fc.sample(operations, runs(300)).flat().flatMap(commandsOf),
  ];
  for (const [i, command] of commands.entries()) {
    const [now, before] = replicas.map(({ machine, state }) => {
      const { writes, result } = machine.apply(withWallTime(encodeCommand(command), 1 + i), state);
      const all = [...writes, ...machine.cacheWrites(state)];
      state.apply(state.appliedIndex + 1, 1, all);
      return [
        toHex(result),
        ...all.map(({ key, value }) => `${toHex(key)} ${value && toHex(value)}`),
      ];
    });
    expect(now, `entry ${i}`).toEqual(before);
  }
  expect(replicas[0]?.machine.shard(1)?.sequence).toBeGreaterThan(240);
});
