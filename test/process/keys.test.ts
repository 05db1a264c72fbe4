import { randomUUID } from 'node:crypto';
import { cp, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { requestOf, sent, signerOf } from '../server/auth/aws-signer.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  PROGRAM,
  ProcessCluster,
  until,
} from './processes.ts';

const ITEM = { TableName: 'counts', Key: { pk: { S: 'a' } } };

let cluster: ProcessCluster;
let node: ClusterNode;
let master: string;
let key: { accessKeyId: string; secretAccessKey: string };

const flotilla = (...args: string[]) => new FlotillaProcess(args).finished;
const endpoint = () => `http://127.0.0.1:${node.httpPort}`;
const asRoot = (...args: string[]) =>
  flotilla(...args, '--endpoint', endpoint(), '--master-key', master);
const sdk = (more = {}) =>
  new DynamoDB({ endpoint: endpoint(), region: 'us-east-1', credentials: key, ...more });

beforeAll(async () => {
  cluster = await ProcessCluster.start(1);
  [node] = cluster.nodes as [ClusterNode];
  await cluster.createTable(ITEM.TableName);
  await cluster.process(node).end('SIGTERM');
  master = join(dirname(node.directory), 'master.key');
  await flotilla('keys', 'master', master);
  cluster.nodeArguments = ['--auth', '--master-key', master];
  cluster.startNode(node);
  await until('the level has risen', async () =>
    (await asRoot('status')).stdout.includes(`, level ${NEWEST_LEVEL}`),
  );
  key = JSON.parse(
    (await asRoot('keys', 'create', 'app', '--policy', 'read-write', '--json')).stdout,
  );
});
afterAll(() => cluster.stop());

test('[A4] the AWS SDK corrects its clock after a refusal', async () => {
  const { $metadata } = await sdk({ systemClockOffset: -3_600_000 }).listTables({});
  expect($metadata).toMatchObject({ httpStatusCode: 200, attempts: 2 });
});

test('[A4] the commands work on a machine whose clock is wrong', async () => {
  const ahead = `import vm from 'node:vm';
    import { syncBuiltinESMExports } from 'node:module';
    const { now } = Date;
    Date.now = () => now() + 3_600_000;
    vm.runInNewContext = () => Date;
    syncBuiltinESMExports();`;
  const preload = `data:text/javascript,${encodeURIComponent(ahead)}`;
  const program = [process.execPath, '--import', preload, PROGRAM];
  const out = join(dirname(master), 'counts.jsonl');
  for (const command of [['status'], ['export', ITEM.TableName, '--output', out]]) {
    const args = [...command, '--endpoint', endpoint(), '--master-key', master];
    const { code, stderr } = await new FlotillaProcess(args, program).finished;
    expect.soft(code, stderr).toBe(0);
  }
});

test('[A8] a write that is recorded and sent again counts once', async () => {
  const update = {
    ...ITEM,
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  };
  const headers = { 'amz-sdk-invocation-id': randomUUID(), 'amz-sdk-request': 'attempt=1; max=3' };
  const request = await signerOf(key).sign(requestOf('UpdateItem', update, headers));
  for (let i = 0; i < 3; i++) expect(await sent(node.httpPort, request)).toBe('200 {}');
  expect(await sent(node.httpPort, request, { 'amz-sdk-invocation-id': randomUUID() })).toContain(
    'InvalidSignature',
  );
  expect((await sdk().getItem({ ...ITEM, ConsistentRead: true })).Item?.['n']).toEqual({ N: '1' });
});

test('[SEC-T2] the master key is never overwritten, and is rotated without a restart', async () => {
  expect((await stat(master)).mode & 0o777).toBe(0o600);
  expect((await flotilla('keys', 'master', master)).code).toBe(1);
  const [id] =
    /\b[0-9a-f]{16}\b/.exec((await flotilla('keys', 'master', master, '--add')).stdout) ?? [];
  const said = (text: string) => until(text, () => cluster.process(node).stderr.includes(text));
  await said(`, ${id}`);
  expect((await asRoot('keys', 'reseal')).code).toBe(0);
  const [, newest] = (await readFile(master, 'utf8')).split('\n');
  await writeFile(master, 'half a line');
  await said('the node keeps the keys that it has');
  await writeFile(master, `\ufeff${newest}\r\n`);
  await said(`the master keys are now ${id}`);
  expect((await sdk().listTables({})).TableNames).toEqual([ITEM.TableName]);
});

test('[A10] with another master key than the data needs, doctor, /readyz and clients name the missing one', async () => {
  const right = await readFile(master, 'utf8');
  const [id = ''] = /\b[0-9a-f]{16}\b/.exec((await asRoot('keys', 'list')).stdout) ?? [];
  const readiness = async () => (await fetch(`${endpoint()}/readyz`)).text();
  await writeFile(master, 'ab'.repeat(32));
  await until('the node is not ready', async () => (await readiness()).includes(`key ${id}`));
  const doctor = await asRoot('doctor', '--checks', 'access');
  expect(doctor.stdout).toContain(`the master key ${id} is missing on ${node.name}`);
  expect(doctor.code).toBe(1);
  await expect(sdk({ maxAttempts: 1 }).listTables({})).rejects.toThrow(`master key ${id}`);
  await writeFile(master, right);
  await until('the node is ready', async () => (await readiness()).startsWith('ready'));
  // A named check fails for a warning, too, and this node has no TLS.
  const { stdout } = await asRoot('doctor', '--checks', 'access');
  expect(stdout.match(/^\w+/gm)).toEqual(['warning']);
  expect(stdout).toContain('takes anybody for a node');
});

test('[SEC-T2] no secret is in the data directory, the log or the list of keys', async () => {
  const { stdout } = await asRoot('keys', 'list', '--json');
  const { stderr, code } = await cluster.process(node).end('SIGTERM');
  expect(code).toBe(0);
  const entries = await readdir(node.directory, { recursive: true, withFileTypes: true });
  const files = await Promise.all(
    entries.filter((one) => one.isFile()).map((one) => readFile(join(one.parentPath, one.name))),
  );
  expect(files.some((bytes) => bytes.includes(key.accessKeyId))).toBe(true);
  expect(stdout).toContain(key.accessKeyId);
  const hex = (await readFile(master, 'utf8')).trim();
  const { secretAccessKey: secret } = key;
  for (const wanted of [
    secret,
    Buffer.from(secret, 'base64'),
    btoa(secret),
    hex,
    Buffer.from(hex, 'hex'),
  ]) {
    expect([...files, Buffer.from(stdout + stderr)].some((bytes) => bytes.includes(wanted))).toBe(
      false,
    );
  }
});

test('[SEC-T2] a node does not start without a master key, or with one in its data directory', async () => {
  const inside = join(node.directory, 'master.key');
  await cp(master, inside);
  cluster.nodeArguments = ['--auth', '--master-key', inside];
  expect((await cluster.startNode(node).finished).stderr).toContain('is in the data directory');
  cluster.nodeArguments = ['--auth'];
  expect((await cluster.startNode(node).finished).stderr).toContain('--auth needs --master-key');
});

test('[A12] a node that restarts without --auth serves no stranger until a command allows that', async () => {
  const restart = async (...flags: string[]) => {
    if (cluster.process(node).isRunning) await cluster.process(node).end('SIGTERM');
    cluster.nodeArguments = flags;
    const started = cluster.startNode(node);
    await until('the node listens', () => started.stderr.includes('the DynamoDB API is on'));
  };
  const unsigned = async (path: string) => (await fetch(`${endpoint()}${path}`)).status;
  const stranger = async () => JSON.stringify((await call(node.httpPort, 'GetItem', ITEM)).body);
  await restart('--auth', '--master-key', master);
  expect((await asRoot('keys', 'allow-unsigned')).stderr).toContain(`without --auth: ${node.name}`);

  await restart();
  expect(await stranger()).toContain('restart it with --auth and --master-key');
  expect([await unsigned('/_flotilla/status'), await unsigned('/readyz')]).toEqual([500, 503]);

  await restart('--master-key', master);
  expect(await stranger()).toContain('IncompleteSignatureException');
  expect([await unsigned('/_flotilla/status'), await unsigned('/localnodes')]).toEqual([403, 403]);
  expect((await sdk().getItem(ITEM)).Item).toBeDefined();
  expect((await asRoot('doctor', '--checks', 'access')).stdout).toContain('keys allow-unsigned');

  expect((await asRoot('keys', 'allow-unsigned')).code).toBe(0);
  expect(await stranger()).toContain('"Item"');
  await restart();
  expect(await stranger()).toContain('"Item"');
});
