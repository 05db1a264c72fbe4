import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { LAST_RELEASED, RELEASED, releasedTree } from '../../test/support/released.ts';
import { costOf } from '../growth/cost.ts';
import { ITEMS, TABLE } from '../growth/data.ts';
import { counts, someOf } from '../harness/options.ts';
import { quiet } from '../harness/proc.ts';
import { median } from '../harness/ratios.ts';
import { inRounds } from '../harness/rounds.ts';
import { BUILDS, PUBLISH, SERVERS, TREE } from '../harness/run.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { type Cluster, type ClusterNode, poll } from '../systems/cluster.ts';
import { SteadyPuts } from './steady-puts.ts';
import { WideTable } from './wide-table.ts';

/** The splits of one round. Each ends before the next one begins. */
const SPLITS = 4;
/** The bound for the cost of a change in the widest table, as a multiple of that in the narrowest. */
const GROWTH_MAX = 3;
const TURN_MS_MAX = 50;
const RESTORED = 'restored';

const DEFAULTS = {
  only: someOf(['costs', 'life', 'upgrade']),
  compared: counts(2_048, 64),
  shards: 16_384,
  /** The shards of the table that is upgraded from the last release. */
  upgraded: 2_000,
  rounds: 3,
  profile: BUILDS.profile,
  ...PUBLISH,
  ...SERVERS,
};

type WideRun = RunOf<typeof DEFAULTS>;

export const wide: Scenario<typeof DEFAULTS> = {
  about:
    'Four nodes with a table of thousands of shards. It compares the costs of a split and a backup between widths, and takes the widest table through its life beside 100 puts a second, of which none may fail. Another table is upgraded from the last release during a backup.',
  defaults: DEFAULTS,
  tiny: ['--compared 32,16 --shards 32 --upgraded 32 --rounds 1'],
  async play(run) {
    if (run.options.only.includes('costs')) await compareCosts(run);
    if (run.options.only.includes('life')) await playLife(run);
    if (run.options.only.includes('upgrade')) await playUpgrade(run);
  },
};

async function compareCosts(run: WideRun): Promise<void> {
  const subjects = run.options.compared.map((shards) => {
    const name = `${shards} shards`;
    return { name, shards, table: new WideTable(run, run.build(name)) };
  });
  for (const { table, shards } of subjects) {
    await table.start();
    await table.growTo(shards);
  }
  // The first round only warms up.
  const rounds = await inRounds(subjects, run.options.rounds + 1, async ({ table }) => {
    const { cluster } = table;
    const shards = await table.shards();
    await quiet(cluster.pids);
    const backup = await costOf(cluster, () => table.backUp());
    await quiet(cluster.pids);
    const splits = await costOf(cluster, async () => {
      for (const shard of shards.slice(0, SPLITS)) await table.split([shard], 1);
    });
    return {
      'KB of a split': splits.bytes / 1000 / SPLITS,
      'ms of a backup for each shard': backup.cpuMs / shards.length,
    };
  });
  const samples = rounds.map((all) => all.slice(1));
  run.record('costs', subjects, samples);
  for (const unit of ['KB of a split', 'ms of a backup for each shard'] as const) {
    const medians = samples.map((all) => median(all.map((sample) => sample[unit])));
    const ratio = (medians[0] ?? 0) / (medians.at(-1) ?? 0);
    run.targets.atMost(`${unit} grow by`, ratio, GROWTH_MAX, '×', 2);
  }
  for (const { table } of subjects) await table.cluster.remove();
}

async function playLife(run: WideRun): Promise<void> {
  const table = new WideTable(run, run.build());
  const { cluster } = table;
  const { client } = cluster;
  await table.start();
  await table.growTo(run.options.shards);
  const puts = new SteadyPuts(cluster, TABLE);
  const step = async (title: string, work: () => Promise<unknown>) => {
    puts.takeSlowest();
    const began = performance.now();
    const counted = () => work().then(() => run.options.shards);
    await (run.profiler?.measure(title, cluster.pids, counted) ?? counted());
    const seconds = (performance.now() - began) / 1000;
    const { putMs, turnMs } = puts.takeSlowest();
    const sample = { s: seconds, 'ms of the slowest put': putMs, 'ms of the longest turn': turnMs };
    run.record(title, [cluster], [[sample]]);
    run.targets.atMost(`${title}: the longest turn`, turnMs, TURN_MS_MAX, 'ms');
  };
  const count = (scan: object) => client.count({ ...scan, Select: 'COUNT' });

  await step('a stream', async () => {
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
    await cluster.alter('UpdateTable', TABLE, { StreamSpecification });
  });
  await step('recovery', async () => {
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
    await client.ask('UpdateContinuousBackups', {
      TableName: TABLE,
      PointInTimeRecoverySpecification,
    });
    const request = JSON.stringify({ TableName: TABLE });
    await poll('the table can be restored', async () =>
      (await client.send('DescribeContinuousBackups', request)).includes('LatestRestorable'),
    );
    await cluster.rest();
  });
  let BackupArn = '';
  const before = puts.acknowledged;
  await step('a backup', async () => {
    BackupArn = await table.backUp();
  });
  await step('a restore', async () => {
    await client.ask('RestoreTableFromBackup', { TargetTableName: RESTORED, BackupArn });
    await cluster.rest();
  });
  const restored = await count({ TableName: RESTORED });
  run.checks.atLeast('items of the restored table', restored, ITEMS + before);
  await step('a new index', () =>
    cluster.alter('UpdateTable', TABLE, {
      AttributeDefinitions: [{ AttributeName: 'v', AttributeType: 'S' }],
      GlobalSecondaryIndexUpdates: [
        {
          Create: {
            IndexName: 'by-value',
            KeySchema: [{ AttributeName: 'v', KeyType: 'HASH' }],
            Projection: { ProjectionType: 'KEYS_ONLY' },
          },
        },
      ],
    }),
  );
  if (!run.profiler)
    await step('a restart of each node', async () => {
      for (const node of cluster.nodes) await restart(cluster, node, puts);
    });

  puts.table = RESTORED;
  const written = puts.acknowledged;
  await puts.settled();
  const items = await count({ TableName: TABLE, ConsistentRead: true });
  run.checks.atLeast('items of the table', items, ITEMS + written);
  run.checks.equal(
    'entries of the index',
    await count({ TableName: TABLE, IndexName: 'by-value' }),
    items,
  );
  await step('DeleteTable', async () => {
    await client.ask('DeleteTable', { TableName: TABLE });
    await cluster.rest();
  });
  await judgePuts(run, puts);
  if (!run.profiler) await cluster.remove();
}

async function playUpgrade(run: WideRun): Promise<void> {
  const table = new WideTable(run, { ...run.build(), tree: releasedTree(RELEASED[LAST_RELEASED]) });
  const { cluster } = table;
  await table.start();
  await table.growTo(run.options.upgraded);
  const puts = new SteadyPuts(cluster, TABLE);
  const BackupArn = await table.beginBackup();
  const before = puts.acknowledged;
  const shown = async () => (await cluster.status('limit=0')).backups?.backups[0]?.done ?? 1;
  await poll('the backup has begun', async () => (await shown()) > 0);
  cluster.tree = TREE;
  for (const node of cluster.nodes) await restart(cluster, node, puts);
  await poll(
    'the level rises',
    async () => (await cluster.status('limit=0')).level === NEWEST_LEVEL,
  );
  run.record('the upgrade', [cluster], [[{ '% of the backup at its end': 100 * (await shown()) }]]);
  await table.untilComplete(BackupArn);
  await cluster.client.ask('RestoreTableFromBackup', { TargetTableName: RESTORED, BackupArn });
  await cluster.rest();
  const restored = await cluster.client.count({ TableName: RESTORED, Select: 'COUNT' });
  run.checks.atLeast('items of the backup that the upgrade has continued', restored, ITEMS);
  // The puts that were in flight at its cut may be in it.
  run.checks.atMost('the same', restored, ITEMS + before + 1_000);
  await judgePuts(run, puts);
  await cluster.remove();
}

async function restart(cluster: Cluster, node: ClusterNode, puts: SteadyPuts): Promise<void> {
  puts.spared = node;
  await puts.settled();
  await cluster.terminate(node);
  cluster.startNode(node);
  await cluster.ready(node);
  await poll(`${node.name} has caught up`, async () => {
    const { nodes } = await cluster.status('limit=0', node.port);
    return nodes.every(({ state }) => state === 'up');
  });
  puts.spared = undefined;
}

async function judgePuts(run: WideRun, puts: SteadyPuts): Promise<void> {
  await puts.stop();
  if (puts.failures.length > 0)
    console.log(`failed puts: ${[...new Set(puts.failures)].join('; ')}`);
  run.checks.equal('failed puts', puts.failures.length, 0);
  run.targets.equal('unfit nodes', puts.unfit.size, 0);
}
