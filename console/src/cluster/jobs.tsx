import type { JobReport } from '../../../src/base/monitor/index.ts';
import { counted, formatBytes, formatCount, formatTime } from '../format.ts';
import { Card, EmptyState, Notice, Table } from '../ui/index.ts';
import { PAGE_TABLES, type Snapshot, type Status } from './status.ts';
import { WorkList, workOf } from './work.tsx';

const WORK_SHOWN = 100;
const FAILURE_SHOWN_MS = 86_400_000;
const TITLES: Readonly<Record<string, string>> = {
  archive: 'Some times cannot be restored',
  store: 'Backups begin anew',
};

const PURPOSES = new Map([
  ['shards', 'Creates and deletes shards'],
  ['moves', 'Moves shards between groups'],
  ['splits', 'Splits shards'],
  ['balance', 'Evens out size and load'],
  ['index-delivery', 'Sends changes to global indexes'],
  ['index-backfill', 'Fills new indexes'],
  ['expiry', 'Deletes expired items'],
  ['rewrite', 'Rewrites older items in the compact form'],
  ['transactions', 'Ends abandoned transactions'],
  ['responses', 'Releases responses kept for retries'],
  ['streams', 'Maintains the shards of streams'],
  ['rollovers', 'Ends old shards of the streams of tagged tables'],
  ['journal', 'Trims old stream records'],
  ['backup-copies', 'Copies shards to the backup store'],
  ['backups', 'Schedules and completes backups'],
  ['cuts', 'Cleans up after backups'],
  ['archive', 'Archives changes for recovery'],
  ['restores', 'Loads restored tables'],
  ['transfers', 'Exports and imports tables'],
  ['backup-store', 'Checks the backup store'],
  ['feeds', 'Sends changes to other regions'],
  ['replica-copies', 'Copies tables to other regions'],
  ['replica-rounds', 'Exchanges members and settings with other regions'],
  ['restart-announcer', 'Tells other regions that this one has restarted'],
  ['tombstones', 'Deletes the tombstones of global tables'],
  ['members', 'Replaces and places replicas'],
  ['addresses', 'Announces new addresses'],
  ['level', 'Completes upgrades'],
  ['keys', 'Records that keys are required, and which ones have ended'],
]);

export function Jobs(snapshot: Snapshot) {
  const { status } = snapshot;
  const work = workOf(snapshot);
  const jobs = summed(status);
  const { failures: ofBackups = [], transferFailures = [] } = status.backups ?? {};
  const ofTransfers = transferFailures.map((one) => ({ ...one, name: `of ${one.table}` }));
  const failures = [...ofBackups, ...ofTransfers].filter(
    ({ time }) => Math.abs(Date.now() - time) < FAILURE_SHOWN_MS,
  );
  const limit = status.backgroundLimit;
  return (
    <>
      {failures.map(({ kind, name, time, reason }) => (
        <Notice
          key={`${name} ${time}`}
          tone="warning"
          title={TITLES[kind] ?? `The ${kind} ${name} was given up`}
        >
          {formatTime(time)}: {reason}
        </Notice>
      ))}
      <Card
        title="In progress"
        description={limit && `Background work is limited to ${formatBytes(limit)}/s on each node.`}
        footer={
          (work.length > WORK_SHOWN || status.totals.changing > PAGE_TABLES) && (
            <span class="muted">
              Only a part is listed. In all,{' '}
              {counted(status.totals.changing, 'table is', 'tables are')} changing.
            </span>
          )
        }
        flush
      >
        {work.length > 0 ? (
          <WorkList work={work.slice(0, WORK_SHOWN)} />
        ) : (
          <EmptyState icon="check" tone="good" title="Nothing is in progress">
            Moves, splits, drains, new indexes, backups, restores, exports and imports appear here
            while they run.
          </EmptyState>
        )}
      </Card>
      {jobs.length > 0 && (
        <Card
          title="Background tasks"
          description="These are the sums of all nodes since their starts. A task that fails is tried again."
          flush
        >
          <Table
            label="Background tasks"
            rows={jobs}
            rowKey={({ name }) => name}
            columns={[
              { header: 'Job', cell: (job) => <Job job={job} /> },
              { header: 'Running', align: 'end', cell: ({ running }) => formatCount(running) },
              { header: 'Done', align: 'end', cell: ({ done }) => formatCount(done) },
              { header: 'Failed', align: 'end', cell: ({ failures }) => formatCount(failures) },
              { header: 'Size', align: 'end', cell: ({ bytes }) => formatBytes(bytes) },
            ]}
          />
        </Card>
      )}
    </>
  );
}

function Job({ job: { name, lastError } }: { job: JobReport }) {
  return (
    <>
      <strong>{name}</strong>
      <span class="job-purpose muted">{PURPOSES.get(name)}</span>
      {lastError && (
        <span class="wrap muted">
          Last error, {formatTime(lastError.time)}: {lastError.message}
        </span>
      )}
    </>
  );
}

function summed({ nodes }: Status): readonly JobReport[] {
  const sums = new Map<string, JobReport>();
  for (const job of nodes.flatMap(({ vitals }) => vitals?.jobs ?? [])) {
    const sum = sums.get(job.name);
    sums.set(job.name, sum ?? { ...job });
    if (!sum) continue;
    for (const count of ['running', 'done', 'failures', 'bytes'] as const) sum[count] += job[count];
    if ((job.lastError?.time ?? 0) > (sum.lastError?.time ?? 0)) sum.lastError = job.lastError;
  }
  return [...sums.values()].sort((a, b) => a.name.localeCompare(b.name));
}
