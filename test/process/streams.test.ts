import http from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { type Ask, type Image, RebuiltTable, StreamFollower } from '../../src/sim/index.ts';
import { makeSmallFileSystem } from '../platform/lmdb/small-file-system.ts';
import { type Body, streamOn, tableWithKey } from '../support/streams.ts';
import { type ClusterNode, call, FlotillaProcess, ProcessCluster, until } from './processes.ts';

let cluster: ProcessCluster;
const agent = new http.Agent({ keepAlive: true });
afterEach(async () => {
  agent.destroy();
  await cluster.stop();
});

const TableName = 'ships';
const TIMEOUT_MS = 60_000;
const MIB = 1024 * 1024;

/** Asks the nodes in turn. A request that fails for a passing reason has no response. */
function askOf(nodes: () => readonly ClusterNode[]): Ask {
  let turn = 0;
  return async (operation, parameters) => {
    const { httpPort } = nodes()[turn++ % nodes().length] as ClusterNode;
    const { status = 500, body = {} } =
      (await call(httpPort, operation, parameters, agent).catch(() => {})) ?? {};
    const error = String(body['__type']).split('#')[1];
    if (status === 200) return body;
    return status >= 500 || error === 'ThrottlingException' ? undefined : error;
  };
}

async function createStream(ask: Ask): Promise<string> {
  const made = (await ask('CreateTable', { ...tableWithKey(TableName), ...streamOn() })) as Body;
  return made.TableDescription.LatestStreamArn;
}

async function get(via: ClusterNode, path: string): Promise<string> {
  return (await fetch(`http://127.0.0.1:${via.httpPort}${path}`)).text();
}

/** The next write of a client. Few keys make long histories, and transactions of three keys cross groups. */
function writeOf(client: number, i: number): [string, object] {
  const keyOf = (offset: number) => ({ pk: { S: `ship ${(7 * i + 13 * client + offset) % 60}` } });
  const add = (offset: number) => ({
    TableName,
    Key: keyOf(offset),
    UpdateExpression: 'ADD voyages :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  });
  if (i % 4 === 0)
    return ['TransactWriteItems', { TransactItems: [0, 1, 2].map((n) => ({ Update: add(n) })) }];
  if (i % 7 === 0) return ['DeleteItem', { TableName, Key: keyOf(0) }];
  if (i % 3 === 0)
    return ['PutItem', { TableName, Item: { ...keyOf(0), by: { S: `${client} ${i}` } } }];
  return ['UpdateItem', add(0)];
}

test('[Y1] [Y3] [Y4] a table that is rebuilt from its stream equals the table, after transactions, kills, splits, moves and a replaced node', async () => {
  cluster = await ProcessCluster.create(4);
  const [n1, n2, n3, n4] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode, ClusterNode];
  let nodes = [n1, n2, n3];
  const list = nodes.map(({ name, peerPort }) => `${name}=127.0.0.1:${peerPort}`).join(',');
  for (const node of nodes) cluster.startNode(node, list);
  await cluster.ready(nodes);
  const ask = askOf(() => nodes);
  const arn = await createStream(ask);
  const rebuilt = new RebuiltTable(['pk']);
  rebuilt.addScan([]);
  const follower = new StreamFollower(arn, (record) => rebuilt.take(record));

  let isBusy = true;
  const repeat = async (step: (i: number) => Promise<unknown>) => {
    for (let i = 0; isBusy; i++) await Promise.all([step(i), pause(10)]);
  };
  const clients = Promise.all([
    ...[0, 1, 2].map((client) => repeat((i) => ask(...writeOf(client, i)))),
    repeat(() => Promise.all([follower.round(ask), pause(100)])),
  ]);
  const status = async () => JSON.parse(await get(n1, '/_flotilla/status')) as ClusterStatus;
  const shards = async () => (await status()).tables[0]?.shards ?? [];
  const operate = async (...args: readonly (string | number)[]) => {
    const endpoint = ['--endpoint', `http://127.0.0.1:${n1.httpPort}`];
    expect(await new FlotillaProcess([...args.map(String), ...endpoint]).finished).toMatchObject({
      code: 0,
    });
  };
  const goOn = async () => {
    const records = rebuilt.records;
    await until(
      'all shards are served',
      async () => (await shards()).every(({ state }) => state === 'serving'),
      TIMEOUT_MS,
    );
    await until('more records have come', async () => rebuilt.records > records + 200, TIMEOUT_MS);
  };

  for (const [i, victim] of [n2, n3].entries()) {
    await goOn();
    await operate('shards', 'split', (await shards())[i]?.id ?? 0);
    const { id = 0, group = 0 } = (await shards()).at(-1) ?? {};
    await operate('shards', 'move', id, '--to', (group % 3) + 1);
    await cluster.process(victim).end('SIGKILL');
    await goOn();
    cluster.startNode(victim, list);
    await cluster.ready([victim]);
  }
  await cluster.process(n3).end('SIGKILL');
  cluster.nodeArguments = ['--join', `127.0.0.1:${n1.peerPort}`];
  cluster.startNode(n4, '');
  await cluster.ready([n4]);
  nodes = [n1, n2, n4];
  await operate('nodes', 'drain', 'n3');
  await until(
    'n4 has taken the place of n3',
    async () =>
      (await status()).groups.every(({ voters, lag }) => !('n3' in lag) && voters.includes('n4')),
    TIMEOUT_MS,
  );
  await goOn();
  isBusy = false;
  await clients;

  const { Items } = (await ask('Scan', { TableName, ConsistentRead: true })) as Body;
  await until(
    'all records are read',
    async () => (await follower.round(ask)) && rebuilt.differences(Items).length === 0,
  );
  expect([rebuilt.faults, follower.hasGaps]).toEqual([[], false]);
  expect(
    follower.shards.filter(({ ParentShardId }) => ParentShardId).length,
  ).toBeGreaterThanOrEqual(6);

  // The new node has got all older records with its replicas.
  const again = new RebuiltTable(['pk']);
  const late = new StreamFollower(arn, (record) => again.take(record));
  await until('n4 has served all records', () => late.round(askOf(() => [n4])));
  expect([again.records, again.faults, again.differences(Items)]).toEqual([
    rebuilt.records,
    [],
    [],
  ]);
});

/** Writes and deletes one item of 400 KB, and checks that records were trimmed for this reason. Resolves with the size of the rest. */
async function overflow(writes: number, reason: RegExp): Promise<number> {
  const [node] = cluster.nodes as [ClusterNode];
  const ask = askOf(() => [node]);
  const arn = await createStream(ask);
  const Key = { pk: { S: 'a' } };
  let Item: Image = Key;
  for (let i = 1; i <= writes; i++) {
    Item = { ...Key, v: { S: `${i} `.padEnd(400 * 1024 - 10, 'x') } };
    const write = () =>
      i % 5 === 0 ? ask('DeleteItem', { TableName, Key }) : ask('PutItem', { TableName, Item });
    // A busy machine may throttle such a write. An SDK makes three attempts.
    expect((await write()) ?? (await write()) ?? (await write()), `write ${i}`).toEqual({});
  }
  const metric = async (name: string) =>
    Number(
      new RegExp(`^flotilla_stream_${name}\\{.*\\} (.+)$`, 'm').exec(
        await get(node, '/metrics'),
      )?.[1],
    );
  await until('the retention has shrunk', async () => (await metric('retention_seconds')) < 120);
  let newest: Image | undefined;
  const follower = new StreamFollower(arn, ({ dynamodb }) => {
    newest = dynamodb.NewImage;
  });
  await until('all records are read', async () => {
    for (let rounds = 0; rounds < 100; rounds++) if (await follower.round(ask)) return true;
    return false;
  });
  expect([follower.hasGaps, newest]).toEqual([true, Item]);
  const bytes = await metric('bytes');
  const { stdout, stderr } = await cluster.process(node).end('SIGTERM');
  expect(stdout + stderr).toMatch(reason);
  return bytes;
}

test('[Y5] items of 400 KB with both images exceed the budget: the retention shrinks, and writes and deletes go on', async () => {
  cluster = await ProcessCluster.start(1, ['--stream-size', '8']);
  const bytes = await overflow(151, /deletes stream records early, since they exceed/);
  expect(bytes).toSatisfy((n: number) => n > 6 * MIB && n <= 8 * MIB);
});

const fileSystem = makeSmallFileSystem('streams', 512);
afterAll(() => fileSystem?.destroy());

test.runIf(fileSystem)(
  '[Y5] [L4] by default a disk that is smaller than the records refuses the table, and no record is lost',
  async () => {
    vi.stubEnv('TMPDIR', fileSystem?.directory);
    cluster = await ProcessCluster.start(1).finally(() => vi.unstubAllEnvs());
    const [node] = cluster.nodes as [ClusterNode];
    const ask = askOf(() => [node]);
    const arn = await createStream(ask);
    await cluster.createTable('quiet');
    let written = 0;
    await until('the table is refused for its stream', async () => {
      for (let i = 0; i < 50; i++) {
        const Item = { pk: { S: 'a' }, v: { S: `${written} `.padEnd(400 * 1024 - 10, 'x') } };
        const { status, body } = await call(node.httpPort, 'PutItem', { TableName, Item }, agent);
        if (status !== 200) return JSON.stringify(body).includes("the table's stream");
        written++;
      }
      return false;
    });
    expect(await ask('PutItem', { TableName: 'quiet', Item: { pk: { S: 'a' } } })).toEqual({});
    const used = /^flotilla_stream_space_used_ratio\{table="ships"\} (.+)$/m;
    expect(Number(used.exec(await get(node, '/metrics'))?.[1])).toBeGreaterThan(0.6);
    let records = 0;
    const follower = new StreamFollower(arn, () => records++);
    await until('all records are read', async () => {
      for (let rounds = 0; rounds < 100; rounds++) if (await follower.round(ask)) return true;
      return false;
    });
    expect([follower.hasGaps, records]).toEqual([false, written]);
  },
);
