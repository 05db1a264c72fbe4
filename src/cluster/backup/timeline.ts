import { CLOCK_ERROR_MS, CLOCK_SKEW_MS } from '../../base/ports/index.ts';
import type { Head, Leap } from './format.ts';
import { DAY_MS } from './format.ts';

// What the heads of an archive remember of the cluster's clock, and what follows from it (P17). A single host cannot tell a clock that is
// wrong from a time in which it was down, until the clock is corrected. All functions are pure.

export type Timeline = Pick<Head, 'time' | 'leaps' | 'passed'>;

const LEAPS_KEPT = 16;

/** The timeline of the next head. `inherited` is for the first head of an archive. */
export function advanced(
  head: Head | undefined,
  time: number,
  inherited: Timeline['passed'],
): Timeline {
  const passed = (head ? head.passed : inherited)?.filter((mark) => mark > time + CLOCK_SKEW_MS);
  const isLeap = head && time - head.time > CLOCK_ERROR_MS;
  const leaps = isLeap
    ? [
        ...(head.leaps ?? []).slice(1 - LEAPS_KEPT),
        { from: head.time, to: time, head: head.number + 1 },
      ]
    : head?.leaps;
  return { time, leaps, passed: passed?.length ? passed : undefined };
}

/** Whether the clock has leapt over a time from which it had gone back. It was behind then, and all times of the archive are wrong. */
export function wasBehind({ time, passed = [] }: Timeline, now: number): boolean {
  return now - time > CLOCK_ERROR_MS && passed.some((mark) => mark <= now + CLOCK_SKEW_MS);
}

/**
 * The clock has gone back to `now`, and the archive ends. If it was ahead, it has leapt there, and the times from that leap on are wrong. If
 * it is behind now, it shows times that the archive has already.
 */
export function afterSetback(
  { time, leaps = [], passed = [] }: Timeline,
  now: number,
): { readonly ambiguousFrom: number; readonly passed: readonly number[] } {
  const isLongEnough = ({ from, to }: Leap) => 2 * (to - from) >= time - now;
  const suspects = [leaps.find(({ to }) => to > now), leaps.findLast(isLongEnough)];
  const starts = suspects.flatMap((leap) => leap?.from ?? []);
  return {
    ambiguousFrom: Math.min(now, ...starts),
    passed: [...passed, ...starts, time].slice(-LEAPS_KEPT),
  };
}

/**
 * The time by which old changes are dropped. After a leap of more than a day it stands still for some heads, so that a clock which is far
 * ahead does not empty the archive that is needed to undo what it has caused.
 */
export function agedTo(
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
