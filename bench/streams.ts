import { WRK } from './harness/needs.ts';
import { percentile } from './harness/ratios.ts';
import { PUBLISH, SERVERS, TIMING } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { sampleOf, withCost } from './load/cost.ts';
import { BOTH_IMAGES } from './systems/definitions.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { startFlotilla } from './systems/flotilla.ts';

const CONNECTIONS = 66;
/** The load beside which the delay of records is measured. */
const BESIDE_CONNECTIONS = 18;

const DEFAULTS = { keys: 10_000, ...TIMING, rounds: 7, compare: '', ...PUBLISH, ...SERVERS };

export const streams: Scenario<typeof DEFAULTS> = {
  about:
    'Small writes with a [stream](#what-features-cost), and how soon another node returns a record.',
  defaults: DEFAULTS,
  tiny: ['--keys 500 --seconds 1 --rounds 1 --warm-up 1'],
  needs: [WRK],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { keys, seconds } = run.options;
  const settings = {
    table: 'bench',
    keys,
    valueBytes: 256,
    indexValues: 1e9,
    directory: run.directory,
  };
  const [, other] = await run.builds();
  const ours = await startFlotilla(settings, run.build('no stream'));
  const theirs = other ? [(await startFlotilla(settings, other)).system] : [];
  const { ports } = ours.system;
  const [streamed, probed] = ['both-images', 'probed'].map(
    (table) => new DynamoDbSystem('both images', { ...settings, table }, ports, ours.nodes),
  ) as [DynamoDbSystem, DynamoDbSystem];
  for (const table of [streamed, probed]) await table.createTable([], BOTH_IMAGES);
  const tables = [streamed, ours.system, ...theirs];
  for (const table of tables) await table.fill();
  await run.warmUp(tables, (table, length) => table.load('put', CONNECTIONS, length));
  await run.compare('writes', tables, (table) =>
    withCost(table.pids, () => table.load('put', CONNECTIONS, seconds)).then(sampleOf),
  );

  await reportDelays(run, probed, 'at rest');
  const load = streamed.load('put', BESIDE_CONNECTIONS, 2 * seconds);
  await reportDelays(run, probed, `beside ${BESIDE_CONNECTIONS} writers`);
  await load;
}

/** Writes one item again and again through the first node, and polls for each record through the second. */
async function reportDelays(
  run: RunOf<typeof DEFAULTS>,
  probed: DynamoDbSystem,
  name: string,
): Promise<void> {
  const TableName = 'probed';
  const write = () =>
    probed.client.ask(
      'PutItem',
      { TableName, Item: { pk: { S: 'a' }, at: { N: `${performance.now()}` } } },
      0,
    );
  const ask = <Body>(operation: string, content: object) =>
    probed.client.ask<Body>(operation, content, 1);
  const { Table } = await ask<{ Table: { LatestStreamArn: string } }>('DescribeTable', {
    TableName,
  });
  const StreamArn = Table.LatestStreamArn;
  const { StreamDescription } = await ask<{
    StreamDescription: { Shards: { ShardId: string }[] };
  }>('DescribeStream', { StreamArn });
  const read = (ShardIterator: string) =>
    ask<{ Records: unknown[]; NextShardIterator: string }>('GetRecords', {
      ShardIterator,
    });
  let iterators = await Promise.all(
    StreamDescription.Shards.map(async ({ ShardId }) => {
      const place = { StreamArn, ShardId, ShardIteratorType: 'LATEST' };
      return (await ask<{ ShardIterator: string }>('GetShardIterator', place)).ShardIterator;
    }),
  );
  const delays: number[] = [];
  for (const end = performance.now() + 2_000 * run.options.seconds; performance.now() < end; ) {
    await write();
    const acknowledgedAt = performance.now();
    for (let isFound = false; !isFound; ) {
      const pages = await Promise.all(iterators.map(read));
      const found = pages.filter(({ Records }) => Records.length > 0);
      isFound = found.length > 0;
      // The item is in one shard, which is known after its first record.
      iterators = (isFound ? found : pages).map(({ NextShardIterator }) => NextShardIterator);
    }
    delays.push(performance.now() - acknowledgedAt);
  }
  const sample = { 'p50 ms': percentile(delays, 0.5), 'p99 ms': percentile(delays, 0.99) };
  run.record(`until a record is read, ${name}`, [probed], [[sample]]);
}
