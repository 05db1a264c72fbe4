import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { call, FlotillaProcess, freePorts, PROGRAM, until } from './processes.ts';

/** What the README and the page on administration say, as pasted, against a cluster that `flotilla dev` started. */
const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const hasAwsCli = spawnSync('aws', ['--version']).status === 0;
const hasCurl = spawnSync('bash', ['-c', 'curl --version']).status === 0;

let root: string;
let readme: string;
let clients: string;
let administration: string;
let ports: number[];
let dev: FlotillaProcess;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-readme-'));
  readme = await readFile(join(REPOSITORY, 'README.md'), 'utf8');
  clients = await readFile(join(REPOSITORY, 'docs/clients.md'), 'utf8');
  administration = await readFile(join(REPOSITORY, 'docs/administration-api.md'), 'utf8');
  ports = await freePorts(3);
  dev = startDev();
  await until(`ready; it said: ${dev.stdout}`, () => dev.stdout.includes('Ctrl-C stops'));
});
afterAll(async () => {
  if (dev.isRunning) await dev.end('SIGINT');
  await rm(root, { recursive: true, force: true });
});

function startDev(): FlotillaProcess {
  return new FlotillaProcess(['dev', '--port', String(ports[0]), '--data', join(root, 'data')]);
}

/** The first fenced block of a language that holds `mark`, with the ports of this run. */
function block(language: string, mark: string, page = readme): string {
  const blocks = page.matchAll(new RegExp(`\`\`\`${language}\\n([^]*?)\`\`\``, 'g'));
  const found = [...blocks].map((match) => match[1] as string).find((text) => text.includes(mark));
  if (found === undefined) throw new Error(`there is no ${language} block with ${mark}`);
  return found.replaceAll(/127\.0\.0\.1:800([012])/g, (_, i) => `127.0.0.1:${ports[Number(i)]}`);
}

test('dev prints the endpoint of each node and a first command, which works', async () => {
  for (const port of ports) expect(dev.stdout).toContain(`http://127.0.0.1:${port}`);
  expect(dev.stdout).toContain(
    `aws dynamodb list-tables --endpoint-url http://127.0.0.1:${ports[0]}`,
  );
  const status = execFileSync(process.execPath, [
    PROGRAM,
    'status',
    '--endpoint',
    `http://127.0.0.1:${ports[2]}`,
  ]).toString();
  expect(status).toContain('controller');
});

test('a second one on the same ports, or in the same directory, is refused in one line', async () => {
  const others = await freePorts(3);
  for (const [port, data, why] of [
    [ports[1], 'other', /^flotilla: port \d+ of 127\.0\.0\.1 is in use\n$/],
    [others[0], 'data', /^flotilla: the cluster in .*data runs already.*\n$/],
  ] as const) {
    const second = new FlotillaProcess(['dev', '--port', `${port}`, '--data', join(root, data)]);
    const { code, stdout, stderr } = await second.finished;
    expect(stderr).toMatch(why);
    expect([code, stdout]).toEqual([1, '']);
  }
});

test.skipIf(!hasAwsCli)('the AWS CLI session works as pasted', () => {
  const session = block('sh', 'ddb create-table');
  const output = execFileSync('bash', ['-euo', 'pipefail', '-c', session], {
    env: { ...process.env, AWS_PAGER: '', AWS_MAX_ATTEMPTS: '1' },
  }).toString();
  expect(output).toContain('"guns"');
  expect(output).toContain('"64"');
});

test.skipIf(!hasAwsCli)('the program of clients.md works with the table of the README', () => {
  const program = block('js', 'DynamoDBDocument', clients);
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], {
    cwd: REPOSITORY,
  });
  expect(output.toString()).toBe('6\n');
});

test('the five lines for tests work as pasted', () => {
  const program = block('js', 'startCluster');
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], {
    cwd: REPOSITORY,
  });
  expect(output.toString()).toBe('[]\n');
});

test.skipIf(!hasCurl)('the session with the administration API works as pasted', () => {
  const session = block('sh', '/_flotilla', administration);
  const output = execFileSync('bash', ['-euo', 'pipefail', '-c', session]).toString();
  expect(output).toContain('"configNumber"');
  expect(output.split('{"outcome":"done","reason":""}')).toHaveLength(3);
});

test('Ctrl-C leaves no process behind, and the data is there at the next start', async () => {
  const Item = { pk: { S: 'k' }, v: { S: 'kept' } };
  await call(ports[0] as number, 'CreateTable', {
    TableName: 'kept',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  });
  await until('the table is active', async () => {
    const put = await call(ports[1] as number, 'PutItem', { TableName: 'kept', Item });
    return put.status === 200;
  });
  const { code } = await dev.end('SIGINT');
  expect(code).toBe(0);
  for (const port of ports) await expect(call(port, 'ListTables', {})).rejects.toThrow();
  const left = spawnSync('pgrep', ['-f', join(root, 'data')], { encoding: 'utf8' });
  // The quick tier also runs without pgrep.
  if (!left.error) expect(left.stdout).toBe('');

  dev = startDev();
  await until(`ready again; it said: ${dev.stdout}`, () => dev.stdout.includes('Ctrl-C stops'));
  const { body } = await call(ports[2] as number, 'GetItem', {
    TableName: 'kept',
    Key: { pk: { S: 'k' } },
    ConsistentRead: true,
  });
  expect(body).toEqual({ Item });
});
