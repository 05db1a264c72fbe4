import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fillWithSecrets } from './compaction.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

const ITEMS = 1_000;
const SCHED_IDLE = 5;

/** The fields of a process or a thread after its name. */
const statOf = (path: string) => readFileSync(`${path}/stat`, 'utf8').split(') ')[1]?.split(' ');

function workersOf(pid: number | undefined): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return children.split(' ').filter(Boolean).map(Number);
}

function runs(worker: number): boolean {
  try {
    return statOf(`/proc/${worker}`)?.[0] !== 'Z';
  } catch {
    return false;
  }
}

test.runIf(process.platform === 'linux')(
  '[Q2] [Q4] a backup and a restore outlive workers that starve and die, and no worker outlives its node',
  async () => {
    const store = mkdtempSync(join(tmpdir(), 'flotilla-workers-'));
    const cluster = await ProcessCluster.start(1, ['--backup-store', store]);
    onTestFinished(() => cluster.stop().then(() => rmSync(store, { recursive: true })));
    const [node] = cluster.nodes as [ClusterNode];
    const { pid } = cluster.process(node).child;
    const ask = async (operation: string, input: object) =>
      JSON.stringify((await call(node.httpPort, operation, input)).body);
    await fillWithSecrets(cluster, 'orders', ITEMS);
    expect(workersOf(pid)).toEqual([]);

    const backUp = async (BackupName: string): Promise<string> =>
      JSON.parse(await ask('CreateBackup', { TableName: 'orders', BackupName })).BackupDetails
        .BackupArn;
    const untilDone = (BackupArn: string) =>
      until('the backup is done', async () =>
        /"AVAILABLE"/.test(await ask('DescribeBackup', { BackupArn })),
      );
    const signal = (name: NodeJS.Signals) => {
      for (const worker of workersOf(pid)) process.kill(worker, name);
    };
    await untilDone(await backUp('first'));
    // On a busy machine, the first workers have starved by now.
    for (const worker of workersOf(pid)) {
      const entries = (folder: string) =>
        readdirSync(`/proc/${worker}/${folder}`).map((name) => `/proc/${worker}/${folder}/${name}`);
      const classes = new Set(entries('task').map((thread) => Number(statOf(thread)?.[38])));
      expect([...classes]).toEqual([getPriority(worker) === getPriority(pid) ? 0 : SCHED_IDLE]);
      expect(
        entries('fd')
          .map((fd) => readlinkSync(fd))
          .join(),
      ).not.toContain('.mdb');
    }

    const lowest = workersOf(pid).filter((worker) => getPriority(worker) !== getPriority(pid));
    for (const worker of lowest) process.kill(worker, 'SIGSTOP');
    const BackupArn = await backUp('second');
    await untilDone(BackupArn);
    await until('the stopped workers are gone', () => !lowest.some(runs));
    expect(workersOf(pid).map((worker) => getPriority(worker))).toContain(getPriority(pid));
    expect(cluster.process(node).stderr).not.toContain('has failed');

    signal('SIGSTOP');
    await ask('RestoreTableFromBackup', { BackupArn, TargetTableName: 'copy' });
    await until('the restore runs', async () => {
      const jobs = (await cluster.status()).nodes[0]?.vitals?.jobs ?? [];
      return jobs.some(({ name, running }) => name === 'restores' && running > 0);
    });
    signal('SIGKILL');
    await until('the table is restored', async () =>
      /"TableStatus":"ACTIVE"/.test(await ask('DescribeTable', { TableName: 'copy' })),
    );
    expect(await cluster.scan(node, 'copy')).toEqual(await cluster.scan(node, 'orders'));

    const last = workersOf(pid);
    expect(last).not.toEqual([]);
    await cluster.process(node).end('SIGKILL');
    await until('the workers have ended', () => !last.some(runs));
  },
);
