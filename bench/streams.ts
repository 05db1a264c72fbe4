import { GO } from './harness/needs.ts';
import { percentile } from './harness/ratios.ts';
import { PUBLISH, SERVERS, TURNS } from './harness/run.ts';
import type { RunOf, Scenario } from './harness/scenario.ts';
import { connectEach } from './load/driver.ts';
import { BOTH_IMAGES } from './systems/definitions.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { startFlotilla } from './systems/flotilla.ts';

const CONNECTIONS = 66;
/** The load beside which the delay of records is measured. */
const BESIDE_CONNECTIONS = 18;

const DEFAULTS = { keys: 10_000, ...TURNS, compare: '', ...PUBLISH, ...SERVERS };

export const streams: Scenario<typeof DEFAULTS> = {
  about:
    'Small writes with a [stream](#what-features-cost), and how soon another node returns a record.',
  defaults: DEFAULTS,
  tiny: ['--keys 500 --seconds 1 --rounds 1 --warm-up 1'],
  needs: [GO],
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
  // The table with the stream has a cluster of its own, which pays for its flushes.
  const streamed = await startFlotilla(settings, run.build('both images'), BOTH_IMAGES);
  const tables = [streamed.system];
  for (const build of [run.build('no stream'), ...(other ? [other] : [])])
    tables.push((await startFlotilla(settings, build)).system);
  for (const table of tables) await table.fill();
  await using players = await connectEach(tables, (table) =>
    table.connect({ action: 'put', connections: CONNECTIONS }),
  );
  await run.warmUp(players);
  await run.inTurns('writes', players);

  const { name, ports } = streamed.system;
  const probed = new DynamoDbSystem(name, { ...settings, table: 'probed' }, ports, streamed.nodes);
  await probed.createTable([], BOTH_IMAGES);
  await reportDelays(run, probed, 'at rest');
  await using writers = await streamed.system.connect({
    action: 'put',
    connections: BESIDE_CONNECTIONS,
  });
  await Promise.all([
    writers.takeTurn(2_000 * seconds),
    reportDelays(run, probed, `beside ${BESIDE_CONNECTIONS} writers`),
  ]);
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
