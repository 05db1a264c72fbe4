import { describe, expect, test } from 'vitest';
import { utf8Text } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import {
  type DeltaMessage,
  DeltaMessages,
} from '../../../src/cluster/node/controller/delta-messages.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import { copiedBytes } from '../../../src/state/controller/backups/backups.ts';
import { configurationOf } from '../../../src/state/controller/configuration.ts';
import {
  type ClusterMap,
  type ControllerCommand,
  ControllerMachine,
  type ControllerOutcome,
  copiedRanges,
  EMPTY_MAP,
  encodeControllerCommand,
  outcomeAt,
  type Stream,
  successors,
  successorsIn,
  withDelta,
} from '../../../src/state/controller/index.ts';
import { keepsHashCoverage, withShards } from '../../../src/state/controller/tables/shard-list.ts';
import { overlaps } from '../../../src/state/item/index.ts';
import { ruleLevel } from '../../../src/state/rules/index.ts';
import { seeds } from '../../support/seeds.ts';
import { specOf } from '../../support/world.ts';
import { formed, type TestController } from './support.ts';
import { nextCommands } from './wide-history.ts';

const STEPS = 400;
const CLOCK = { monotonic: () => 0, after: () => ({ cancel() {} }) };

function raise(controller: TestController, level: number): void {
  const incarnations = controller.machine.map.nodes.map(({ incarnation }) => incarnation);
  controller.apply({ kind: 'raise-level', level, incarnations });
}

/**
 * The splits that a deletion has cut short get their segments when their shards are gone. Which of those is born first depends on how the
 * reports are batched, and means nothing, as long as each is born after its parent.
 */
function withoutOrderOfLastSplits(stream: Stream): unknown {
  const cutShort = new Set(stream.segments.flatMap(({ splitsInto = [] }) => splitsInto));
  const last = stream.segments.filter(({ shard }) => cutShort.has(shard));
  for (const { bornAt, parent } of last) expect(bornAt).toBeGreaterThan(parent?.bornAt ?? 0);
  return {
    ...stream,
    births: stream.segments.map(({ bornAt }) => bornAt),
    segments: stream.segments.filter(({ shard }) => !cutShort.has(shard)),
    last: last.map(({ bornAt, ...rest }) => rest).sort((a, b) => a.shard - b.shard),
  };
}

/** What a map says, whichever form its level gives it. */
function contentOf(machine: ControllerMachine): unknown {
  const { number, digest, level, tables, streams, ...rest } = machine.map;
  const shown = tables.map(({ copies, ...table }) => ({
    ...table,
    copies: copies?.map((copy) => ({
      id: copy.id,
      done: copiedRanges(copy),
      bytes: copiedBytes(copy),
      parts: machine.copiedParts(table.id, copy.id),
    })),
  }));
  return JSON.parse(
    JSON.stringify({ ...rest, tables: shown, streams: streams?.map(withoutOrderOfLastSplits) }),
  );
}

/** The map that a node makes of the messages from the controller, which are tiny here. */
function received({ machine }: TestController, known: ClusterMap, map: ClusterMap): ClusterMap {
  const messages = new DeltaMessages(CLOCK as never, () => true);
  const read = (bytes: Uint8Array | undefined) =>
    JSON.parse(utf8Text(bytes as Uint8Array)) as DeltaMessage;
  const first = read(messages.first(known, map, () => machine.recent.deltaSince(known, map)));
  const all = [first];
  for (let { next } = first; next; next = all.at(-1)?.next) all.push(read(messages.next(next)));
  return withDelta(known, { ...first, lists: all.flatMap(({ lists }) => lists) });
}

function keysIn({ state }: TestController, space: number): string[] {
  const keys: string[] = [];
  const cursor = state.range({ from: Uint8Array.of(space), to: Uint8Array.of(space + 1) });
  for (let pair = cursor.next(); pair; pair = cursor.next())
    keys.push(utf8Text(pair.key.subarray(1)));
  cursor.close();
  return keys;
}

test.each(seeds(8))(
  '[C17] batches, pages and deltas give the maps of single commands and whole records, seed %i',
  async (seed) => {
    const random = new SimRandom(seed, 'pieces');
    const [reference, controller] = [await formed(4), await formed(4)];
    for (const one of [reference, controller]) raise(one, ruleLevel('map-pieces') - 1);
    const raisedAt = random.below(STEPS / 2);
    const maps = [EMPTY_MAP];
    let followed = EMPTY_MAP;
    for (let step = 0; step < STEPS; step++) {
      if (step === raisedAt) raise(controller, NEWEST_LEVEL);
      const commands = nextCommands(reference.machine.map, random);
      const wanted = commands.map((command) => reference.apply(command).kind);
      const [first] = commands;
      let outcomes: ControllerOutcome[];
      if (step >= raisedAt && commands.length > 1) {
        const outcome = controller.apply({ kind: 'batch', commands, time: first?.time });
        outcomes = commands.map((_, at) => outcomeAt(outcome, at));
      } else outcomes = commands.map((command) => controller.apply(command));
      expect(outcomes.map(({ kind }) => kind)).toEqual(wanted);
      const { map } = controller.machine;
      maps.push(map);
      if (random.once(3)) followed = received(controller, followed, map);
      if (!random.once(12) && step < STEPS - 1) continue;

      expect(contentOf(controller.machine)).toEqual(contentOf(reference.machine));
      expect(received(controller, followed, map)).toEqual(map);
      const [from, to] = [random.pick(maps), random.pick(maps.slice(1))];
      expect(received(controller, from, to)).toEqual(to);
      expect(controller.configuration(-1)).toEqual({
        ...configurationOf(map),
        number: expect.any(Number),
      });
      const restarted = new ControllerMachine();
      restarted.restore(controller.state);
      expect(restarted.map).toEqual(map);
      expect(contentOf(restarted)).toEqual(contentOf(controller.machine));
      // No page outlives its table, stream or copy.
      const owners = [
        ...map.tables.flatMap(({ id, copies = [] }) => [
          `table ${id} `,
          ...copies.map((copy) => `parts ${id} ${copy.id}/`),
        ]),
        ...(map.streams ?? []).map(({ id }) => `stream ${id} `),
      ];
      const isOwned = (key: string) => owners.some((owner) => key.startsWith(owner));
      expect(keysIn(controller, 0x0b).filter((key) => !isOwned(key))).toEqual([]);
      for (const table of map.tables.filter(({ status }) => status !== 'DELETING')) {
        const range = random.pick(table.shards);
        expect(successorsIn(table, range)).toEqual(
          successors(table.shards).filter((one) => overlaps(one, range)),
        );
      }
      // A replica that has restarted must go on like the others.
      if (random.once(4)) controller.machine.restore(controller.state);
    }
  },
);

describe('a table with a stream and an archive', () => {
  async function withTable(shards: number): Promise<TestController> {
    const controller = await formed(4);
    raise(controller, NEWEST_LEVEL);
    const spec = specOf('t', { stream: 'NEW_IMAGE' });
    controller.apply({ kind: 'create-table', spec, uuid: 'u', createdAt: 1, shards, time: 1 });
    const commands = controller.shards.map(
      ({ id: shard, epoch }): ControllerCommand => ({ kind: 'shard-serving', shard, epoch }),
    );
    controller.apply({ kind: 'batch', commands });
    controller.apply({
      kind: 'set-recovery',
      request: 'r',
      table: controller.table('t').id,
      days: 1,
    });
    return controller;
  }

  /** The bytes that the controller stores and sends for twenty splits. */
  async function bytesOfSplits(shards: number): Promise<{ stored: number; sent: number }> {
    const { machine } = await withTable(shards);
    const bytes = { stored: 0, sent: 0 };
    const apply = (command: ControllerCommand) => {
      const known = machine.map;
      const { writes } = machine.apply(encodeControllerCommand(command));
      // The history has a complete configuration now and then, which the changes between pay for.
      for (const { key, value } of writes) if (key[0] !== 0x03) bytes.stored += value?.length ?? 0;
      bytes.sent += JSON.stringify(machine.recent.deltaSince(known, machine.map)).length;
    };
    const all = machine.map.tables[0]?.shards ?? [];
    for (let i = 0; i < 20; i++) {
      const { id: shard, epoch } = all[Math.floor((i * all.length) / 20)] ?? { id: 0, epoch: 0 };
      apply({ kind: 'split-shard', shard });
      apply({ kind: 'shard-reshaped', shard, epoch, time: 2 });
    }
    expect(machine.map.tables[0]?.shards).toHaveLength(shards + 20);
    return bytes;
  }

  test('[C17] costs about as many bytes for a split with 16 384 shards as with 256', async () => {
    const [narrow, wide] = [await bytesOfSplits(256), await bytesOfSplits(16_384)];
    expect(wide.sent).toBeLessThan(1.1 * narrow.sent);
    expect(wide.stored).toBeLessThan(2 * narrow.stored);
  });

  test('[C5] is known to have a gap or an overlap from its changed shards alone', async () => {
    const table = (await withTable(8)).table('t');
    expect(keepsHashCoverage(undefined, table)).toBe(true);
    for (const shard of table.shards) {
      expect(keepsHashCoverage(table, withShards(table, [{ ...shard }]))).toBe(true);
      expect(keepsHashCoverage(table, withShards(table, [], [shard]))).toBe(false);
      const inside = `${shard.hashStart.slice(0, -1)}1`;
      expect(keepsHashCoverage(table, withShards(table, [{ ...shard, hashEnd: inside }]))).toBe(
        false,
      );
      expect(keepsHashCoverage(table, withShards(table, [{ ...shard, hashStart: inside }]))).toBe(
        false,
      );
    }
  });
});
