import type { SimRandom } from '../../../src/sim/index.ts';
import { globalIndex } from '../../../src/sim/items.ts';
import type {
  ClusterMap,
  ControllerCommand,
  ShardRecord,
  Table,
} from '../../../src/state/controller/index.ts';
import { specOf } from '../../support/world.ts';
import { nodes } from './support.ts';

const FILE = { name: 'f', bytes: 1, sha256: '' };

/**
 * Draws the next commands in the life of wide tables. Several commands are reports of one kind, in the order of their hashes, which may make
 * a batch.
 */
export function nextCommands(map: ClusterMap, random: SimRandom): ControllerCommand[] {
  const [request, time] = [`request ${random.below(2 ** 30)}`, 1_000 + map.tables.length];
  const own = map.tables.filter(({ indexOf }) => indexOf === undefined);
  if (own.length < 2 && random.once(own.length === 0 ? 1 : 10)) {
    const spec = specOf(request, random.once(2) ? { stream: 'NEW_IMAGE' } : {});
    const shards = 1 + random.below(150);
    return [{ kind: 'create-table', spec, uuid: request, createdAt: 1, shards, time }];
  }
  if (map.tables.length === 0) return [];
  const table = random.pick(map.tables);
  const { id, shards } = table;
  const some = (isDue: (shard: ShardRecord) => unknown) => {
    const share = 1 + random.below(2);
    return shards.filter((shard) => isDue(shard) && random.once(share));
  };
  const at = random.below(shards.length);
  const shard = (shards[at] as ShardRecord).id;
  const base = table.indexOf ?? id;
  const choices: (() => ControllerCommand[])[] = [
    () =>
      some(({ state }) => state === 'creating').map(({ id: one, epoch }) => ({
        kind: 'shard-serving',
        shard: one,
        epoch,
        time,
      })),
    () =>
      some(({ becomes }) => becomes).map(({ id: one, epoch }) => ({
        kind: 'shard-reshaped',
        shard: one,
        epoch,
        time,
      })),
    () =>
      some(({ movingTo }) => movingTo).map(({ id: one, epoch }) => ({
        kind: 'shard-moved',
        shard: one,
        epoch: epoch + 1,
        time,
      })),
    () => some(() => true).map(({ id: one }) => ({ kind: 'shard-gone', shard: one, time })),
    () => [{ kind: 'split-shard', shard, time }],
    () => [{ kind: 'merge-shards', shard, next: shards[at + 1]?.id ?? 0, time }],
    () => [{ kind: 'move-shard', shard, to: 1 + random.below(map.groups.length - 1), time }],
    () => settlingOf(map, table, random, time),
    () =>
      partsOf(
        table,
        some(() => true),
        random,
      ),
    () =>
      table.indexOf === undefined
        ? []
        : some(() => true).map(({ hashStart, hashEnd }) => ({
            kind: 'index-filled',
            index: id,
            hashStart,
            hashEnd,
          })),
  ];
  const rare: ControllerCommand[] = [
    { kind: 'delete-table', table: base, deletion: 'd', time },
    { kind: 'alter-table', request, table: base, set: { stream: 'NEW_IMAGE' }, clear: [], time },
    { kind: 'alter-table', request, table: base, set: {}, clear: ['stream'], time },
    { kind: 'expire-segments', before: time + random.below(300) },
    { kind: 'set-recovery', request, table: base, days: random.once(2) ? 3 : undefined },
    { kind: 'create-index', request, table: base, index: globalIndex('by'), time },
    { kind: 'delete-index', request, table: base, name: 'by', time },
    { kind: 'end-backup', cut: map.backups?.jobs[0]?.cut ?? 0, end: 'completed', time },
    { kind: random.once(2) ? 'leave' : 'join', request, groups: [] },
    { kind: 'join', request, groups: [{ id: 1 + random.below(8), nodes: ['n1'] }], time },
    { kind: 'add-node', node: random.pick(nodes(40)) },
    { kind: 'remove-node', request, node: random.pick(map.nodes).name },
    {
      kind: 'begin-backup',
      request,
      job: { id: request, name: 'b', header: FILE, isScheduled: false },
      folder: 'f',
      tables: [base],
      time,
    },
  ];
  return random.once(4) ? [random.pick(rare)] : random.pick(choices)();
}

function settlingOf(
  { streams = [] }: ClusterMap,
  { id, shards }: Table,
  random: SimRandom,
  time: number,
): ControllerCommand[] {
  const own = streams.filter(({ table }) => table === id);
  if (own.length === 0) return [];
  const [stream, isOn] = [random.pick(own).id, random.once(2)];
  return [...new Set(shards.map(({ group }) => group))]
    .filter(() => !random.once(4))
    .map((group) => ({
      kind: 'segments-settled',
      stream,
      isOn,
      time,
      shards: shards
        .filter((one) => one.group === group)
        .map(({ id: shard, epoch }) => ({ shard, epoch })),
    }));
}

/** Some parts end within their shards, and are extended later. Like those of a real scan, none is empty. */
function partsOf({ id: table, copies }: Table, shards: readonly ShardRecord[], random: SimRandom) {
  const copy = copies?.[0]?.id ?? 0;
  return [...shards, ...shards.slice(0, 3)].map(({ hashStart, hashEnd }): ControllerCommand => {
    const within = `${hashStart.slice(0, 8)}ffffffff`;
    const end = random.once(4) && within > hashStart ? within : hashEnd;
    const part = { hashStart, hashEnd: end, files: [], items: 1, bytes: random.below(9), stamp: 0 };
    return { kind: 'part-copied', table, copy, part };
  });
}
