import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { DynamoDB, waitUntilTableExists, waitUntilTableNotExists } from '@aws-sdk/client-dynamodb';
import type { Options } from '../harness/options.ts';
import type { Scenario } from '../harness/scenario.ts';
import { row } from '../harness/tables.ts';
import { definitionOf, TAGGED } from '../systems/definitions.ts';
import { Histogram } from './load/histogram.ts';
import { PLAIN_STAGE } from './options.ts';
import { onStage, progress, type Stage } from './stage.ts';

const COLUMN = 44;
/** The waiters of the SDK sleep for 20 s if their first look is in vain. They are aborted before, which is a miss. */
const WAITER_MS = 15_000;
/** Keeps one core busy until its parent is gone. */
const SPIN =
  'const parent = process.ppid; while (process.ppid === parent) for (let i = 0; i < 1e8; i++);';

const DEFAULTS = { ...PLAIN_STAGE, times: 1_000, idle: false };

export const races: Scenario<typeof DEFAULTS> = {
  about:
    'The sequences that tests of applications rely on, such as CreateTable then PutItem, or a write then a Query of a global index. Other processes keep all cores busy, unless `--idle` is given. No request is repeated, and no sequence may fail.',
  defaults: DEFAULTS,
  tiny: ['--times 3 --idle'],
  play: onStage(perform, () => ({ flags: ['--wait-for-indexes'] })),
};

async function perform({
  cluster,
  options,
  checks,
}: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const clients = cluster.ports.map(
    (port) =>
      new DynamoDB({
        endpoint: `http://127.0.0.1:${port}`,
        region: 'local',
        credentials,
        maxAttempts: 1,
      }),
  );
  const tally = new Tally();
  await clients[0]?.createTable(TAGGED);
  const spinners = Array.from({ length: options.idle ? 0 : availableParallelism() }, () =>
    spawn(process.execPath, ['-e', SPIN], { stdio: 'ignore' }),
  );
  const began = performance.now();
  for (let round = 0; round < options.times; round++) {
    const client = clients[round % clients.length] as DynamoDB;
    await tableRaces(client, `races-${round}`, tally);
    await indexRaces(client, round, tally);
    if ((round + 1) % 50 === 0) progress(`${round + 1} of ${options.times} rounds`);
  }
  for (const spinner of spinners) spinner.kill();
  console.log(`${options.times} rounds took ${((performance.now() - began) / 1000).toFixed(0)} s`);
  row(['sequence'], ['p50 ms', 'p99 ms'], COLUMN);
  for (const [name, { misses, durations }] of tally.sequences) {
    row(
      [name],
      [0.5, 0.99].map((share) => durations.percentileMs(share).toFixed(1)),
      COLUMN,
    );
    checks.atMost(`misses: ${name}`, misses, 0);
  }
}

async function tableRaces(client: DynamoDB, TableName: string, tally: Tally): Promise<void> {
  const create = () => client.createTable(definitionOf(TableName));
  const remove = () => client.deleteTable({ TableName });
  const waiter = () => ({ client, maxWaitTime: 60, abortSignal: AbortSignal.timeout(WAITER_MS) });
  await tally.play('CreateTable, PutItem', async () => {
    await create();
    await client.putItem({ TableName, Item: { pk: { S: 'first' } } });
  });
  await tally.play('DeleteTable, CreateTable, waiter', async () => {
    await remove();
    await create();
    await waitUntilTableExists(waiter(), { TableName });
  });
  await tally.play('DeleteTable, waiter', async () => {
    await remove();
    await waitUntilTableNotExists(waiter(), { TableName });
  });
}

async function indexRaces(client: DynamoDB, round: number, tally: Tally): Promise<void> {
  const { TableName } = TAGGED;
  const tag = { S: `tag ${round}` };
  const keyOf = (name: string) => ({ pk: { S: `${name} ${round}` } });
  const itemOf = (name: string) => ({ ...keyOf(name), tag });
  const shows = async (...names: readonly string[]) => {
    const { Items = [] } = await client.query({
      TableName,
      IndexName: 'by-tag',
      KeyConditionExpression: 'tag = :tag',
      ExpressionAttributeValues: { ':tag': tag },
    });
    const found = Items.map(({ pk }) => pk?.S?.split(' ')[0]).sort();
    if (found.join() !== names.join()) throw new Error(`the index has (${found}), not (${names})`);
  };
  await tally.play('PutItem, Query of an index', async () => {
    await client.putItem({ TableName, Item: itemOf('a') });
    await shows('a');
  });
  await tally.play('DeleteItem, Query of an index', async () => {
    await client.deleteItem({ TableName, Key: keyOf('a') });
    await shows();
  });
  await tally.play('BatchWriteItem, Query of an index', async () => {
    const puts = ['b', 'c'].map((name) => ({ PutRequest: { Item: itemOf(name) } }));
    await client.batchWriteItem({ RequestItems: { [TableName]: puts } });
    await shows('b', 'c');
  });
  await tally.play('TransactWriteItems, Query of an index', async () => {
    const removal = { Delete: { TableName, Key: keyOf('b') } };
    await client.transactWriteItems({
      TransactItems: [removal, { Put: { TableName, Item: itemOf('d') } }],
    });
    await shows('c', 'd');
  });
  await tally.play('Query of an index after no write', () => shows('c', 'd'));
}

/** The misses and durations of each sequence. */
class Tally {
  readonly sequences = new Map<string, { misses: number; readonly durations: Histogram }>();

  async play(name: string, sequence: () => Promise<void>): Promise<void> {
    const counts = this.sequences.get(name) ?? { misses: 0, durations: new Histogram() };
    this.sequences.set(name, counts);
    const began = performance.now();
    await sequence().catch((error: unknown) => {
      counts.misses++;
      progress(`${name}: ${error}`);
    });
    counts.durations.add(1000 * (performance.now() - began));
  }
}
