import { Agent } from 'node:https';
import { join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { makeCertificates } from '../support/certificates.ts';
import { releasedTree } from '../support/released.ts';
import { tableWithKey } from '../support/streams.ts';
import { type ClusterNode, FlotillaProcess, PROGRAM, ProcessCluster, until } from './processes.ts';
import { replace, SdkClients, TABLE } from './rolling.ts';

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

/** The nodes count as being beyond loopback, although they listen only there. */
const ADVERTISED = ['--advertise-http', 'database.test'];

test('[V2] [A9] an open cluster of the last release is upgraded under load, and a node can go back', async () => {
  const old = [process.execPath, join(releasedTree(), 'dist/cli/main.js')];
  const present = [process.execPath, PROGRAM];
  cluster = await ProcessCluster.create();
  const [first] = cluster.nodes as [ClusterNode];
  cluster.nodeArguments = [...ADVERTISED, '--insecure'];
  for (const node of cluster.nodes) cluster.startNode(node, undefined, old);
  await cluster.ready();
  await cluster.createTable(TABLE);
  const clients = new SdkClients(cluster.nodes);
  onTestFinished(() => clients.stop());
  for (const program of [present, old]) await replace(cluster, first, program, clients);
  for (const node of cluster.nodes) await replace(cluster, node, present, clients);
  await until('the level rises', async () => (await cluster.status()).level === NEWEST_LEVEL);
  await clients.goOn(50);
  await clients.stop();
  expect(clients.errors).toEqual([]);
});

test('[V2] [A12] [A13] a cluster of the last release with keys and TLS is upgraded with its old configuration, and stays protected', async () => {
  const old = [process.execPath, join(releasedTree(), 'dist/cli/main.js')];
  const files = await makeCertificates();
  onTestFinished(files.remove);
  const master = join(files.dir, 'master.key');
  await new FlotillaProcess(['keys', 'master', master]).finished;
  cluster = await ProcessCluster.create();
  const [first, , last] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const withoutAuth = [
    ...files.flagsOf('n1'),
    '--master-key',
    master,
    '--backup-store',
    join(files.dir, 'store'),
  ];
  cluster.nodeArguments = [...withoutAuth, '--auth', ...ADVERTISED];
  const endpointOf = ({ httpPort }: ClusterNode) => `https://127.0.0.1:${httpPort}`;
  const asRoot = (...args: string[]) =>
    new FlotillaProcess([
      ...args,
      '--endpoint',
      endpointOf(first),
      '--tls-ca',
      files.caFile,
      '--master-key',
      master,
    ]).finished;
  for (const node of cluster.nodes) cluster.startNode(node, undefined, old);
  const newKey = async (name: string) => {
    let printed = '';
    await until(`the key ${name} is created`, async () => {
      printed = (await asRoot('keys', 'create', name, '--policy', 'read-write', '--json')).stdout;
      return printed !== '';
    });
    return JSON.parse(printed);
  };
  const [shop, early, late] = [await newKey('shop'), await newKey('early'), await newKey('late')];
  const sdk = (node: ClusterNode, credentials = shop) =>
    new DynamoDB({
      endpoint: endpointOf(node),
      region: 'local',
      credentials,
      requestHandler: { httpsAgent: new Agent({ ca: files.ca }) },
    });
  const write = (node: ClusterNode, credentials = shop) =>
    sdk(node, credentials)
      .putItem({ TableName: TABLE, Item: { pk: { S: node.name } } })
      .then(
        () => 'written',
        ({ name }: Error) => name,
      );
  const untilWritten = (node: ClusterNode) =>
    until(`${node.name} takes a write`, async () => (await write(node)) === 'written');
  await sdk(first).createTable(tableWithKey(TABLE) as never);
  await untilWritten(first);
  expect((await asRoot('backup', '--name', 'before')).code).toBe(0);
  expect((await asRoot('keys', 'revoke', 'early')).code).toBe(0);

  for (const node of cluster.nodes) {
    expect((await cluster.process(node).end('SIGTERM')).code).toBe(0);
    for (const other of cluster.nodes)
      if (other !== node) expect(await write(other)).toBe('written');
    cluster.startNode(node);
    await untilWritten(node);
  }
  await until('the level has risen', async () => {
    const { level, requiresKeys } = JSON.parse((await asRoot('status', '--json')).stdout || '{}');
    return level === NEWEST_LEVEL && requiresKeys === true;
  });

  await cluster.process(last).end('SIGTERM');
  expect(await asRoot('keys', 'revoke', 'late')).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining(`may accept the key: ${last.name}`),
  });
  cluster.nodeArguments = withoutAuth;
  cluster.startNode(last);
  await untilWritten(last);
  expect((await asRoot('keys', 'revoke', 'late')).code).toBe(0);

  await sdk(first).deleteTable({ TableName: TABLE });
  await until(
    'the table is gone',
    async () => (await sdk(first).listTables({})).TableNames?.length === 0,
  );
  const restored = await asRoot('restore', 'before');
  expect(restored.code, restored.stderr).toBe(0);
  for (const [name, key] of Object.entries({ early, late })) {
    expect(restored.stdout).toContain(`the key ${name} is left out: it was revoked`);
    for (const node of cluster.nodes)
      expect(await write(node, key)).toBe('UnrecognizedClientException');
  }
});
