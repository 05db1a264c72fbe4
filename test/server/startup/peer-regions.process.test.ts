import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readPeers } from '../../../src/cli/options/peers-file.ts';
import { exchange } from '../../../src/platform/exchange/index.ts';
import { type Credentials, signedHeaders } from '../../../src/platform/sigv4/index.ts';
import { MasterKeys } from '../../../src/server/auth/index.ts';
import {
  MemoryStorage,
  type Server,
  startServer,
  storeInMemory,
} from '../../../src/server/startup/index.ts';
import { clientOn, connect } from '../../../src/tools/client/index.ts';
import { freePorts, until } from '../../process/processes.ts';
import { type Certificates, makeCertificates } from '../../support/certificates.ts';

const RETRIES = { pauseMsFirst: 20, pauseMsMax: 200, waitMsMax: 30_000 };
const TableName = 'orders';
const KEYS = {
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  BillingMode: 'PAY_PER_REQUEST',
};

/** A cluster of one node with TLS and authentication, and with its own authority and master key. */
class Region {
  readonly name: string;
  readonly endpoint: string;
  readonly files: Certificates;
  readonly #ports: readonly number[];
  readonly #memory = new MemoryStorage();
  readonly #store = storeInMemory();
  #server: Server | undefined;

  static async start(name: string, digits: string): Promise<Region> {
    const region = new Region(name, await makeCertificates(), await freePorts(2));
    writeFileSync(region.#path('master.key'), digits.repeat(32));
    onTestFinished(async () => {
      await region.#server?.stop();
      region.files.remove();
    });
    await region.#run(undefined);
    return region;
  }

  private constructor(name: string, files: Certificates, ports: readonly number[]) {
    this.name = name;
    this.files = files;
    this.#ports = ports;
    this.endpoint = `https://127.0.0.1:${ports[0]}`;
  }

  get root(): Credentials {
    return (MasterKeys.parse(readFileSync(this.#path('master.key'), 'utf8')) as MasterKeys).oldest
      .root;
  }

  api(region = this.name, credentials = this.root) {
    const api = clientOn(
      connect({ endpoint: this.endpoint, region, credentials, ca: this.files.ca }),
      RETRIES,
    );
    onTestFinished(() => api.close());
    return api;
  }

  async newKey(name: string, Action: readonly string[], Resource = '*'): Promise<Credentials> {
    const policy = JSON.stringify({
      Version: '2012-10-17',
      Statement: [{ Effect: 'Allow', Action, Resource }],
    });
    const headers = { 'content-type': 'application/json' };
    const request = {
      method: 'POST',
      url: new URL('/_flotilla/keys', this.endpoint),
      headers,
      body: JSON.stringify({ kind: 'create', name, policy }),
    };
    const { body } = await exchange({
      ...request,
      headers: signedHeaders(request, this.root, Date.now(), 'local'),
      ca: this.files.ca,
    });
    return JSON.parse(body.toString()).credentials;
  }

  async restartWith(
    peer: Region,
    { accessKeyId, secretAccessKey }: Credentials,
    ca = peer.files.caFile,
  ): Promise<void> {
    const lines = [
      `[${peer.name}]`,
      `endpoints = ["${peer.endpoint}"]`,
      `access-key-id = "${accessKeyId}"`,
      `secret-access-key = "${secretAccessKey}"`,
      `ca = "${ca}"`,
    ];
    writeFileSync(this.#path('peers.toml'), lines.join('\n'));
    await this.#server?.stop();
    await this.#run(this.#path('peers.toml'));
  }

  async #run(peers: string | undefined): Promise<void> {
    const [http = '', peer = ''] = this.#ports.map((port) => `127.0.0.1:${port}`);
    const fail = (error: unknown) => {
      throw error;
    };
    const server = await startServer({
      name: 'n1',
      directory: undefined,
      memory: this.#memory,
      backupStore: this.#store,
      http,
      peer,
      admin: undefined,
      zone: '',
      initialCluster: [{ name: 'n1', address: peer }],
      tls: this.files.filesOf('n1'),
      auth: true,
      hasPlainVolumes: this.name === 'eu-west-1',
      masterKey: this.#path('master.key'),
      arnScope: { region: this.name, account: '123456789012' },
      peers: peers === undefined ? undefined : readPeers(peers, this.name),
      closeIdleMs: 0,
      notice: () => {},
      warn: () => {},
      refuse: fail,
      fatal: fail,
    });
    this.#server = server;
    await server.node.whenReady();
    await until('the level rises', () => server.node.map.level >= 5);
  }

  #path(name: string): string {
    return join(this.files.dir, name);
  }
}

test('[U8] regions need the right key and authority, and calls for a replica leave the source alone', async () => {
  const [us, eu] = [await Region.start('us-east-1', 'ab'), await Region.start('eu-west-1', 'cd')];
  const configuring = [
    'dynamodb:Describe*',
    'dynamodb:UpdateTable',
    'dynamodb:UpdateContinuousBackups',
    'dynamodb:*Tag*',
  ];
  const atEurope = await eu.newKey(
    'us',
    ['flotilla:Replicate', ...configuring],
    'arn:aws:dynamodb:*:*:table/orders',
  );
  const replica = (action: string, name = TableName) =>
    us.api().call('UpdateTable', {
      TableName: name,
      ReplicaUpdates: [{ [action]: { RegionName: eu.name } }],
    });
  for (const name of [TableName, 'secrets'])
    await us
      .api()
      .call('CreateTable', { TableName: name, ...KEYS, DeletionProtectionEnabled: true });
  await expect(replica('Create')).rejects.toThrow('no peers in other regions');

  await us.restartWith(eu, { ...atEurope, secretAccessKey: 'wrong' });
  await expect(replica('Create')).rejects.toThrow('has refused the replica');
  await us.restartWith(eu, atEurope, us.files.caFile);
  const untrusting = clientOn(
    connect({ endpoint: us.endpoint, credentials: us.root, ca: us.files.ca }),
    { ...RETRIES, attemptsMax: 1 },
  );
  const creation = { TableName, ReplicaUpdates: [{ Create: { RegionName: eu.name } }] };
  await expect(
    untrusting.call('UpdateTable', creation).finally(() => untrusting.close()),
  ).rejects.toThrow('certificate');
  await us.restartWith(eu, atEurope);
  await expect(replica('Create')).rejects.toThrow(
    'has refused the replica: its endpoint is no node with --peers',
  );
  await eu.restartWith(
    us,
    await us.newKey('eu', ['flotilla:Replicate', 'dynamodb:*TableReplica', ...configuring]),
  );
  await expect(replica('Create', 'secrets')).rejects.toThrow(
    'not authorized to perform: flotilla:Replicate',
  );
  const encrypt = (Enabled: boolean) =>
    us.api().call('UpdateTable', { TableName, SSESpecification: { Enabled } });
  await encrypt(true);
  await expect(replica('Create')).rejects.toThrow('run without --encrypted-volumes');
  await encrypt(false);
  expect(await eu.api().tableNames()).toEqual([]);

  // These are the calls of Terraform for a table with a replica, which all go to the first endpoint.
  const [source, forwarded] = [us.api(), us.api(eu.name)];
  const describe = async (api = source) =>
    (
      await api.call<{ Table: { TableArn: string; Replicas?: { ReplicaStatus: string }[] } }>(
        'DescribeTable',
        { TableName },
      )
    ).Table;
  const recovery = (PointInTimeRecoveryEnabled: boolean) => ({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled },
  });
  await source.call('UpdateContinuousBackups', recovery(true));
  await source.call('PutItem', { TableName, Item: { id: { S: 'a' } } });
  await expect(describe(forwarded)).rejects.toThrow('not found');
  await replica('Create');
  await until(
    'the replica is active',
    async () => (await describe()).Replicas?.[0]?.ReplicaStatus === 'ACTIVE',
  );
  await forwarded.call('UpdateContinuousBackups', recovery(false));
  await forwarded.call('UpdateTable', { TableName, DeletionProtectionEnabled: false });
  const { TableArn: ResourceArn } = await describe(forwarded);
  const Tags = [{ Key: 'home', Value: 'eu' }];
  await forwarded.call('TagResource', { ResourceArn, Tags });
  expect(ResourceArn).toContain(':eu-west-1:');
  expect(await eu.api().call('ListTagsOfResource', { ResourceArn })).toEqual({ Tags });
  await expect(source.call('ListTagsOfResource', { ResourceArn })).rejects.toThrow('AWS region');
  const own = { ResourceArn: (await describe()).TableArn };
  expect(await source.call('ListTagsOfResource', own)).toEqual({ Tags: [] });
  expect(await describe()).toMatchObject({ DeletionProtectionEnabled: true });
  expect(JSON.stringify(await source.call('DescribeContinuousBackups', { TableName }))).toContain(
    '"PointInTimeRecoveryStatus":"ENABLED"',
  );
  expect(await eu.api().call('Scan', { TableName })).toMatchObject({ Count: 1 });

  for (const operation of ['PutItem', 'DeleteTable'])
    await expect(
      forwarded.call(operation, { TableName, Item: { id: { S: 'b' } } }),
    ).rejects.toThrow(`Send ${operation} to an endpoint of eu-west-1`);
  const reader = us.api(eu.name, await us.newKey('reader', ['dynamodb:DescribeTable']));
  await expect(
    reader.call('UpdateTable', { TableName, DeletionProtectionEnabled: true }),
  ).rejects.toThrow('dynamodb:UpdateTable');

  await replica('Delete');
  expect(await describe()).not.toHaveProperty('Replicas');
  await until('the replica is gone', async () => (await eu.api().tableNames()).length === 0);

  // Those for `aws_dynamodb_table_replica` go to the endpoint of the replica, and are signed for the source.
  const toSource = eu.api(us.name);
  await toSource.call('UpdateTable', creation);
  await until(
    'the replica is active again',
    async () => (await describe(toSource)).Replicas?.[0]?.ReplicaStatus === 'ACTIVE',
  );
  const deletion = (RegionName: string) => ({
    TableName,
    ReplicaUpdates: [{ Delete: { RegionName } }],
  });
  await expect(toSource.call('UpdateTable', deletion('third'))).rejects.toThrow('is signed for');
  await toSource.call('UpdateTable', deletion(eu.name));
  await until('the source has no replica', async () => !(await describe(toSource)).Replicas);
  // The table's own resource then deletes the replica once more.
  await expect(replica('Delete')).rejects.toThrow('action of the request was not found');
});

test('mistakes in the file of the peers are named, and its secrets are not', async () => {
  const files = await makeCertificates();
  onTestFinished(files.remove);
  const file = join(files.dir, 'peers.toml');
  const refusal = (text: string, own = 'us') => {
    writeFileSync(file, text);
    return () => readPeers(file, own);
  };
  const europe = '[eu]\nendpoints = ["https://eu.example"]\n';
  expect(refusal(europe, 'local')).toThrow('--peers needs --region');
  expect(refusal(europe, 'eu')).toThrow('[eu]: it must be another region');
  expect(refusal('')).toThrow('names no region');
  expect(refusal('[eu]\nendpoints = ["https://eu.example/path"]')).toThrow('URLs without a path');
  expect(refusal(`${europe}secret = "x"`)).toThrow('secret is unknown');
  expect(refusal(`${europe}access-key-id = "x"`)).toThrow('must be two strings');
  expect(refusal(`${europe}ca = "peers.toml"`)).toThrow('has no certificate');
  expect(refusal(`${europe}secret-access-key = hunter2`)).toThrow(/is not valid TOML in line 3$/);
});
