import { expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import { globalIndex } from '../../../src/sim/items.ts';
import {
  type ClusterMap,
  type ControllerCommand,
  ControllerMachine,
  decodeControllerOutcome,
  encodeControllerCommand,
  outcomeAt,
  type ShardRecord,
  type Table,
} from '../../../src/state/controller/index.ts';
import { seeds } from '../../support/seeds.ts';
import { specOf } from '../../support/world.ts';
import { formed, nodes } from './support.ts';

const STEPS = 100;
/** No step makes more ids. */
const IDS_MAX = 400;
const time = 1_000;
const FILE = { name: 'f', bytes: 1, sha256: '' };

/** A table that is created or restored, with any of the settings for which the controller makes an id. */
function newTable(name: string, random: SimRandom): ControllerCommand {
  const maybe = <Value>(value: Value) => (random.once(2) ? value : undefined);
  const last = {
    stream: maybe('NEW_IMAGE' as const),
    expiryAttribute: maybe('until'),
    recoveryDays: maybe(3),
  };
  const source = { folder: 'f', index: FILE, stamp: 1 };
  const isRestored = !random.once(4);
  return {
    kind: 'create-table',
    spec: specOf(name, {
      ...(random.once(3) && { globalIndexes: [globalIndex('by')] }),
      ...(!isRestored && last.stream && { stream: last.stream }),
    }),
    uuid: name,
    createdAt: 1,
    shards: 1 + random.below(3),
    time,
    ...(isRestored && { restore: { source, finally: last } }),
  };
}

type Reporter = (table: Table, shard: ShardRecord) => ControllerCommand | false;

const REPORTERS: readonly Reporter[] = [
  (_, { id, epoch, state }) =>
    state === 'creating' && { kind: 'shard-serving', shard: id, epoch, time },
  ({ id, restore }, { hashStart, hashEnd }) =>
    restore !== undefined && { kind: 'range-loaded', table: id, hashStart, hashEnd, time },
  ({ id, indexOf }, { hashStart, hashEnd }) =>
    indexOf !== undefined && { kind: 'index-filled', index: id, hashStart, hashEnd, time },
  (_, { id, epoch, becomes }) =>
    becomes !== undefined && { kind: 'shard-reshaped', shard: id, epoch, time },
  (_, { id, epoch, movingTo }) =>
    movingTo !== 0 && { kind: 'shard-moved', shard: id, epoch: epoch + 1, time },
  ({ status }, { id }) => status === 'DELETING' && { kind: 'shard-gone', shard: id, time },
  ({ latestStream }, { id, epoch }) =>
    latestStream !== undefined && {
      kind: 'segments-settled',
      stream: latestStream.id,
      isOn: true,
      shards: [{ shard: id, epoch }],
      time,
    },
];

/** One command, or reports of one kind that concern many tables or nodes. */
function nextCommands(map: ClusterMap, step: number, random: SimRandom): ControllerCommand[] {
  if (map.tables.length < 4 || random.once(6)) return [newTable(`table-${step}`, random)];
  const { id, indexOf, shards, status } = random.pick(map.tables);
  const { id: shard, becomes } = random.pick(shards);
  // The order in which the last splits of a deleted table are born is free (map-pieces.test.ts).
  const isSplitting = shards.some((one) => one.becomes);
  if (random.once(12) && indexOf === undefined && !isSplitting)
    return [{ kind: 'delete-table', table: id, deletion: 'd', time }];
  if (random.once(8) && status === 'ACTIVE' && !becomes)
    return [
      random.once(2)
        ? { kind: 'split-shard', shard, time }
        : { kind: 'move-shard', shard, to: 1 + random.below(3), time },
    ];
  if (random.once(30))
    return nodes(map.nodes.length + 3).map((node) => ({ kind: 'add-node', node }));
  const reporter = random.pick(REPORTERS);
  return map.tables.flatMap((table) =>
    table.shards.flatMap((one) => (!random.once(5) && reporter(table, one)) || []),
  );
}

/**
 * A map without its number. Shards, streams and archives get their ids from one counter, and a batch gives those of streams out last. The ids
 * from `firstNew` on are therefore numbered by their first use, so that two things which share one still differ from two that do not.
 */
function contentOf({ number, digest, ...rest }: ClusterMap, firstNew: number): unknown {
  const renamed = new Map<number, string>();
  const text = JSON.stringify(rest, (key, value: unknown) => {
    const isNew = typeof value === 'number' && value >= firstNew && value < firstNew + IDS_MAX;
    if (!isNew || (key !== 'id' && key !== 'shard')) return value;
    if (!renamed.has(value)) renamed.set(value, `new ${renamed.size}`);
    return renamed.get(value);
  });
  return JSON.parse(text);
}

test.each(seeds(6))(
  '[C17] [X3] reports about many tables give the same state in one batch as one by one, but for the numbering, seed %i',
  async (seed) => {
    const random = new SimRandom(seed, 'batches');
    const single = await formed();
    const incarnations = nodes(3).map(({ incarnation }) => incarnation);
    single.apply({ kind: 'raise-level', level: NEWEST_LEVEL, incarnations });
    // The counter of shards runs ahead of those of tables, groups and maps from here on.
    single.apply({
      kind: 'create-table',
      spec: specOf('t'),
      uuid: 't',
      createdAt: 1,
      shards: 500,
    });
    single.remove('t');
    for (let step = 0; step < STEPS; step++) {
      const commands = nextCommands(single.machine.map, step, random);
      const batched = new ControllerMachine();
      if (commands.length > 1) batched.restore(single.state);
      const firstNew = Math.max(500, ...single.shards.map(({ id }) => id)) + 1;
      const wanted = commands.map((command) => single.apply(command).kind);
      if (commands.length < 2) continue;
      const { result } = batched.apply(encodeControllerCommand({ kind: 'batch', commands, time }));
      const outcome = decodeControllerOutcome(result);
      expect(commands.map((_, at) => outcomeAt(outcome, at).kind)).toEqual(wanted);
      expect(contentOf(batched.map, firstNew)).toEqual(contentOf(single.machine.map, firstNew));
    }
    const ids = single.machine.map.tables.flatMap(({ spec }) => spec.timeToLive?.id ?? []);
    expect(new Set(ids).size).toBe(ids.length);
  },
);
