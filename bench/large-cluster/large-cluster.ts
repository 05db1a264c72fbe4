import { spawnSync } from 'node:child_process';
import { getHeapStatistics } from 'node:v8';
import type { Machine } from '../../src/sim/index.ts';
import { globalIndex } from '../../src/sim/items.ts';
import { specOf } from '../../test/support/world.ts';
import { built } from '../harness/built.ts';
import { someOf } from '../harness/options.ts';
import { median } from '../harness/ratios.ts';
import { PUBLISH } from '../harness/run.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { Clients } from './clients.ts';
import { Meter, type Usage } from './meter.ts';
import { REPLACE_AFTER_MS, Stage } from './stage.ts';

const TABLE = 'wide';
const INDEXES = [
  { name: 'by-a', key: 'a' },
  { name: 'by-b', key: 'b' },
];
const IDLE_MS = 5_000;
const FEW_NODES = 12;
const BYTES_PER_NODE_AND_SHARD_MAX = 500;
const IDLE_CHUNKS_GROWTH_MAX = 3;
const MINUTES_MAX = 30;
const MEMORY_MB_MAX = 16_000;
/** One heap holds all nodes. */
const HEAP_MB_PER_NODE = 20;
/**
 * V8 collects when the heap or the buffers have grown by a quarter. Otherwise it marks the whole heap after every 64 MiB of new buffers, which
 * takes most of the time. Letting both grow further saves a quarter of the time, and costs a tenth more memory.
 */
const RARE_COLLECTIONS = [
  '--external-memory-accounted-in-global-limit',
  '--external-memory-max-growing-factor=1.25',
  '--heap-growing-percent=25',
  '--no-memory-reducer',
];

/** With a fixed threshold, glibc returns large buffers to the system. Otherwise its heap keeps gigabytes of holes. */
const ALLOCATOR = { MALLOC_MMAP_THRESHOLD_: `${128 * 1024}` };

const DEFAULTS = {
  only: someOf(['traffic', 'life']),
  /** The nodes of the cluster whose traffic is counted. */
  counted: 120,
  nodes: 512,
  processes: 16,
  groups: 5_000,
  shards: 20_000,
  seed: 1,
  ...PUBLISH,
};

type LargeRun = RunOf<typeof DEFAULTS>;

export const largeCluster: Scenario<typeof DEFAULTS> = {
  about:
    'Hundreds of simulated nodes. It counts the traffic of an idle cluster, of CreateTable and of a backup. Then it takes a cluster with a wide table through the loss of a host and of a zone, a join, a drain and a power cut, beside clients that check their results.',
  defaults: DEFAULTS,
  tiny: ['--counted 24 --nodes 64 --processes 8 --groups 256 --shards 1024'],
  async play(run) {
    const { only, nodes } = run.options;
    if (only.includes('life')) needHeap(HEAP_MB_PER_NODE * nodes);
    if (only.includes('traffic')) await countTraffic(run);
    if (only.includes('life')) await playLife(run);
  },
};

/** Runs the command again if the heap of this process may not grow that large. */
function needHeap(megabytes: number): void {
  if (getHeapStatistics().heap_size_limit >= megabytes * 2 ** 20) return;
  const flags = [`--max-old-space-size=${megabytes}`, '--max-semi-space-size=128'];
  const rare = [...RARE_COLLECTIONS, `--initial-old-space-size=${Math.round(megabytes / 2)}`];
  if (spawnSync(process.execPath, [...rare, '--eval', '']).status === 0) flags.push(...rare);
  else console.log('With Node.js 26, this takes a fraction of the time.');
  const args = [...process.execArgv, ...flags, ...process.argv.slice(1)];
  const env = { ...ALLOCATOR, ...process.env };
  process.exit(spawnSync(process.execPath, args, { stdio: 'inherit', env }).status ?? 1);
}

function record(run: LargeRun, title: string, usage: Usage): Usage {
  const { maps, bytes, virtualSeconds, realSeconds, longestTurnsMs } = usage;
  const sample = {
    maps,
    MB: bytes / 1e6,
    'virtual s': virtualSeconds,
    'real s': realSeconds,
    "ms of the median node's longest turn": median(longestTurnsMs),
    'ms of the longest turn': longestTurnsMs.at(-1) ?? 0,
  };
  run.record(title, [{ name: 'Flotilla' }], [[sample]]);
  return usage;
}

async function backUp(stage: Stage, clients: Clients): Promise<string> {
  const request = { TableName: TABLE, BackupName: 'large' };
  type Created = { readonly BackupDetails: { readonly BackupArn: string } };
  const created = await stage.world.settle(clients.ask<Created>('CreateBackup', request));
  await stage.until('the backup ends', () => stage.map.backups?.jobs.length === 0);
  return created.BackupDetails.BackupArn;
}

async function countTraffic(run: LargeRun): Promise<void> {
  const sim = await built();
  const chunks: number[] = [];
  for (const nodes of [FEW_NODES, run.options.counted]) {
    const stage = new Stage(sim, nodes, 1, run.options.seed);
    const { world } = stage;
    const [meter, clients] = [new Meter(world), new Clients(world, TABLE)];
    const phase = async (title: string, work: () => Promise<unknown>) =>
      record(run, `${nodes} nodes: ${title}`, await meter.measure(work));
    await phase('forming', () => stage.form());
    await world.run(3 * IDLE_MS);
    const idle = await phase('idle', () => world.run(IDLE_MS));
    chunks.push(idle.chunks / nodes / idle.virtualSeconds);
    const judge = async (title: string, work: () => Promise<unknown>) => {
      const { bytes, virtualSeconds } = await phase(title, async () => {
        await work();
        await stage.rest();
      });
      const own = bytes - (idle.bytes * virtualSeconds) / idle.virtualSeconds;
      const each = own / nodes / (stage.map.tables[0]?.shards.length ?? 0);
      if (nodes !== FEW_NODES)
        run.targets.atMost(
          `bytes of ${title} for each node and shard`,
          each,
          BYTES_PER_NODE_AND_SHARD_MAX,
        );
    };
    await judge('CreateTable', () =>
      world.settle(
        clients.ask('CreateTable', {
          TableName: TABLE,
          BillingMode: 'PAY_PER_REQUEST',
          KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
          AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
        }),
      ),
    );
    clients.start();
    await world.run(IDLE_MS);
    await world.settle(clients.finish([]));
    await world.run(3 * IDLE_MS);
    await judge('a backup', () => backUp(stage, clients));
    run.checks.equal(`${nodes} nodes: wrong responses`, clients.mistakes.length, 0);
  }
  const [few = 0, many = 0] = chunks;
  run.targets.atMost(
    'the chunks of an idle node grow by',
    many / few,
    IDLE_CHUNKS_GROWTH_MAX,
    '×',
    2,
  );
}

async function playLife(run: LargeRun): Promise<void> {
  const { nodes, processes, groups, shards, seed } = run.options;
  const began = performance.now();
  const stage = new Stage(await built(), Math.ceil(nodes / processes), processes, seed);
  const { world } = stage;
  const [meter, clients] = [new Meter(world), new Clients(world, TABLE)];
  const phase = async (title: string, work: () => Promise<unknown>) =>
    record(run, title, await meter.measure(work));
  const isServed = async (title: string) => {
    const before = clients.acknowledged;
    await world.run(IDLE_MS);
    run.checks.atLeast(`puts ${title}`, clients.acknowledged - before, 1);
  };

  await phase('forming', () => stage.form());
  await phase('new groups', () => stage.addGroups(groups));
  await phase('CreateTable', async () => {
    const globalIndexes = INDEXES.map(({ name, key }) => ({
      ...globalIndex(name),
      partitionKey: [{ name: key, type: 'S' } as const],
    }));
    const spec = specOf(TABLE, { globalIndexes, stream: 'NEW_AND_OLD_IMAGES' });
    const time = world.time.wall;
    await stage.command({ kind: 'create-table', spec, uuid: TABLE, createdAt: time, time, shards });
    await stage.rest();
  });
  clients.start();
  await phase('recovery', async () => {
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
    const request = { TableName: TABLE, PointInTimeRecoverySpecification };
    await world.settle(clients.ask('UpdateContinuousBackups', request));
    await stage.until('the archive has a base', () => !!stage.map.tables[0]?.archive?.isRestorable);
  });
  await phase('a backup', async () => {
    const { items } = clients;
    const BackupArn = await backUp(stage, clients);
    type Described = { BackupDescription: { SourceTableDetails: { ItemCount: number } } };
    const described = await world.settle(clients.ask<Described>('DescribeBackup', { BackupArn }));
    run.checks.atLeast(
      'items of the backup',
      described.BackupDescription.SourceTableDetails.ItemCount,
      items,
    );
  });
  const lost = world.machines.findLast(({ name, first }) => name === first) as Machine;
  await phase('a host is lost', async () => {
    world.powerOff(...world.hostMates(lost.name));
    await isServed('without a host');
    await stage.remove(lost.name);
  });
  await phase('a zone is lost, and returns', async () => {
    const zone = world.leader(0)?.zone;
    const names = world.machines.filter((one) => one.zone === zone).map(({ name }) => name);
    world.powerOff(...names);
    await world.run(Math.min(IDLE_MS, REPLACE_AFTER_MS / 4));
    await isServed('without a zone');
    await stage.restart(names);
  });
  await phase('a host joins', async () => {
    const names = await stage.addHost(lost.zone);
    run.checks.atLeast('replicas of the new host', stage.replicasOn(names), names.length);
  });
  await phase('a host is drained', async () => {
    await stage.command({ kind: 'drain-node', node: 'n4' });
    await stage.remove('n4');
  });
  await phase('a power cut', async () => {
    const names = world.machines.map(({ name }) => name);
    world.powerOff(...names);
    await stage.restart(names);
    await isServed('after the power cut');
  });
  await phase('the last reads', () => world.settle(clients.finish(INDEXES)));

  for (const mistake of clients.mistakes.slice(0, 10)) console.log(mistake);
  run.checks.equal('wrong responses', clients.mistakes.length, 0);
  run.checks.equal('nodes that have failed', world.failures.length, 0);
  run.checks.equal('failed backups', stage.map.backups?.failures.length ?? 0, 0);
  run.targets.atMost(
    'the whole scenario',
    (performance.now() - began) / 60_000,
    MINUTES_MAX,
    'minutes',
    1,
  );
  run.targets.atMost('its memory', process.resourceUsage().maxRSS / 1000, MEMORY_MB_MAX, 'MB');
}
