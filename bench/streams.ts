/**
 * `npx tsx bench/streams.ts [--seconds 2] [--rounds 7] [--keys 10000] [--against TREE] [--data DIR] [--port N]` measures what a stream
 * with both images costs the writes of a table on three nodes, and how soon another node returns the record of an acknowledged write.
 * `--against` names a built tree of another revision, whose table without a stream takes part in each round. It needs wrk.
 */
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { quiet } from './harness/proc.ts';
import { giveUp, requireTools, run } from './harness/processes.ts';
import { MEASURES, median, medianRatio } from './harness/ratios.ts';
import { makeDirectory } from './harness/settings.ts';
import { row } from './harness/tables.ts';
import { type Measured, withCost } from './load/cost.ts';
import { rate } from './load/figures.ts';
import { DynamoDbSystem } from './systems/dynamodb-system.ts';
import { NODES, startFlotilla } from './systems/flotilla.ts';

const TREE = join(import.meta.dirname, '..');
const CONNECTIONS = 66;
/** The load beside which the delay of records is measured. */
const BESIDE_CONNECTIONS = 18;
const COLUMN = 32;
const BOTH_IMAGES = {
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
};

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '7' },
    keys: { type: 'string', default: '10000' },
    against: { type: 'string' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9600' },
  },
});
const numbers = [values.seconds, values.rounds, values.keys, values.port].map(Number);
if (!numbers.every((one) => Number.isSafeInteger(one) && one > 0))
  giveUp('--seconds, --rounds, --keys and --port are whole numbers');
const [seconds, rounds, keys, port] = numbers as [number, number, number, number];

requireTools([{ command: 'wrk', install: 'wrk' }]);
await run('npm', ['run', '--silent', 'build'], {}, TREE);
console.log(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`);
const settings = {
  table: 'bench',
  keys,
  valueBytes: 256,
  indexValues: 1_000_000_000,
  directory: makeDirectory(values.data),
};
const ours = await startFlotilla(settings, { name: 'no stream', tree: TREE, firstPort: port });
const theirs =
  values.against === undefined
    ? undefined
    : await startFlotilla(settings, {
        name: 'the other revision',
        tree: values.against,
        firstPort: port + 10,
      });
const ports = NODES.map((i) => port + i);
const [streamed, probed] = ['both-images', 'probed'].map(
  (table) => new DynamoDbSystem('both images', { ...settings, table }, ports, ours.nodes),
) as [DynamoDbSystem, DynamoDbSystem];
for (const table of [streamed, probed]) await table.createTable([], BOTH_IMAGES);
const pids = [...ours.system.pids, ...(theirs?.system.pids ?? [])];
const tables = [...(theirs ? [theirs.system] : []), ours.system, streamed];
for (const table of tables) {
  await table.fill();
  await table.load('put', CONNECTIONS, seconds);
}
await quiet(pids);

const figures = tables.map((): Measured[] => []);
for (let round = 0; round < rounds; round++) {
  for (const step of tables.keys()) {
    const i = (step + round) % tables.length;
    const table = tables[i] as DynamoDbSystem;
    figures[i]?.push(await withCost(table.pids, () => table.load('put', CONNECTIONS, seconds)));
  }
}
row(['writes'], ['a second', 'p50 ms', 'p99 ms', 'cpu µs/op', 'x above'], COLUMN);
for (const [i, all] of figures.entries()) {
  const middle = (of: (one: Measured) => number) => median(all.map(of));
  const ratio = medianRatio(all, figures[i - 1] ?? all, 'ops/s').toFixed(2);
  const times = [MEASURES.p50, MEASURES.p99, MEASURES.cpu].map((of) => middle(of).toFixed(1));
  row([tables[i]?.name ?? ''], [middle(rate).toFixed(0), ...times, ratio], COLUMN);
}

row(['until a record is read'], ['records', 'p50 ms', 'p99 ms'], COLUMN);
await reportDelays('at rest', quiet(pids));
const load = streamed.load('put', BESIDE_CONNECTIONS, 2 * seconds);
await reportDelays(`beside ${BESIDE_CONNECTIONS} writers`, Promise.resolve());
await load;
process.exit();

/** Writes one item again and again through the first node, and polls for each record through the second. */
async function reportDelays(name: string, ready: Promise<unknown>): Promise<void> {
  await ready;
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
  delays.sort((a, b) => a - b);
  const at = (share: number) => (delays[Math.floor(share * delays.length)] ?? 0).toFixed(1);
  row([name], [delays.length, at(0.5), at(0.99)], COLUMN);
}
