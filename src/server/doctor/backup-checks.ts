import type { ClusterStatus } from '../../cluster/node/index.ts';
import { CONTROLLER_GROUP } from '../../state/controller/index.ts';
import {
  type BackupTrouble,
  backupTroubles,
  failureText,
  isoTime,
  isRecent,
  waitText,
} from './backup-troubles.ts';
import { type Finding, orOk, problem, skipped, unknown, warning } from './finding.ts';

/** The time that a file may take to become visible to another client of a network file system. */
const VISIBLE_MS = 3_000;

const MIB = 1024 * 1024;

const PASSES = 'This passes by itself, and takes as long as a backup of the table.';
const ADVICE: Readonly<Record<BackupTrouble['kind'], string>> = {
  behind: 'Changes are kept in the journals until these are full. Remove the cause before that.',
  ahead:
    'One of the clocks is wrong. Until it is set, a restore to a time may bring another state than you expect.',
  first: PASSES,
  lost: PASSES,
  damaged:
    'Put the file back, or take another backup and remove this one with flotilla backup delete.',
};

export function checkBackups(status: ClusterStatus, now = Date.now()): readonly Finding[] {
  const nodes = status.nodes.flatMap(({ name, vitals }) =>
    vitals ? { name, store: vitals.backupStore } : [],
  );
  const stores = nodes.flatMap(({ name, store }) => (store ? { name, ...store } : []));
  const [first] = stores;
  if (!first && !status.backups) {
    const findings = checkUnprotectedTables(
      status,
      'Start every node with --backup-store (docs/backup.md).',
    );
    return findings.length > 0
      ? findings
      : [skipped('no node has a backup store (--backup-store)')];
  }
  const without = nodes.filter(({ store }) => !store).map(({ name }) => name);
  const working = stores.filter(({ error }) => error === null);
  const unshared = working.flatMap(({ name, sees, checkedAt }) => {
    const seen = new Set(sees);
    const unseen = working.filter(
      (other) => !seen.has(other.name) && (other.writtenAt ?? checkedAt) + VISIBLE_MS < checkedAt,
    );
    return unseen.length > 0
      ? problem(
          `${name} does not find the files of ${unseen.map((other) => other.name).join(', ')} in its backup store`,
          'All nodes need the same store: a bucket, or a directory on a shared file system.',
        )
      : [];
  });
  const { schedule, failures = [] } = status.backups ?? {};
  const isLate = schedule && now - schedule.newestAt > 2 * schedule.everyMs + 60_000;
  const findings = [
    ...(without.length > 0
      ? [
          warning(
            `${without.join(', ')}: no backup store, or it has not been looked at yet`,
            'Start every node with the same --backup-store. Backups wait for the shards that the others lead.',
          ),
        ]
      : []),
    ...stores.flatMap(({ name, error }) =>
      error === null
        ? []
        : problem(
            `${name} cannot use its backup store: ${error}`,
            'Check its mount or its address, its credentials and its free space. Backups go on when it is back.',
          ),
    ),
    ...unshared,
    ...status.nodes.flatMap(({ name, vitals }) =>
      (vitals?.storeWaits ?? []).map((wait) =>
        warning(
          waitText(name, wait),
          'It goes on when that node has what it lacks. Deleting its table cancels a restore or an import, and flotilla backup delete cancels a backup or an export.',
        ),
      ),
    ),
    ...backupTroubles(status, now).map(({ kind, text }) =>
      (kind === 'first' ? warning : problem)(text, ADVICE[kind]),
    ),
    ...(isLate
      ? [
          problem(
            `no scheduled backup has been completed since ${isoTime(schedule.newestAt)}`,
            'flotilla status shows why.',
          ),
        ]
      : []),
    ...checkUnprotectedTables(
      status,
      'Run flotilla backup schedule, or switch point-in-time recovery on.',
    ),
    ...tooSlow(status),
    ...failures
      .filter((failure) => isRecent(failure, now))
      .map((failure) =>
        warning(
          failureText(failure),
          failure.kind === 'archive' || failure.kind === 'store'
            ? 'flotilla backup list shows what can be restored. Remove the cause, and take a backup.'
            : 'Check the store with flotilla backup verify, and repeat it.',
        ),
      ),
  ];
  const newLeader = status.nodes.find(({ vitals }) => vitals?.backupsUnchecked);
  if (newLeader) {
    const message = `${newLeader.name} has yet to check the backups and the archives: ask again`;
    return [...findings, unknown(message)];
  }
  return orOk(
    findings,
    `the nodes can use the backup store ${first?.location}, and no backup or archive is behind or damaged`,
  );
}

function checkUnprotectedTables(
  { nodes, groups }: ClusterStatus,
  advice: string,
): readonly Finding[] {
  const leader = groups.find(({ id }) => id === CONTROLLER_GROUP)?.leader;
  const tables = nodes.find(({ name }) => name === leader)?.vitals?.unprotectedTables;
  if (!tables) return [];
  const { count, names } = tables;
  const more = count > names.length ? ` and ${count - names.length} more` : '';
  const subject =
    count === 1 ? `table ${names[0]} has` : `the tables ${names.join(', ')}${more} have`;
  return [warning(`${subject} no backup, no schedule and no point-in-time recovery`, advice)];
}

/** Warns if a node cannot finish its part of a scheduled backup in time, and names the slowest such node. */
function tooSlow({ nodes, backgroundLimit }: ClusterStatus): readonly Finding[] {
  const limit = backgroundLimit ?? Number.POSITIVE_INFINITY;
  const late = nodes.flatMap(({ name, vitals }) => {
    if (!vitals?.scheduledBackup) return [];
    const { bytesLeft, withinMs, bytesPerSecondMax } = vitals.scheduledBackup;
    const rate = Math.min(limit, bytesPerSecondMax ?? limit);
    const neededMs = (1000 * bytesLeft) / rate;
    return neededMs > withinMs ? { name, rate, neededMs, withinMs } : [];
  });
  const [worst] = late.sort((a, b) => b.neededMs - a.neededMs);
  if (!worst) return [];
  const { name, rate, neededMs, withinMs } = worst;
  const speed = `${Number((rate / MIB).toPrecision(2))} MiB/s`;
  const why =
    withinMs <= 0
      ? `that has been due for ${secondsText(-withinMs)}, and ${name} is still copying`
      : `${name} needs about ${secondsText(neededMs)} at ${speed}, and has ${secondsText(withinMs)}`;
  return [
    warning(
      `a scheduled backup cannot finish before the next one is due: ${why}`,
      rate === backgroundLimit
        ? 'Raise the limit with flotilla nodes limit, or schedule backups less often.'
        : 'Schedule backups less often, use a faster store, or add nodes.',
    ),
  ];
}

function secondsText(ms: number): string {
  return `${Math.ceil(ms / 1000)} s`;
}
