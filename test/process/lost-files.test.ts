import {
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import {
  type ClusterNode,
  call,
  doctorAt,
  FlotillaProcess,
  isReadyAt,
  ProcessCluster,
  until,
} from './processes.ts';
import { Writers } from './writers.ts';

const TABLE = 'loads';

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

/** A file and its copy, as a careless hand or a file system check removes them. */
function lose({ directory }: ClusterNode, name: string): void {
  for (const file of [name, `${name}.copy`]) rmSync(join(directory, file), { force: true });
}

test('[F8] [C7] a node that lacks a small file deletes nothing: it asks the others, or says which one', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable(TABLE);
  const writers = new Writers(cluster.nodes, TABLE, 12, 'before');
  await writers.goOn(300);
  const { acknowledged } = await writers.stop();
  const [first, , third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];

  // All nodes at once: what each held is all that there is.
  for (const node of cluster.nodes) await cluster.process(node).end('SIGKILL');
  for (const node of cluster.nodes) {
    lose(node, 'replicas');
    cluster.startNode(node);
  }
  await cluster.ready();
  for (const node of cluster.nodes) {
    expect(await cluster.lost(node, TABLE, acknowledged)).toEqual([]);
  }

  await cluster.process(third).end('SIGTERM');
  lose(third, 'cluster');
  const kept = readdirSync(third.directory);
  const refused = await cluster.startNode(third).finished;
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/cluster/);
  expect(readdirSync(third.directory)).toEqual(expect.arrayContaining(kept));
  // The record is the same on every node.
  copyFileSync(join(first.directory, 'cluster'), join(third.directory, 'cluster'));
  cluster.startNode(third);
  await cluster.ready();
  expect(await cluster.lost(third, TABLE, acknowledged)).toEqual([]);
});

test.each<[string, (directory: string) => void, string]>([
  ['deleted', (directory) => rmSync(directory, { recursive: true, maxRetries: 5 }), 'is gone'],
  [
    'replaced by a copy',
    (directory) => {
      const filter = (path: string) => !/(lock|\.new)$/.test(path);
      cpSync(directory, `${directory}.copy`, { recursive: true, filter });
      renameSync(directory, `${directory}.old`);
      renameSync(`${directory}.copy`, directory);
    },
    'was replaced',
  ],
])(
  '[L6] a node alone whose directory is %s refuses writes, and its items can be exported',
  async (_, lose, why) => {
    cluster = await ProcessCluster.start(1);
    await cluster.createTable(TABLE);
    const [node] = cluster.nodes as [ClusterNode];
    const endpoint = `http://127.0.0.1:${node.httpPort}`;
    const writers = new Writers([node], TABLE, 4, 'k');
    await writers.goOn(100);
    lose(node.directory);
    await until('it is not ready', async () => !(await isReadyAt(endpoint)));
    const { acknowledged } = await writers.stop();
    expect(cluster.process(node).stderr).toMatch(/"event":"directory-lost"/);
    const put = await call(node.httpPort, 'PutItem', {
      TableName: TABLE,
      Item: { pk: { S: 'k' } },
    });
    expect(put).toMatchObject({ status: 500, body: { message: expect.stringContaining(why) } });
    expect(await doctorAt(node)).toMatchObject({ code: 1, stdout: expect.stringContaining(why) });

    const file = join(dirname(node.directory), 'items.jsonl');
    const args = ['export', TABLE, '--output', file, '--endpoint', endpoint];
    expect(await new FlotillaProcess(args).finished).toMatchObject({ code: 0 });
    const exported = readFileSync(file, 'utf8');
    expect([...acknowledged.keys()].filter((key) => !exported.includes(`"${key}"`))).toEqual([]);
    expect(await cluster.process(node).end('SIGTERM')).toMatchObject({ code: 1 });
    expect(existsSync(node.directory)).toBe(why !== 'is gone');
  },
);

test('[L6] one of three nodes exits after its directory is deleted, and the next one keeps running', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable(TABLE);
  const [first, second, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const writers = new Writers([third], TABLE, 4, 'k');
  await writers.goOn(100);
  rmSync(first.directory, { recursive: true, maxRetries: 5 });
  expect(await cluster.process(first).finished).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      /flotilla: node n1 has lost its data directory.*Other nodes hold/,
    ),
  });
  await writers.goOn(100);
  const { acknowledged } = await writers.stop();
  expect(await cluster.lost(third, TABLE, acknowledged)).toEqual([]);

  rmSync(second.directory, { recursive: true, maxRetries: 5 });
  await until('the doctor names it', async () =>
    /n2 has lost/.test((await doctorAt(third)).stdout),
  );
  const put = await call(third.httpPort, 'PutItem', { TableName: TABLE, Item: { pk: { S: 'k' } } });
  expect(put.status).not.toBe(200);

  // Now its open files are the last copy, and no group has a leader.
  await cluster.process(third).end('SIGKILL');
  const hasNoLeader = async () =>
    (await cluster.status(second)).groups.every(({ leader }) => leader === '');
  await until('the leaders have stepped down', hasNoLeader);
  const endpoint = `http://127.0.0.1:${second.httpPort}`;
  const exported = await new FlotillaProcess([
    'export',
    TABLE,
    '--eventual',
    '--patience=60s',
    '--endpoint',
    endpoint,
  ]).finished;
  expect(exported.code, exported.stderr).toBe(0);
  expect([...acknowledged.keys()].filter((key) => !exported.stdout.includes(`"${key}"`))).toEqual(
    [],
  );
});
