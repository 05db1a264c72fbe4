import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { makeSmallFileSystem } from '../platform/lmdb/small-file-system.ts';
import { blockWith } from '../support/manual.ts';
import { tableWithKey } from '../support/streams.ts';
import { includesTier } from '../tiers.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  PROGRAM,
  ProcessCluster,
  until,
} from './processes.ts';

/** The content of each file below a directory. */
async function filesIn(directory: string): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const name of await readdir(directory, { recursive: true })) {
    const path = join(directory, name);
    if ((await stat(path)).isFile()) files.set(name, await readFile(path, 'latin1'));
  }
  return files;
}

it('[P14, P15, P16] an encrypted store outlasts a missing key and a rotation, and passes the drill until it is damaged', async () => {
  const root = await mkdtemp(join(tmpdir(), 'flotilla-encrypted-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const [store, key, scratch] = [join(root, 'store'), join(root, 'master.key'), join(root, 'tmp')];
  const [oldKey, newKey] = ['1a'.repeat(32), '2b'.repeat(32)];
  await mkdir(scratch);
  await writeFile(key, oldKey, { mode: 0o600 });
  const flags = ['--backup-store', store, '--master-key', key, '--archive-interval', '1s'];
  const cluster = await ProcessCluster.start(1, [...flags, '--encrypt-backups']);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes as [ClusterNode];
  const env = {
    PATH: process.env['PATH'],
    FLOTILLA_ENDPOINT: `http://127.0.0.1:${node.httpPort}`,
    FLOTILLA_BACKUP_STORE: store,
  };
  const shell = (script: string) =>
    new Promise<string>((resolve) => {
      const prelude = `flotilla() { "${process.execPath}" "${PROGRAM}" "$@"; }\n`;
      execFile('bash', ['--norc', '-c', prelude + script], { env }, (error, stdout, stderr) =>
        resolve(`${stdout}${stderr}exit ${error?.code ?? 0}`),
      );
    });
  const ask = async (operation: string, parameters: object) =>
    JSON.stringify((await call(node.httpPort, operation, parameters)).body);
  const putAndArchive = async (pk: string) => {
    await ask('PutItem', { TableName: 'orders', Item: { pk: { S: pk } } });
    const putAt = Date.now() / 1000;
    await until('the archive has the item', async () => {
      const text = await ask('DescribeContinuousBackups', { TableName: 'orders' });
      return Number(/"LatestRestorableDateTime":([\d.]+)/.exec(text)?.[1]) > putAt;
    });
  };

  await cluster.createTable('orders');
  await ask('CreateTable', tableWithKey('unarchived'));
  await ask('UpdateContinuousBackups', {
    TableName: 'orders',
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  await putAndArchive('first');
  expect(await shell('flotilla backup --name nightly')).toContain('is complete');

  // The archiver of a node that lacks the key waits, and goes on with the same archive when the key is back.
  await cluster.process(node).end('SIGTERM');
  await writeFile(key, newKey);
  cluster.startNode(node);
  await cluster.ready();
  const refusal = await shell('flotilla restore nightly --suffix=-old');
  expect(refusal).toMatch(/refused: catalogue\S+ is encrypted with the master key \w+.*exit 1$/s);
  const oldId = /master key (\w+)/.exec(refusal)?.[1];
  await until('the archiver names the key', async () =>
    (await (await fetch(`${env.FLOTILLA_ENDPOINT}/_flotilla/status`)).text()).includes(
      `master key ${oldId}`,
    ),
  );
  expect(await shell(`flotilla backup verify --master-key ${key}`)).toMatch(
    new RegExp(`NOT CHECKED\n  needs the master key ${oldId}, which is missing.*exit 1$`, 's'),
  );
  await writeFile(key, `retired ${oldKey}\n${newKey}\n`);
  await putAndArchive('second');
  expect(await readdir(join(store, 'archives'))).toHaveLength(1);
  expect(await shell('flotilla restore --time latest --suffix=-old')).toMatch(
    /table unarchived is left out: .* --tables unarchived\n1 table restored.*exit 1$/s,
  );
  expect([...(await cluster.scan(node, 'orders-old')).keys()].sort()).toEqual(['first', 'second']);
  expect(await shell('flotilla backup')).toMatch(/exit 0$/);
  await cluster.stop();

  const before = await filesIn(store);
  const plain = [...before].filter(([, content]) => !content.startsWith('FLOTENC1'));
  expect(plain.filter(([name]) => !/^(claims|nodes)\//.test(name))).toEqual([]);
  expect([...before.values()].join()).not.toContain('orders');
  expect(await shell(`flotilla backup verify --master-key ${key}`)).toMatch(
    /archive \S+: ok.*\n {2}needs the master key \w+\n {2}needs the master key \w+\nexit 0$/,
  );
  const drill = blockWith('backup.md', 'report=$(')
    .replace('/mnt/backups', store)
    .replace('/etc/flotilla/master.key', key)
    .replace('/var/tmp', scratch);
  expect(await shell(drill)).toBe('exit 0');
  expect(await filesIn(store)).toEqual(before);
  const run = [...before.keys()].find((name) => name.includes('/run-')) ?? '';
  await writeFile(join(store, run), (before.get(run) ?? '').slice(0, -1), 'latin1');
  const report = await shell(drill);
  expect(report).toContain('table orders: ok, 2 items');
  expect(report).toMatch(new RegExp(`table orders: FAILED: ${run} is truncated.*exit 1$`, 's'));
  expect(await readdir(scratch)).toEqual([]);

  expect(await shell(`flotilla backup verify nigthly --master-key ${key}`)).toMatch(
    /^flotilla: .* has no backup or archive nigthly\s+exit 1$/,
  );

  // A file that someone has left among the clusters' folders hinders nothing.
  await writeFile(join(store, 'backups', 'README.txt'), '');
  const [lost = ''] = await readdir(join(store, 'catalogue'));
  await rm(join(store, 'catalogue', lost));
  expect(await shell(`flotilla backup verify --master-key ${key}`)).toContain(
    `backup ${lost}: DAMAGED\n  catalogue has no manifest for it`,
  );
});

if (includesTier('release'))
  it('[P16] a drill says at once that its scratch directory is too small', async ({ skip }) => {
    const scratch = makeSmallFileSystem('drill', 160) ?? skip();
    onTestFinished(() => scratch.destroy());
    const store = await mkdtemp(join(tmpdir(), 'flotilla-drilled-'));
    onTestFinished(() => rm(store, { recursive: true, force: true }));
    const cluster = await ProcessCluster.start(1, ['--backup-store', store]);
    onTestFinished(() => cluster.stop());
    const [node] = cluster.nodes as [ClusterNode];
    await cluster.createTable('large');
    for (let i = 0; i < 400; i++) {
      const put = {
        TableName: 'large',
        Item: { pk: { S: `${i}` }, v: { S: 'x'.repeat(390_000) } },
      };
      await until(
        'it is put',
        async () => (await call(node.httpPort, 'PutItem', put)).status === 200,
      );
    }
    await new FlotillaProcess(['backup', '--endpoint', `http://127.0.0.1:${node.httpPort}`])
      .finished;
    const drill = ['backup', 'drill', '--backup-store', store, '--scratch', scratch.directory];
    expect(await new FlotillaProcess(drill).finished).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('the scratch directory has no room for it'),
    });
  });
