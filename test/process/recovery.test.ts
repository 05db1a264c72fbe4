import { expect, onTestFinished, test } from 'vitest';
import { type ClusterNode, call, FlotillaProcess, ProcessCluster, until } from './processes.ts';

type Five = [ClusterNode, ClusterNode, ClusterNode, ClusterNode, ClusterNode];

const TIMEOUT_MS = 60_000;
const ITEMS = new Map(Array.from({ length: 500 }, (_, i) => [`k${i}`, `v${i}`]));

function flotilla({ httpPort }: ClusterNode, ...args: string[]) {
  return new FlotillaProcess([...args, '--endpoint', `http://127.0.0.1:${httpPort}`]).finished;
}

async function fill({ httpPort }: ClusterNode, table: string): Promise<void> {
  for (const [pk, v] of ITEMS) {
    const put = { TableName: table, Item: { pk: { S: pk }, v: { S: v } } };
    await until(
      `${pk} is written`,
      async () => (await call(httpPort, 'PutItem', put)).status === 200,
    );
  }
}

test('[C10] [C11] nodes forget keeps the items of a split that the controller has missed, and names the hole of a missed table', {
  timeout: 300_000,
}, async () => {
  const cluster = await ProcessCluster.create(5);
  onTestFinished(() => cluster.stop());
  const [n1, n2, n3, , n5] = cluster.nodes as Five;
  for (const node of cluster.nodes) cluster.startNode(node);
  await cluster.ready();
  await cluster.createTable('ships');
  await fill(n5, 'ships');
  // The lag is null if n1 has not reported, and is measured against the followers if the leader has not.
  await until('n1 has all items', async () =>
    (await cluster.status(n5)).groups.every(
      ({ leader, lag }) => !('n1' in lag) || (leader !== '' && lag['n1'] === 0),
    ),
  );

  // Group 3 is on n3, n4 and n5, and keeps its majority.
  await cluster.process(n1).end('SIGTERM');
  const shards = async () => (await cluster.status(n5)).tables[0]?.shards ?? [];
  const shard = (await shards()).find(({ group }) => group === 3);
  expect((await flotilla(n5, 'shards', 'split', `${shard?.id}`)).code).toBe(0);
  await until('the shard is split', async () => (await shards()).length === 6, TIMEOUT_MS);
  await call(n5.httpPort, 'CreateTable', {
    TableName: 'later',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  });
  await fill(n5, 'later');

  for (const node of [n2, n3]) await cluster.process(node).end('SIGKILL');
  cluster.startNode(n1);
  const hole = /table later has a hole: the hashes [0-9a-f]{16} to [0-9a-f]{16}/;
  await expect
    .poll(async () => (await flotilla(n1, 'nodes', 'forget', 'n2', 'n3')).stderr, {
      timeout: TIMEOUT_MS,
    })
    .toMatch(hole);
  const forgotten = await flotilla(n1, 'nodes', 'forget', 'n2', 'n3', '--lose-data');
  expect(forgotten).toMatchObject({ code: 0, stdout: expect.stringMatching(hole) });

  const doctor = () => flotilla(n5, 'doctor', '--checks', 'shards');
  // With its old map, n5 finds the same hole as a missing shard, which cannot be reopened.
  const onlyHole =
    /^problem +shards +table later has a hole[^\n]*\n[^\n]*flotilla shards reopen \d+[^\n]*\n$/;
  await expect
    .poll(doctor, { timeout: TIMEOUT_MS })
    .toMatchObject({ code: 1, stdout: expect.stringMatching(onlyHole) });
  expect(await cluster.lost(n1, 'ships', ITEMS)).toEqual([]);

  const [, lost = ''] = /flotilla shards reopen (\d+)/.exec((await doctor()).stdout) ?? [];
  expect(await flotilla(n5, 'shards', 'reopen', '--table', 'later')).toMatchObject({
    code: 0,
    stdout: `shard ${lost} will be served again, without the items that were lost\n`,
  });
  await expect.poll(doctor, { timeout: TIMEOUT_MS }).toMatchObject({ code: 0 });
  expect((await flotilla(n5, 'shards', 'reopen', lost)).stderr).toContain(`${lost} is not lost`);
  // The hole was one of five shards.
  const gone = await cluster.lost(n1, 'later', ITEMS);
  expect(gone.length).toBeGreaterThan(0);
  expect(gone.length).toBeLessThan(0.3 * ITEMS.size);
  await fill(n1, 'later');
  expect(await cluster.lost(n5, 'later', ITEMS)).toEqual([]);
});
