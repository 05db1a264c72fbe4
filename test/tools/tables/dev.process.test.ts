import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { call, FlotillaProcess, freePorts, isReadyAt, until } from '../../process/processes.ts';

const TEMPLATE = join(import.meta.dirname, 'template.yaml');
const NAMES = ['Sessions', 'local-dev-orders', 'users-dev'];
const root = mkdtempSync(join(tmpdir(), 'flotilla-dev-tables-'));
afterAll(() => rmSync(root, { recursive: true }));

function dev(port: number, ...more: readonly string[]): FlotillaProcess {
  const data = more.includes('--memory') ? [] : ['--data', join(root, `${port}`)];
  const started = new FlotillaProcess(['dev', '--port', `${port}`, ...data, ...more]);
  onTestFinished(async () => void (await started.end('SIGTERM')));
  return started;
}

function whenReady(port: number): Promise<void> {
  return until('the node is ready', () => isReadyAt(`http://127.0.0.1:${port}`));
}

function fileWith(tables: unknown): string {
  const file = join(root, 'tables.json');
  writeFileSync(file, JSON.stringify(tables));
  return file;
}

test.each([[[]], [['--memory']]])('dev %j is ready only when all tables are', async (more) => {
  const [first = 0, second = 0] = await freePorts(2);
  const names = Array.from({ length: 90 }, (_, i) => `table${10 + i}`);
  const resources = names.map((name) => [name, { Type: 'AWS::Serverless::SimpleTable' }]);
  const file = fileWith({ Resources: Object.fromEntries(resources) });
  dev(first, '--nodes', '2', '--tables', file, ...more);
  await whenReady(second);
  expect((await call(second, 'ListTables', {})).body).toEqual({ TableNames: names });
});

test('dev keeps the tables of its directory, and takes what DescribeTable says of them', async () => {
  const [port = 0, other = 0] = await freePorts(2);
  const flags = ['--nodes', '1', '--tables', TEMPLATE, '--parameters', 'Units=7', 'Stage=dev'];
  const first = dev(port, ...flags);
  await whenReady(port);
  await call(port, 'PutItem', { TableName: 'users-dev', Item: { id: { S: 'a' } } });
  const { stdout } = await first.end('SIGTERM');
  expect(stdout.match(/ignored.*SSESpecification/g)).toHaveLength(1);

  const second = dev(port, ...flags);
  await until('it is ready', () => second.stdout.includes('Ctrl-C'));
  expect(second.stdout).not.toContain('left as it is');
  expect((await call(port, 'DescribeTimeToLive', { TableName: 'users-dev' })).body).toEqual({
    TimeToLiveDescription: { AttributeName: 'expires', TimeToLiveStatus: 'ENABLED' },
  });
  expect((await call(port, 'Scan', { TableName: 'users-dev' })).body).toMatchObject({ Count: 1 });

  const described = (at: number) =>
    Promise.all(
      NAMES.map(async (TableName) => (await call(at, 'DescribeTable', { TableName })).body),
    );
  const originals = await described(port);
  expect(originals[1]).toMatchObject({
    Table: { ProvisionedThroughput: { ReadCapacityUnits: 7 } },
  });
  dev(other, '--nodes', '1', '--memory', '--tables', fileWith(originals));
  await whenReady(other);
  const settingsOf = (value: unknown) =>
    JSON.stringify(value, (name, one) =>
      /Time$|Id$|Count$|Bytes$|^Latest/.test(name) ? undefined : one,
    );
  expect(settingsOf(await described(other))).toBe(settingsOf(originals));
});

test.each([[[]], [['--memory']]])('dev %j exits if a table is refused', async (more) => {
  const [port = 0] = await freePorts(1);
  const started = dev(port, '--nodes', '1', '--tables', fileWith({ TableName: 'Ships' }), ...more);
  const { code, stdout, stderr } = await started.finished;
  expect(code).toBe(1);
  expect(stderr).toMatch(/^flotilla: the table Ships cannot be created: .*\n$/);
  expect(stdout).not.toContain('Ctrl-C');
});
