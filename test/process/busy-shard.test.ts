import { expect, onTestFinished, test } from 'vitest';
import { cases } from '../tiers.ts';
import { type ClusterNode, call, FlotillaProcess, ProcessCluster, until } from './processes.ts';

const CLIENTS = 16;
/** The move takes some hundred parts. On a busy machine, each of them waits for the updates before it. */
const MOVE_MS_MAX = 180_000;
const TEXT = { S: 'x'.repeat(150_000) };

async function shardsOf(cluster: ProcessCluster) {
  return (await cluster.status(undefined, '?table=busy')).tables[0]?.shards ?? [];
}

/** A status counts no items in a group whose leader has not reported. */
async function shardWithItems(cluster: ProcessCluster) {
  let shards: Awaited<ReturnType<typeof shardsOf>> = [];
  await until('a shard has items', async () => {
    shards = (await shardsOf(cluster)).filter(({ items }) => items > 0);
    return shards.length > 0;
  });
  return shards[0] ?? expect.unreachable();
}

const LOADS = cases<[string, number]>(
  [['one item of 150 KB', 1]],
  [['a hundred items of 150 KB', 100]],
);

test.each(LOADS)(
  '[C12] a shard moves while 16 clients update %s',
  { timeout: 300_000 },
  async (_, items) => {
    const cluster = await ProcessCluster.start();
    onTestFinished(() => cluster.stop());
    const [node] = cluster.nodes as [ClusterNode];
    const { httpPort } = node;
    await cluster.createTable('busy', true);
    await cluster.createTable('quiet');
    // All items have one partition key, and so are in one shard.
    const keyOf = (number: number) => ({ pk: { S: 'hot' }, sk: { S: `${number % items}` } });
    for (let i = 0; i < items; i++) {
      const put = { TableName: 'busy', Item: { ...keyOf(i), text: TEXT } };
      await until(
        'the item is written',
        async () => (await call(httpPort, 'PutItem', put)).status === 200,
      );
    }
    const shard = await shardWithItems(cluster);

    let isOver = false;
    let sent = 0;
    let written = 0;
    const failures = new Set<unknown>();
    const clients = Array.from({ length: CLIENTS }, async () => {
      while (!isOver) {
        const { status, body } = await call(httpPort, 'UpdateItem', {
          TableName: 'busy',
          Key: keyOf(sent++),
          UpdateExpression: 'ADD n :one',
          ExpressionAttributeValues: { ':one': { N: '1' } },
        });
        if (status === 200) written++;
        else if (!String(body['__type']).endsWith('ThrottlingException'))
          failures.add(body['__type']);
      }
    });
    const neighbour = (async () => {
      while (!isOver) {
        const put = { TableName: 'quiet', Item: { pk: { S: `${sent}` } } };
        const { status, body } = await call(httpPort, 'PutItem', put);
        if (status !== 200) failures.add(`quiet: ${body['__type']}`);
      }
    })();
    try {
      await until('the load has begun', () => written > 100);
      const to = (shard.group % 3) + 1;
      const endpoint = `http://127.0.0.1:${httpPort}`;
      const move = new FlotillaProcess([
        'shards',
        'move',
        `${shard.id}`,
        '--to',
        `${to}`,
        '--endpoint',
        endpoint,
      ]);
      expect((await move.finished).code).toBe(0);
      const hasMoved = async () =>
        (await shardsOf(cluster)).some(({ id, group }) => id === shard.id && group === to);
      await expect.poll(hasMoved, { timeout: MOVE_MS_MAX, interval: 250 }).toBe(true);
    } finally {
      isOver = true;
      await Promise.all([...clients, neighbour]);
    }
    expect([...failures]).toEqual([]);
    let sum = 0;
    for (let i = 0; i < items; i++) {
      const { body } = await call(httpPort, 'GetItem', {
        TableName: 'busy',
        Key: keyOf(i),
        ConsistentRead: true,
      });
      sum += Number((body['Item'] as { n?: { N: string } }).n?.N ?? 0);
    }
    expect(sum).toBe(written);
  },
);
