/** What a stream with both images costs small writes on three nodes, and how soon another node returns the record of a write. */

import { percentile } from './harness/ratios.ts';
import { PUBLISH, Run, SERVERS, TIMING } from './harness/run.ts';
import { BOTH_IMAGES } from './items/flotilla-store.ts';
import { sampleOf, withCost } from './load/cost.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { startFlotilla } from './systems/flotilla.ts';
import { WRK } from './systems/rivals.ts';

const CONNECTIONS = 66;
/** The load beside which the delay of records is measured. */
const BESIDE_CONNECTIONS = 18;

const run = new Run({
  name: 'streams',
  options: { keys: 10_000, ...TIMING, rounds: 7, compare: '', ...PUBLISH, ...SERVERS },
  tools: [WRK],
});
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

await reportDelays('at rest');
const load = streamed.load('put', BESIDE_CONNECTIONS, 2 * seconds);
await reportDelays(`beside ${BESIDE_CONNECTIONS} writers`);
await load;
await run.finish();

/** Writes one item again and again through the first node, and polls for each record through the second. */
async function reportDelays(name: string): Promise<void> {
  const TableName = 'probed';
  const write = () =>
    probed.call(0, 'PutItem', {
      TableName,
      Item: { pk: { S: 'a' }, at: { N: `${performance.now()}` } },
    });
  const { Table } = await probed.call<{ Table: { LatestStreamArn: string } }>(1, 'DescribeTable', {
    TableName,
  });
  const StreamArn = Table.LatestStreamArn;
  const { StreamDescription } = await probed.call<{
    StreamDescription: { Shards: { ShardId: string }[] };
  }>(1, 'DescribeStream', { StreamArn });
  const read = (ShardIterator: string) =>
    probed.call<{ Records: unknown[]; NextShardIterator: string }>(1, 'GetRecords', {
      ShardIterator,
    });
  let iterators = await Promise.all(
    StreamDescription.Shards.map(async ({ ShardId }) => {
      const place = { StreamArn, ShardId, ShardIteratorType: 'LATEST' };
      return (await probed.call<{ ShardIterator: string }>(1, 'GetShardIterator', place))
        .ShardIterator;
    }),
  );
  const delays: number[] = [];
  for (const end = performance.now() + 2_000 * seconds; performance.now() < end; ) {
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
