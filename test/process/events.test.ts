// `flotilla events` and `flotilla doctor --bundle` on a cluster with authentication, which breaks step by step.
import { readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type { ClusterEvents } from '../../src/cluster/node/index.ts';
import type { Bundle } from '../../src/server/doctor/index.ts';
import {
  type ClusterNode,
  FlotillaProcess,
  freePorts,
  ProcessCluster,
  until,
} from './processes.ts';

let cluster: ProcessCluster;
let n1: ClusterNode;
let n2: ClusterNode;
let n3: ClusterNode;
let key: { accessKeyId: string; secretAccessKey: string };

const fileOf = (name: string) => join(dirname(n1.directory), name);
const endpointOf = ({ httpPort }: ClusterNode) => `http://127.0.0.1:${httpPort}`;
const asRoot = (node: ClusterNode, ...args: string[]) =>
  new FlotillaProcess([
    ...args,
    '--endpoint',
    endpointOf(node),
    '--master-key',
    fileOf('canary-master'),
  ]);

async function bundleVia(node: ClusterNode) {
  const file = fileOf('bundle.json');
  const said = await asRoot(node, 'doctor', '--bundle', file).finished;
  const text = await readFile(file, 'utf8');
  const masterKey = (await readFile(fileOf('canary-master'), 'utf8')).match(/\S{32,}/g) ?? [];
  expect(masterKey).not.toEqual([]);
  for (const secret of [key.accessKeyId, key.secretAccessKey, ...masterKey])
    expect(text).not.toContain(secret);
  expect(text.match(/.*canary.*/gi)).toBeNull();
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  return { ...said, bundle: JSON.parse(text) as Bundle };
}

beforeAll(async () => {
  cluster = await ProcessCluster.create();
  [n1, n2, n3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const [closed] = await freePorts(1);
  await new FlotillaProcess(['keys', 'master', fileOf('canary-master')]).finished;
  const secrets = {
    peers: `[west]\nendpoints = ["http://127.0.0.1:${closed}"]\naccess-key-id = "CANARYID"\nsecret-access-key = "canary-peer"\n`,
    s3: '[default]\naws_access_key_id = CANARYS3\naws_secret_access_key = canary-s3\n',
  };
  for (const [name, text] of Object.entries(secrets))
    await writeFile(fileOf(name), text, { mode: 0o600 });
  cluster.nodeArguments = [
    ...['--auth', '--master-key', fileOf('canary-master'), '--group-size', '4'],
    ...['--region', 'east', '--peers', fileOf('peers')],
    ...['--backup-store', 's3://canary-bucket/canary-prefix', '--s3-credentials', fileOf('s3')],
    ...['--s3-endpoint', `http://127.0.0.1:${closed}/canary-path`],
  ];
  for (const node of cluster.nodes) cluster.startNode(node);
  await until('a key is created', async () => {
    for (const node of cluster.nodes)
      if (!cluster.process(node).isRunning) expect.fail(cluster.process(node).stderr);
    if (!(await asRoot(n1, 'status').finished).stdout.includes(`, level ${NEWEST_LEVEL}`))
      return false;
    key = JSON.parse(
      (await asRoot(n1, 'keys', 'create', 'app', '--policy', 'admin', '--json').finished).stdout,
    );
    return true;
  });
});
afterAll(() => cluster.stop());

test('[O6] a bundle has all nodes, and none of the secrets and keys that the doctor has seen', async () => {
  const sdk = new DynamoDB({ endpoint: endpointOf(n1), region: 'east', credentials: key });
  const TableName = 'orders';
  await sdk.createTable({
    TableName,
    AttributeDefinitions: ['pk', 'sk'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: 'sk', KeyType: 'RANGE' },
    ],
    BillingMode: 'PAY_PER_REQUEST',
  });
  await until(
    'the table is active',
    async () => (await sdk.describeTable({ TableName })).Table?.TableStatus === 'ACTIVE',
  );
  for (let i = 0; i < 8; i++) {
    const Item = {
      pk: { S: 'canary-key' },
      sk: { S: `canary-${i}` },
      v: { S: 'canary'.repeat(50_000) },
    };
    await sdk.putItem({ TableName, Item });
  }
  sdk.destroy();
  // A node of a busy machine may be too slow for one attempt. The doctor's own output is from a later status than its bundle.
  const isComplete = ({ bundle, stdout }: Awaited<ReturnType<typeof bundleVia>>) =>
    bundle.missing.length === 0 &&
    bundle.findings?.some(({ message }) => message.includes('of orders cannot split')) &&
    stdout.includes('canary-key');
  let written = await bundleVia(n1);
  await until('a whole bundle has the large partition, and the doctor names its key', async () => {
    if (isComplete(written)) return true;
    written = await bundleVia(n1);
    return false;
  });
  const { bundle } = written;
  expect(bundle.nodes).toMatchObject(
    cluster.nodes.map(({ name }) => ({
      name,
      version: expect.stringMatching(/^\d+\.\d+/),
      options: {
        auth: true,
        backupStore: { kind: 's3' },
        peers: [{ region: 'west', hasKey: true }],
      },
      metrics: expect.arrayContaining(['flotilla_groups 4']),
    })),
  );
});

test('[O5] [Z1] events and profiles need a key, and a wrong filter is explained', async () => {
  for (const path of ['events', 'profiles'])
    expect((await fetch(`${endpointOf(n1)}/_flotilla/${path}`)).status).toBe(403);
  expect(await asRoot(n1, 'events', '--node', 'n9').finished).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('the nodes are n1, n2, n3'),
  });
});

test('[O4] [O5] a kill is in the logs and in `events --follow`, which names the node as missing', async () => {
  const follower = asRoot(n1, 'events', '--follow');
  onTestFinished(async () => void (await follower.end('SIGKILL')));
  await until('it has begun', () => /n3 +info +node n3 listens/.test(follower.stdout));
  await cluster.process(n3).end('SIGKILL');
  await until('both nodes say so', () =>
    ['n1', 'n2'].every((name) => follower.stdout.includes(`${name}  warning  n3 is down`)),
  );
  await until('it is named', () => follower.stderr.includes('the events of n3 are missing'));
  expect(follower.stdout.match(/node n3 listens/g)).toHaveLength(1);
  expect(cluster.process(n2).stderr).toMatch(
    /"level":40,.*"event":"peer-lost","peer":"n3","msg":"lost the conn/,
  );
  const { stdout } = await asRoot(
    n2,
    'events',
    '--json',
    '--since',
    '1h',
    '--node',
    'n1',
    '--event',
    'peer-down',
  ).finished;
  const { events, nodes } = JSON.parse(stdout) as ClusterEvents;
  expect(events.at(-1)).toMatchObject({ node: 'n1', level: 'warning', fields: { peer: 'n3' } });
  expect(nodes).toMatchObject([{ name: 'n1', state: 'up' }]);
});

test('[O6] without a majority a bundle says what is missing, and without any node, too', async () => {
  // After a stall of the machine, the log may have an earlier loss of n2.
  const { length: logged } = cluster.process(n1).stderr;
  cluster.process(n2).child.kill('SIGSTOP');
  await until('n1 has noticed', () =>
    /lost the connection to n2.*\n$/s.test(cluster.process(n1).stderr.slice(logged)),
  );
  const { bundle, code, stderr } = await bundleVia(n1);
  expect(code).toBe(1);
  expect(bundle.missing).toEqual(
    ['n2', 'n3'].map((name) => expect.stringMatching(`the events.*: ${name} cannot be reached`)),
  );
  expect(stderr).toContain(`it lacks, wholly or in part, ${bundle.missing[0]}`);
  expect(bundle.events?.events.map(({ event }) => event)).toContain('majority-lost');
  expect(bundle.findings?.map(({ message }) => message).join()).toContain('no majority');
  expect(bundle.nodes?.map(({ state }) => state)).toEqual(['up', 'down', 'down']);

  const none = await bundleVia(n3);
  expect(none.code).toBe(1);
  expect(none.bundle.missing).toEqual([expect.stringMatching(/^the status.*ECONNREFUSED/)]);
});
