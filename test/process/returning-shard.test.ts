import { afterEach, expect, test } from 'vitest';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

const TABLE = 'large';
const ITEMS = 90;
const VALUE = 'x'.repeat(350_000);

interface Shard {
  readonly id: number;
  readonly group: number;
  readonly movingTo: number;
  readonly state: string;
  readonly becomes: string;
  readonly items: number;
}

let cluster: ProcessCluster;
let first: ClusterNode;
afterEach(() => cluster.stop());

async function shards() {
  const { tables } = await cluster.status(first);
  return tables[0]?.shards ?? [];
}

async function ask(command: object): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${first.httpPort}/_flotilla/commands`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(command),
  });
  expect(await answer.text()).toContain('done');
}

async function calm(what: string): Promise<void> {
  await until(what, async () =>
    (await shards()).every(({ movingTo, becomes }) => movingTo === 0 && becomes === ''),
  );
}

test('[K6] a half of a shard returns to a group that still deletes the whole, and nothing is lost', async () => {
  cluster = await ProcessCluster.start();
  [first] = cluster.nodes as [ClusterNode];
  await cluster.createTable(TABLE);
  const acknowledged = new Map<string, string>();
  for (let i = 0; i < ITEMS; i++) {
    const Item = { pk: { S: `${i}` }, v: { S: `${i} ${VALUE}` } };
    // A busy disk throttles now and then.
    await until('the item is written', async () => {
      return (await call(first.httpPort, 'PutItem', { TableName: TABLE, Item })).status === 200;
    });
    acknowledged.set(`${i}`, `${i} ${VALUE}`);
  }
  const moved = (await shards()).find(({ items }) => items > 10) as Shard;
  const to = (moved.group % 3) + 1;
  await ask({ kind: 'move-shard', shard: moved.id, to });
  await until('it has moved', async () =>
    (await shards()).some(({ id, group }) => id === moved.id && group === to),
  );
  const known = (await shards()).map(({ id }) => id);
  await ask({ kind: 'split-shard', shard: moved.id });
  await until('it is split', async () => !(await shards()).some(({ id }) => id === moved.id));
  const halves = (await shards()).filter(({ id }) => !known.includes(id));
  expect(halves).toHaveLength(2);
  await ask({ kind: 'move-shard', shard: halves[0]?.id, to: moved.group });
  await calm('the half is back');
  for (const node of cluster.nodes) {
    expect(cluster.process(node).isRunning).toBe(true);
    expect(cluster.process(node).stderr).not.toContain('has stopped');
    expect(await cluster.lost(node, TABLE, acknowledged)).toEqual([]);
  }
});
