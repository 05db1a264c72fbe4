import { CLOCK_ERROR_MS, CLOCK_SKEW_MS, fromMs, toMs } from '../../../base/ports/index.ts';
import {
  afterClockRegression,
  aheadSince,
  timeText,
  type Window,
  wasBehind,
} from '../../backups/index.ts';
import type { JobContext } from '../job-context.ts';
import { type ArchiveSnapshot, hasResolved, newArchive } from './archive-snapshot.ts';
import type { GroupSurvey } from './group-survey.ts';

export const UNCERTAIN = 'the clocks of the hosts disagree, or have just jumped';
const UNREWOUND = 'its groups have timestamps from a clock that was ahead';

/** A group makes fewer changes than this in a microsecond. */
const CHANGES_PER_TIMESTAMP = 1 / 4;

/**
 * A timestamp after the groups' highest one and after the time, from which timestamps say when their changes were made. A group that is ahead
 * of the clock counts up by one with each change until the clock has caught up. It reports those timestamps as misdated only while they are
 * more than `CLOCK_SKEW_MS` ahead, so that the rest needs room here.
 */
export function firstDatedAfter(highest: number, time: number): number {
  const ahead = Math.min(highest - fromMs(time), fromMs(CLOCK_SKEW_MS));
  return 1 + (ahead > 0 ? highest + Math.floor(ahead * CHANGES_PER_TIMESTAMP) : fromMs(time));
}

/** The inputs of a round. */
export interface ClockCheck {
  /** The archive that it continues, or a new one. */
  readonly before: ArchiveSnapshot;
  readonly survey: GroupSurvey;
  /** The intervals of timestamps that were issued ahead of the clock. */
  readonly ahead: readonly Window[];
}

/**
 * Compares the archive and the timestamps of the groups with the time, which is undefined if it is uncertain (P17). If the timestamps are a
 * little ahead, the times up to them are left out. If they are far ahead, a new archive begins, whose resolved timestamp does not advance
 * until the groups are rewound.
 */
export function checkArchiveClock(
  context: Pick<JobContext, 'backups' | 'thresholds'>,
  before: ArchiveSnapshot,
  survey: GroupSurvey,
  time: number | undefined,
): ClockCheck {
  if (time === undefined) return { before, survey: survey.withObstacle(UNCERTAIN), ahead: [] };
  const { name: archive } = before;
  const head = hasResolved(before) ? before.head : undefined;
  const highest = Math.floor(toMs(survey.highestTimestamp));
  let next = before;
  if (highest > time + CLOCK_ERROR_MS) {
    if (head) {
      const { ambiguousFrom, passed } = afterClockRegression(head, time);
      const reason = `the clock has gone back from ${timeText(highest)} to ${timeText(time)}`;
      next = newArchive(context, before, { archive, reason, ambiguousFrom }, passed);
    }
    return { before: next, survey: survey.withObstacle(UNREWOUND), ahead: [] };
  }
  if (head && wasBehind(head, time)) {
    const reason = `the clock was behind, and has jumped from ${timeText(head.time)} to ${timeText(time)}`;
    next = newArchive(context, before, { archive, reason, ambiguousFrom: 0 }, head.passed);
  }
  const since = (head && aheadSince(head, highest - time)) ?? time;
  const from = fromMs(Math.min(since, time - context.thresholds.archiveMs - CLOCK_SKEW_MS));
  const ahead: Window[] =
    highest > time + CLOCK_SKEW_MS ? [[from, survey.highestTimestamp + 1]] : [];
  return { before: next, survey, ahead };
}
