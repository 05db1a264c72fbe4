import { once } from 'node:events';
import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { type ClusterNode, call, FlotillaProcess, ProcessCluster, until } from './processes.ts';

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

const get = ({ httpPort }: ClusterNode, path: string) =>
  fetch(`http://127.0.0.1:${httpPort}${path}`);
const isReady = async (node: ClusterNode) => (await get(node, '/readyz')).ok;

async function put({ httpPort }: ClusterNode, key: string) {
  const answer = await call(httpPort, 'PutItem', { TableName: 'ships', Item: { pk: { S: key } } });
  expect(answer.body).toEqual({});
  return answer;
}

test('[C5] [O1] three nodes shrink to one by the commands of the manual', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable('ships');
  const [n1, n2, last] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  for (let i = 0; i < 20; i++) await put(last, `${i}`);
  const endpoint = ['--endpoint', `http://127.0.0.1:${last.httpPort}`];
  const nodes = (...args: string[]) =>
    new FlotillaProcess(['nodes', ...args, ...endpoint]).finished;
  for (const node of [n1, n2]) {
    expect(await nodes('drain', node.name)).toMatchObject({ code: 0 });
    await until(
      `${node.name} is removed`,
      async () => (await nodes('remove', node.name)).code === 0,
    );
    const { code, stderr } = await cluster.process(node).exited();
    expect([code, stderr]).toEqual([1, expect.stringContaining('was removed from cluster')]);
  }
  await cluster.process(last).end('SIGKILL');
  cluster.startNode(last);
  await cluster.ready([last]);
  await put(last, 'alone');
  expect((await cluster.scan(last, 'ships')).size).toBe(21);
  await until('it is ready', () => isReady(last));
});

test('[O1] [H5] signals during a start and twice, in a linked directory with spaces and umlauts', async () => {
  cluster = await ProcessCluster.create(1);
  cluster.nodeArguments = ['--stop-delay', '60s'];
  const [plain] = cluster.nodes as [ClusterNode];
  const node = { ...plain, directory: `${plain.directory} über Link` };
  mkdirSync(`${plain.directory} größere Platte`);
  symlinkSync(`${plain.directory} größere Platte`, node.directory);
  const starting = cluster.startNode(node);
  await until('the start has begun', () => existsSync(join(node.directory, 'lock')));
  await starting.end('SIGTERM');

  const running = cluster.startNode(node);
  await cluster.ready();
  await cluster.createTable('ships');
  expect(await isReady(node)).toBe(true);
  running.child.kill('SIGTERM');
  await until('it is not ready', async () => !(await isReady(node)));
  expect((await get(node, '/livez')).status).toBe(200);
  expect((await put(node, 'late')).headers.connection).toBe('close');
  expect(await running.end('SIGTERM')).toMatchObject({ code: 1 });

  cluster.startNode(node);
  await cluster.ready();
  expect([...(await cluster.scan(node, 'ships')).keys()]).toEqual(['late']);
});

test('[B3] 3 000 idle connections keep a node neither from serving nor from stopping', async () => {
  cluster = await ProcessCluster.start(1);
  const [node] = cluster.nodes as [ClusterNode];
  const idle: Socket[] = [];
  try {
    while (idle.length < 3_000) {
      const some = Array.from({ length: 100 }, () => connect(node.httpPort, '127.0.0.1'));
      idle.push(...some.map((socket) => socket.on('error', () => {}).resume()));
      await Promise.all(some.map((socket) => once(socket, 'connect')));
    }
    await cluster.createTable('ships');
    await put(node, 'served');
    expect(idle.filter(({ destroyed }) => destroyed)).toHaveLength(0);
    expect(await cluster.process(node).end('SIGTERM')).toMatchObject({ code: 0 });
  } finally {
    for (const socket of idle) socket.destroy();
  }
});
