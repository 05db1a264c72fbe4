import { CLOCK_ERROR_MS, CLOCK_SKEW_MS } from '../../base/ports/index.ts';
import { type ClockJump, DAY_MS, type Head } from './format.ts';

// The history of the cluster's clock in the heads of an archive, and the conclusions drawn from it (P17). A single host cannot tell
// a wrong clock from downtime, until the clock is corrected. All functions are pure.

export type Timeline = Pick<Head, 'time' | 'leaps' | 'takeovers' | 'passed'>;

const JUMPS_KEPT = 16;
/**
 * A clock that is a few seconds ahead may as well have drifted there. Blaming an older restart for that would cost weeks of an archive, so
 * only those of the last hour count.
 */
const TAKEOVER_MS = 3_600_000;

/** The timeline of the next head. `inherited` is for the first head of an archive, and `isTakeover` for that of a process. */
export function nextTimeline(
  head: Head | undefined,
  time: number,
  inherited: Timeline['passed'],
  isTakeover: boolean,
): Timeline {
  const passed = (head ? head.passed : inherited)?.filter((mark) => mark > time + CLOCK_SKEW_MS);
  const step = head ? [{ from: head.time, to: time, head: head.number + 1 }] : [];
  const longerThan = (ms: number) => step.filter(({ from, to }) => to - from > ms);
  const leaps = [...(head?.leaps ?? []), ...longerThan(CLOCK_ERROR_MS)];
  const takeovers = [...(head?.takeovers ?? []), ...(isTakeover ? longerThan(CLOCK_SKEW_MS) : [])];
  return {
    time,
    leaps: keepNewest(leaps),
    takeovers: keepNewest(takeovers.filter(({ to }) => to > time - TAKEOVER_MS)),
    passed: keepNewest(passed ?? []),
  };
}

function keepNewest<Item>(all: readonly Item[]): readonly Item[] | undefined {
  return all.length > 0 ? all.slice(-JUMPS_KEPT) : undefined;
}

/** The first of the forward jumps that may have put the clock ahead by `aheadMs`. The later ones may be ordinary stops while it was wrong. */
function suspectOf(leaps: readonly ClockJump[], aheadMs: number): ClockJump | undefined {
  return leaps.find(({ from, to }) => 2 * (to - from) >= aheadMs);
}

/** The clock has gone back by less than a minute. Returns the time from which it may have been ahead, if it was set between two heads. */
export function aheadSince({ takeovers = [] }: Timeline, aheadMs: number): number | undefined {
  return suspectOf(takeovers, aheadMs)?.from;
}

/** Whether the clock has jumped over a time from which it had gone back. It was behind then, and all times of the archive are wrong. */
export function wasBehind({ time, passed = [] }: Timeline, now: number): boolean {
  return now - time > CLOCK_ERROR_MS && passed.some((mark) => mark <= now + CLOCK_SKEW_MS);
}

/**
 * The clock has gone back to `now`, and the archive ends. If it was ahead, it has jumped there, and the times from that jump on are wrong. If
 * it is behind now, it shows times that the archive has already.
 */
export function afterClockRegression(
  { time, leaps = [], passed = [] }: Timeline,
  now: number,
): { readonly ambiguousFrom: number; readonly passed: readonly number[] } {
  const suspects = [leaps.find(({ to }) => to > now), suspectOf(leaps, time - now)];
  const starts = suspects.flatMap((leap) => leap?.from ?? []);
  // A jump of exactly this length is unlikely to have been real downtime. Suspecting the clock any longer would blame the next long stop on
  // it.
  const toleranceMs = Math.min((time - now) / 10, CLOCK_ERROR_MS);
  const isExplained = leaps.some(
    ({ from, to }) => Math.abs(to - from - (time - now)) < toleranceMs,
  );
  return {
    ambiguousFrom: Math.min(now, ...starts),
    passed: [...passed, ...starts, ...(isExplained ? [] : [time])].slice(-JUMPS_KEPT),
  };
}

/**
 * The time by which old changes are dropped. After a jump of more than a day it is frozen for some heads, so that a clock which is far
 * ahead does not empty the archive that is needed to undo what it has caused.
 */
export function retentionTime(
  { leaps = [] }: Timeline,
  number: number,
  confirmed: number,
  heldHeads: number,
): number {
  const held = leaps.filter(
    ({ from, to, head }) => to - from > DAY_MS && number < head + heldHeads,
  );
  return Math.min(confirmed, ...held.map(({ from }) => from));
}
