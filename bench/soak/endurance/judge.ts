/** Turns the measurements of a run into verdicts. */

import { median } from '../../harness/ratios.ts';
import type { Judges, Verdicts } from '../../harness/verdicts.ts';
import { meanShare, type Stretch } from './capacity.ts';
import { atMeanRate, levelling, longLived } from './levelling.ts';
import { AUDIT_MIB, MEMORY_LIMIT_MIB, MIB, STREAM_MIB } from './limits.ts';
import { diskMib, type Monitor } from './monitor.ts';
import { BACKLOGS, RESOURCES, type Resource, type Sample } from './samples.ts';
import type { Scene } from './scene.ts';
import type { Tally } from './traffic.ts';
import { ORACLES, type Oracle } from './violations.ts';

/** The first node of each region, the trigger and the shop. */
const NEVER_RESTARTED = 4;
/** The part of the intended share that must be offered. Two measurements of the same capacity differ by some per cent. */
const OFFERED_MIN = 0.9;
const DISK_GB_MAX = 40;
/** From docs/sizing.md, for the time when no node is away. */
const WRITE_AHEAD_LOG_MIB = 320;
const LOG_KIB_PER_MINUTE = 16;
/** A change is compressed to half, merged up to three times, and adds to the next base. Replaced files stay for an hour. */
const ARCHIVE_AMPLIFICATION = 3;
/** Each round writes a head and indexes, whatever has changed. */
const ARCHIVE_MIB_PER_MINUTE = 1;

export function judgeOracles(checks: Verdicts, { violations, shop }: Scene): void {
  for (const [oracle, what] of Object.entries(ORACLES))
    checks.equal(what, violations.counts[oracle as Oracle] ?? 0, 0);
  checks.atLeast(
    'records that the trigger delivered',
    shop.orders.deliveries.records,
    shop.orders.writes,
  );
  checks.atLeast('tables that came and went', shop.campaigns.deleted.size, 1);
}

export function judgeCalls(targets: Verdicts, upgrade: Tally, after: Tally): void {
  const [judged, all] = [after.latency.total, after.latency.total + upgrade.latency.total];
  targets.atMost(
    `failed calls of ${all} (99.99 % succeed)`,
    upgrade.failed + after.failed,
    Math.floor(all / 10_000),
  );
  targets.atMost(
    `late calls of ${judged} (99.9 % within a second)`,
    after.late,
    Math.floor(judged / 1_000),
  );
}

export function judgeShare(targets: Verdicts, stretches: readonly Stretch[], share: number): void {
  const percent = (value: number) => Math.round(1000 * value) / 10;
  targets.atLeast(
    `share of the capacity, counted up to ${percent(share)} %`,
    percent(meanShare(stretches, share)),
    percent(OFFERED_MIN * share),
    '%',
  );
}

/** `samples` are those of the paced load after the upgrade. */
export function judgeLevelling({ checks, targets }: Judges, samples: readonly Sample[]): void {
  const lives = longLived(samples);
  checks.atLeast('processes whose growth is judged', lives.length, NEVER_RESTARTED);
  for (const life of lives) {
    for (const [resource, allowance] of Object.entries(RESOURCES)) {
      const values = life.flatMap((one) => one[resource as Resource] ?? []);
      if (values.length === 0) continue;
      const { growth, allowed } = levelling(values, allowance);
      targets.atMost(`growth of ${resource}: ${life[0]?.name}`, growth, allowed, allowance.unit);
    }
  }
  const seconds = (samples.at(-1)?.seconds ?? 0) - (samples[0]?.seconds ?? 0);
  for (const [name, backlog] of Object.entries(BACKLOGS)) {
    const { retainedSeconds = 0 } = backlog;
    const points = samples.flatMap(({ seconds, calls, backlogs: { [name]: value } }) =>
      value === undefined ? [] : { seconds, calls, value },
    );
    const values =
      retainedSeconds > 0 ? atMeanRate(points, retainedSeconds) : points.map(({ value }) => value);
    const { growth, allowed } = levelling(values, backlog);
    const neededSeconds = 3 * retainedSeconds;
    if (seconds < neededSeconds && !Number.isNaN(growth))
      console.log(
        `not judged in less than ${neededSeconds / 60} minutes: growth of ${name}, ${growth.toFixed(1)} ${backlog.unit}`,
      );
    else targets.atMost(`growth of ${name}`, growth, allowed, backlog.unit, 1);
  }
}

export function judgeLimits(targets: Verdicts, samples: readonly Sample[]): void {
  const highest =
    (what: 'memory' | 'log') =>
    ({ processes }: Sample) =>
      Math.max(...processes.map((one) => (one.engine === undefined ? 0 : (one[what] ?? 0))));
  const lastThird = samples.slice(-Math.ceil(samples.length / 3));
  targets.atMost(
    'peak memory of a node',
    Math.max(...samples.map(highest('memory'))),
    MEMORY_LIMIT_MIB,
    'MiB',
  );
  // The file system adds a few blocks to each segment.
  targets.atMost(
    'write-ahead log, median of the last third',
    Math.floor(median(lastThird.map(highest('log')))),
    WRITE_AHEAD_LOG_MIB,
    'MiB',
  );
  // Records are trimmed once they exceed the size, up to two seconds later.
  targets.atMost(
    'stream records of a group, median of the last third',
    median(lastThird.flatMap(({ streamMib }) => streamMib ?? [])),
    1.1 * STREAM_MIB,
    'MiB',
  );
}

/** `archiveMibBefore` is the size of the archive after its first copies of the tables. */
export async function judgeFiles(
  targets: Verdicts,
  { deployment, shop }: Scene,
  monitor: Monitor,
  archiveMibBefore: number,
  orderBytes: number,
): Promise<void> {
  const { main, members, spare } = deployment;
  const minutes = monitor.seconds / 60;
  const budget =
    (ARCHIVE_AMPLIFICATION * shop.archivedBytes(orderBytes)) / MIB +
    ARCHIVE_MIB_PER_MINUTE * minutes;
  targets.atMost(
    'growth of the archive',
    (await diskMib(main.path('store/archives'))) - archiveMibBefore,
    budget,
    'MiB',
  );
  const audits = await Promise.all(members.map(({ audit }) => diskMib(audit)));
  targets.atMost('largest audit log', Math.floor(Math.max(...audits)), AUDIT_MIB, 'MiB');
  const logged = Math.max(...[...members, spare].map(({ loggedBytes }) => loggedBytes));
  targets.atMost('largest log of a node', logged / 1024, LOG_KIB_PER_MINUTE * minutes, 'KiB');
  targets.atMost(
    'peak disk space, with the cache',
    (monitor.peakDiskMib * MIB) / 1e9,
    DISK_GB_MAX,
    'GB',
    1,
  );
}
