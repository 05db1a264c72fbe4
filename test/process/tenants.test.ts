// The story of docs/tenants.md on three nodes.
import { execFileSync } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { type Provider, startProvider } from '../server/auth/provider.ts';
import { askSts, type Keys, outcome } from '../server/auth/sts-client.ts';
import { blockWith } from '../support/manual.ts';
import { type ClusterNode, FlotillaProcess, PROGRAM, ProcessCluster, until } from './processes.ts';

const TableName = 'orders';
const RoleArn = 'arn:aws:iam::000000000000:role/shop';

let cluster: ProcessCluster;
let provider: Provider;
let folder: string;
let backend: Keys;

const file = (name: string) => join(folder, name);
const endpoint = (i = 0) => `http://127.0.0.1:${cluster.nodes[i]?.httpPort}`;
const asRoot = (...args: string[]) =>
  new FlotillaProcess([...args, '--endpoint', endpoint(), '--master-key', file('master.key')])
    .finished;
const sdk = (credentials: Keys, node = 0) =>
  new DynamoDB({ endpoint: endpoint(node), region: 'local', credentials, maxAttempts: 1 });
const get = (keys: Keys, pk: string, node = 0) =>
  outcome(sdk(keys, node).getItem({ TableName, Key: { pk: { S: pk } } }));

/** Signs in as an unchanged program does, from the file of its token. */
async function signIn(tenant: string | undefined, claims = {}): Promise<Keys> {
  await writeFile(file('token'), `${await provider.token(claims, tenant)}\n`);
  const clientConfig = { endpoint: endpoint(1), region: 'local' };
  return fromTokenFile({
    webIdentityTokenFile: file('token'),
    roleArn: RoleArn,
    roleSessionName: 'pod-7',
    clientConfig,
  })();
}

const sts = (keys: Keys, form: Record<string, string>) => askSts(endpoint(), form, keys);

const assume = (keys: Keys, tenant: string, more = {}) =>
  sts(keys, {
    Action: 'AssumeRole',
    RoleArn,
    RoleSessionName: 'job',
    'Tags.member.1.Key': 'tenant',
    'Tags.member.1.Value': tenant,
    ...more,
  });

/** The third node gets its master key from a program, which it runs again only once a minute. */
function startNode(i: number): void {
  const masterKey = i === 2 ? `exec:cat ${file('master.key')}` : file('master.key');
  cluster.nodeArguments = [
    ...['--auth', '--master-key', masterKey, '--oidc-issuers', provider.url],
    ...['--audit-log', file(`audit-${i}`), '--audit-keys'],
  ];
  cluster.startNode(cluster.nodes[i] as ClusterNode);
}

beforeAll(async () => {
  provider = await startProvider();
  cluster = await ProcessCluster.start(3);
  await cluster.createTable(TableName);
  folder = dirname((cluster.nodes[0] as ClusterNode).directory);
  await new FlotillaProcess(['keys', 'master', file('master.key')]).finished;
  await Promise.all(cluster.nodes.map((node) => cluster.process(node).end('SIGTERM')));
  for (const i of cluster.nodes.keys()) startNode(i);
  await until(
    'the cluster is whole',
    async () => (await asRoot('doctor', '--checks', 'groups')).code === 0,
  );
  await until('the level has risen', async () =>
    (await asRoot('status')).stdout.includes(`, level ${NEWEST_LEVEL}`),
  );
  await writeFile(file('shop.json'), blockWith('tenants.md', 'dynamodb:UpdateItem'));
  await writeFile(
    file('trust.json'),
    blockWith('tenants.md', 'Federated').replaceAll('login.example.com', provider.name),
  );
  backend = JSON.parse(
    (await asRoot('keys', 'create', 'backend', '--policy', 'monitor', '--json')).stdout,
  );
  const created = await asRoot(
    'keys',
    'create',
    'shop',
    '--policy',
    file('shop.json'),
    '--trust',
    file('trust.json'),
  );
  expect(created).toMatchObject({ code: 0, stdout: `export AWS_ROLE_ARN=${RoleArn}\n` });
});
afterAll(async () => {
  await cluster.stop();
  await provider[Symbol.asyncDispose]();
});

test('[A14] a token gives a session that every node accepts, only for its tenant', async () => {
  const [acme, untagged] = [await signIn('acme'), await signIn(undefined)];
  for (const node of [0, 1, 2]) expect(await get(acme, 'acme#1', node)).toBe('ok');
  const refused = [
    get(acme, 'other#1'),
    get(untagged, '#1'),
    outcome(sdk(acme).scan({ TableName })),
  ];
  expect(await Promise.all(refused)).toEqual(Array(3).fill('AccessDeniedException'));
  for (const claims of [{ aud: 'mail' }, { sub: 'user:1' }])
    expect(await outcome(signIn('acme', claims))).toBe('AccessDenied');
  const [version, expiry, policy, , mac] = acme.sessionToken?.split('.') ?? [];
  const claims = Buffer.from('{"name":"ab","tags":[{"key":"tenant","value":"other"}]}').toString(
    'base64url',
  );
  const sessionToken = [version, expiry, policy, claims, mac].join('.');
  expect(await get({ ...acme, sessionToken }, 'other#1')).toBe('UnrecognizedClientException');
});

test('[A14] a trusted key assumes the role for a tenant, and no session widens its rights', async () => {
  const acme = await assume(backend, 'acme');
  expect([await get(acme, 'acme#1'), await get(acme, 'other#1')]).toEqual([
    'ok',
    'AccessDeniedException',
  ]);
  const Policy = JSON.stringify({
    Statement: { Effect: 'Allow', Action: 'dynamodb:Query', Resource: '*' },
  });
  expect(await get(await assume(backend, 'acme', { Policy }), 'acme#1')).toBe(
    'AccessDeniedException',
  );
  const session = await sts(backend, { Action: 'GetSessionToken' });
  expect(await get(await assume(session, 'acme'), 'acme#1')).toBe('ok');
  const refusals = [
    assume(acme, 'other'),
    sts(acme, { Action: 'GetSessionToken' }),
    assume(backend, 'acme', { DurationSeconds: '7200' }),
    assume(backend, 'acme', { 'PolicyArns.member.1.arn': 'a' }),
  ];
  expect(await Promise.all(refusals.map(outcome))).toEqual([
    'AccessDenied',
    'AccessDenied',
    'ValidationError',
    'ValidationError',
  ]);
});

test('[A7] keys session is a credential_process, and its sessions have a longest duration', async () => {
  const env = {
    AWS_ACCESS_KEY_ID: backend.accessKeyId,
    AWS_SECRET_ACCESS_KEY: backend.secretAccessKey,
  };
  const session = (duration: string) =>
    JSON.parse(
      `${execFileSync(process.execPath, [PROGRAM, 'keys', 'session', '--json', '--duration', duration], { env })}`,
    );
  const short = session('1h');
  expect(short).toMatchObject({
    Version: 1,
    AccessKeyId: backend.accessKeyId,
    SessionToken: short.sessionToken,
  });
  expect([await get(short, 'a'), await get(session('48h'), 'a')]).toEqual([
    'AccessDeniedException',
    'UnrecognizedClientException',
  ]);
  expect(
    (await asRoot('keys', 'update', 'backend', '--max-session', '48h', '--lifetime', '90d')).code,
  ).toBe(0);
  expect(await get(session('48h'), 'a')).toBe('AccessDeniedException');
  const [listed] = JSON.parse((await asRoot('keys', 'list', '--json')).stdout);
  expect(Date.parse(listed.ids[0].expiresAt) - Date.parse(listed.rotatedAt)).toBe(90 * 86_400_000);
  expect((await asRoot('keys', 'update', 'backend', '--lifetime', '0s')).stderr).toContain(
    `expires at ${listed.ids[0].expiresAt}`,
  );
});

test('[A7] keys session refuses a policy with a claim, which the session of a key never has', async () => {
  const Condition = { StringEquals: { 'graph.facebook.com:id': '1' } };
  const Statement = { Effect: 'Deny', Action: '*', Resource: '*', Condition };
  await writeFile(file('claim.json'), JSON.stringify({ Statement }));
  const env = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' };
  const args = [PROGRAM, 'keys', 'session', '--policy', file('claim.json')];
  expect(() => execFileSync(process.execPath, args, { env, stdio: 'pipe' })).toThrow(
    'no such provider',
  );
});

test('[SEC-O1] the audit log has sign-ins, sessions, traces and keys, and no secret', async () => {
  const acme = await signIn('acme');
  const client = sdk(acme, 1);
  const traceId = 'ab'.repeat(16);
  client.middlewareStack.add(
    (next) => (args) => {
      Object.assign((args.request as { headers: object }).headers, {
        traceparent: `00-${traceId}-${'c'.repeat(16)}-01`,
      });
      return next(args);
    },
    { step: 'build' },
  );
  await client.putItem({ TableName, Item: { pk: { S: 'acme#audited' } } });
  const log = async () =>
    readFile(
      file(
        join(
          'audit-1',
          (await readdir(file('audit-1'))).find((name) => name.endsWith('.jsonl')) ?? '',
        ),
      ),
      'utf8',
    );
  await until('the write is recorded', async () => (await log()).includes(traceId));
  const records = (await log())
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(
    records.findLast(({ action }) => action === 'sts:AssumeRoleWithWebIdentity'),
  ).toMatchObject({
    command: {
      role: 'shop',
      name: 'pod-7',
      subject: 'app:shop',
      tags: [{ key: 'tenant', value: 'acme' }],
    },
  });
  expect(records.find((record) => record.traceId === traceId)).toMatchObject({
    caller: 'shop',
    session: 'pod-7',
    subject: 'app:shop',
    resources: [{ keys: [['acme#audited']] }],
  });
  expect(await log()).not.toContain(acme.secretAccessKey);
  const { $metadata } = await client
    .getItem({ TableName, Key: { pk: { S: 'other#1' } } })
    .catch((error) => error);
  expect((await asRoot('requests', $metadata.requestId)).stdout).toContain(
    `Session: pod-7\nSubject: app:shop\nTags: tenant=acme\nTrace: ${traceId}`,
  );
});

test('[Z8] [O11] a tenant over its limit is throttled on all nodes, and its neighbour is not', async () => {
  expect(
    (await asRoot('keys', 'update', 'shop', '--write-units', '1', '--units-per-tag', 'tenant'))
      .code,
  ).toBe(0);
  const [greedy, modest] = [await signIn('greedy'), await signIn('modest')];
  const put = (keys: Keys, pk: string, node: number, bytes = 1) =>
    outcome(
      sdk(keys, node).putItem({
        TableName,
        Item: { pk: { S: pk }, text: { S: 'a'.repeat(bytes) } },
      }),
    );
  expect(await put(greedy, 'greedy#1', 0, 390_000)).toBe('ok');
  for (const node of [0, 1, 2])
    await expect
      .poll(() => put(greedy, 'greedy#1', node))
      .toBe('ProvisionedThroughputExceededException');
  expect([await put(modest, 'modest#1', 0), await get(greedy, 'greedy#1')]).toEqual(['ok', 'ok']);
  await until('the usage names the tenant', async () => {
    await put(greedy, 'greedy#1', 1);
    const callers: { tags: string; throttled: number }[] = JSON.parse(
      (await asRoot('usage', '--json')).stdout,
    );
    return callers.some(({ tags, throttled }) => tags === 'tenant=greedy' && throttled > 0);
  });
  expect((await asRoot('keys', 'update', 'shop', '--write-units', '0')).code).toBe(0);
  expect(await put(greedy, 'greedy#1', 0)).toBe('ok');
});

test('[O12] the records of all nodes have the units of every tenant, and a node that is missing is named', async () => {
  const tenants = Array.from({ length: 60 }, (_, i) => `billed-${i}`);
  for (const [i, tenant] of tenants.entries()) {
    const keys = await assume(backend, tenant);
    for (const node of [i % 3, 1]) expect(await get(keys, `${tenant}#1`, node)).toBe('ok');
  }
  const billed = async (from: string) => {
    const { code, stdout, stderr } = await asRoot('usage', '--from', from, '--json');
    const rows: { tags: string }[] = JSON.parse(stdout);
    return { code, stderr, rows: new Set(rows.filter(({ tags }) => tags.includes('billed'))) };
  };
  const row = { caller: 'shop', table: TableName, read: 1, write: 0 };
  const rows = new Set(tenants.map((tenant) => ({ ...row, tags: `tenant=${tenant}` })));
  // The nodes were first started without a master key.
  const stderr = expect.stringMatching(/n1 kept no records.*n2 kept no.*n3 kept no/s);
  expect(await billed('1h')).toEqual({ code: 1, rows, stderr });

  const later = new Date(Date.now() + 120_000).toISOString();
  expect(await billed(later)).toEqual({ code: 0, rows: new Set(), stderr: '' });
  await cluster.process(cluster.nodes[1] as ClusterNode).end('SIGTERM');
  expect(await billed(later)).toMatchObject({ code: 1, stderr: expect.stringContaining('n2 ') });
  startNode(1);
  await until('it is back', async () => (await asRoot('doctor', '--checks', 'groups')).code === 0);
  await until('it answers', async () => (await billed(later)).code === 0);
  expect((await billed('1h')).rows).toEqual(rows);
});

test('[A14] sign-ins outlast the provider and a node, and a revocation ends all sessions', async () => {
  provider.isDown = true;
  await cluster.process(cluster.nodes[2] as ClusterNode).end('SIGKILL');
  const acme = await signIn('acme');
  await expect.poll(() => get(acme, 'acme#1')).toBe('ok');
  expect((await asRoot('keys', 'revoke', 'shop')).stderr).toContain('the change is made');
  expect([await get(acme, 'acme#1'), await outcome(signIn('acme'))]).toEqual([
    'UnrecognizedClientException',
    'AccessDenied',
  ]);
});

test('[SEC-T2] keys retire waits until every node has the new master key', async () => {
  await new FlotillaProcess(['keys', 'master', file('master.key'), '--add']).finished;
  const before = await readFile(file('master.key'), 'utf8');
  await expect
    .poll(async () => (await asRoot('keys', 'retire')).stderr)
    .toMatch(/lack the master key \w+: \w+\n$/);
  expect(await readFile(file('master.key'), 'utf8')).toBe(before);
  startNode(2);
  await until('the old key is retired', async () => (await asRoot('keys', 'retire')).code === 0);
  expect(await readFile(file('master.key'), 'utf8')).toBe(`retired ${before}`);
  expect(await get(backend, 'a', 2)).toBe('AccessDeniedException');
});
