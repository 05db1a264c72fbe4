import type { BackupListing } from '../../../src/cluster/backups/index.ts';
import { giveUp } from '../../harness/processes.ts';
import type { Cluster } from '../../systems/cluster.ts';
import { keysOnlyIndexOn } from '../../systems/definitions.ts';
import { Operator } from '../operator.ts';
import { transfersOf } from '../transfers.ts';

export const TABLE = 'orders';

/** The jobs run in this order. Those that add data come last, so that the others find the same data as when they run alone, and an index makes each later put dearer. */
export const JOBS = [
  'scheduled',
  'backup',
  'archive',
  'export',
  'compact',
  'move',
  'restore',
  'import',
  'index',
] as const;
export type Job = (typeof JOBS)[number];

/** The job on whose result each one works. */
export const FOLLOWS: Partial<Record<Job, Job>> = { export: 'archive', restore: 'backup' };

/** The end of a job is noticed within this time. */
const POLL_MS = 100;

interface Work {
  /** Resolves when the job is done. Runs are numbered from 0. */
  run(number: number): Promise<unknown>;
  /** Makes another run possible. */
  undo?(): Promise<unknown>;
  /** Ends what would disturb the following jobs. */
  end?(): Promise<unknown>;
}

/** The jobs use the administration API instead of the command line, whose start would take a core from the nodes and their clients. */
export function jobsOf(cluster: Cluster, items: number, everySeconds: number): Record<Job, Work> {
  const operator = new Operator(cluster, items, POLL_MS);
  const transfers = transfersOf(cluster, operator, TABLE, items);
  const ask = (path: string, posted?: object) =>
    cluster.client.admin(cluster.ports[0] ?? 0, `/_flotilla/${path}`, posted);
  const names = cluster.nodes.map(({ name }) => name);
  let old: number[] | undefined;
  const backups = async () => (JSON.parse(await ask('backups')) as BackupListing).backups;
  const deleteBackups = async () => {
    for (const { id } of await backups()) await ask('backups', { kind: 'delete', id });
  };

  async function schedule() {
    const everyMs = 1000 * everySeconds;
    await ask('backups', { kind: 'schedule', schedule: { everyMs, keep: 1 } });
    await operator.until('the scheduled backup is done', async () => (await backups()).length > 0);
    await ask('backups', { kind: 'schedule' });
  }

  async function compact(number: number) {
    for (const node of names) {
      await operator.until(`${node} may be compacted`, async () => {
        const { plan } = JSON.parse(await ask('compactions', { kind: 'plan-compaction', node }));
        return !plan.refusal;
      });
      const id = `${node}-${number}`;
      await ask('compactions', { kind: 'start-compaction', node, id });
      await operator.until(`${node} is compacted`, async () => {
        const { nodes } = await cluster.status('limit=0');
        const state = nodes.find(({ name }) => name === node)?.compaction;
        if (state?.id !== id) return false;
        if (state.phase === 'failed' || state.phase === 'cancelled')
          giveUp(`the compaction of ${node} has ended early: ${state.reason}`);
        return state.phase === 'done';
      });
    }
  }

  /** The old groups leave, so that the balancer cannot move a shard back. */
  async function move() {
    const shards = async () => (await cluster.status()).tables.flatMap((table) => table.shards);
    const { groups: all } = await cluster.status('limit=0');
    const last = Math.max(...all.map(({ id }) => id));
    old ??= all.map(({ id }) => id).filter(Boolean);
    const groups = old.map((_, i) => ({ id: last + 1 + i, nodes: names }));
    await cluster.command({ kind: 'join', groups });
    await cluster.command({ kind: 'leave', groups: old });
    old = groups.map(({ id }) => id);
    await operator.until('all shards have moved', async () =>
      (await shards()).every(({ group, movingTo }) => group > last && movingTo === 0),
    );
  }

  return {
    scheduled: { run: schedule, end: deleteBackups },
    backup: { run: () => operator.backUp(TABLE), undo: deleteBackups },
    archive: { run: transfers.archive, undo: transfers.endArchive },
    // An export of the present would first wait idly for the archive, which would dilute the latencies.
    export: {
      run: async () => transfers.exportAt(await transfers.latestRestorable()),
      end: transfers.endArchive,
    },
    compact: { run: compact },
    move: { run: move },
    restore: { run: (number) => operator.restore(TABLE, `restored-${number}`) },
    import: { run: (number) => operator.importTable(`imported-${number}`) },
    index: {
      run: () => operator.addIndex(TABLE, 'email'),
      undo: () =>
        cluster.alter('UpdateTable', TABLE, {
          GlobalSecondaryIndexUpdates: [
            { Delete: { IndexName: keysOnlyIndexOn('email').IndexName } },
          ],
        }),
    },
  };
}
