import { mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { backupLines } from '../../src/cli/backups/backup-status.ts';
import { importOf, lines } from '../support/transfers.ts';
import { type ClusterNode, call, FlotillaProcess, ProcessCluster, until } from './processes.ts';

type Place = 'store' | 'bucket';

it('[P21] imports and restores lose nothing to nodes that lack their mounts', async () => {
  const root = await mkdtemp(join(tmpdir(), 'flotilla-mounts-'));
  const cluster = await ProcessCluster.create(3);
  onTestFinished(() => cluster.stop().then(() => rm(root, { recursive: true, force: true })));
  const { nodes } = cluster;
  const [n1] = nodes as [ClusterNode];
  const pathOf = ({ name }: ClusterNode, place: Place) => join(root, `${name}-${place}`);
  /** The path of each node is a link, either to the shared directory or to an empty one of its own. */
  const mount = async (some: readonly ClusterNode[], place: Place, isMounted: boolean) => {
    for (const path of some.map((node) => pathOf(node, place))) {
      const target = isMounted ? join(root, place) : `${path}-empty`;
      await mkdir(target, { recursive: true });
      await symlink(target, `${path}.new`);
      await rename(`${path}.new`, path);
    }
  };
  const start = async () => {
    for (const node of nodes)
      cluster.startWith(node, [
        ...cluster.argumentsOf(node),
        ...['--backup-store', pathOf(node, 'store')],
        ...['--buckets', `exchange=${pathOf(node, 'bucket')}`],
      ]);
    await cluster.ready();
  };
  const ask = async (operation: string, parameters: object) => {
    const { status, body } = await call(n1.httpPort, operation, parameters);
    expect(status, JSON.stringify(body)).toBe(200);
    return Object.values(body)[0] as Record<string, string>;
  };
  const limit = async (rate: string) => {
    const endpoint = `http://127.0.0.1:${n1.httpPort}`;
    const command = new FlotillaProcess(['nodes', 'limit', rate, '--endpoint', endpoint]);
    await command.finished;
    expect(command.child.exitCode, command.stderr).toBe(0);
  };
  const isIdle = async () => {
    const { backups = [], restores = [], transfers = [] } = (await cluster.status()).backups ?? {};
    return backups.length + restores.length + transfers.length === 0;
  };
  const expectRows = async (...tables: readonly string[]) => {
    await until('all work is done', isIdle);
    for (const table of tables) expect((await cluster.scan(n1, table)).size, table).toBe(100);
  };

  await mount(nodes, 'store', true);
  await mount(nodes, 'bucket', true);
  await writeFile(join(root, 'bucket', 'rows'), lines(100, 'x'.repeat(40_000)));
  await mount(nodes.slice(0, 2), 'bucket', false);
  await start();
  await ask('ImportTable', importOf('rows', 'first'));
  await expectRows('first');

  await mount(nodes, 'bucket', true);
  const { BackupArn } = await ask('CreateBackup', { TableName: 'first', BackupName: 'nightly' });
  await until('the backup is complete', isIdle);
  // Both jobs are still in progress at the restart.
  await limit('1');
  await mount(nodes.slice(1), 'store', false);
  await ask('RestoreTableFromBackup', { BackupArn, TargetTableName: 'restored' });
  await ask('ImportTable', importOf('rows', 'second'));
  for (const node of nodes) cluster.process(node).child.kill('SIGKILL');
  await Promise.all(nodes.map((node) => cluster.process(node).finished));
  await mount(nodes, 'store', false);
  await start();
  await until('the status names what both wait for', async () => {
    const text = backupLines(await cluster.status()).join('\n');
    return ['restore of table restored', 'import of table second'].every((job) =>
      new RegExp(`${job} waits on n\\d: .* is not mounted`).test(text),
    );
  });
  await mount(nodes, 'store', true);
  await limit('none');
  await expectRows('restored', 'second');
});
