import { CLOCK_ERROR_MS, CLOCK_SKEW_MS } from '../ports/index.ts';
import type { Head, Leap, Window } from './format.ts';
import { DAY_MS } from './format.ts';

// What the heads of an archive remember of the cluster's clock, and what follows from it (P13). A single host cannot tell a clock that is
// wrong from a time in which it was down, until the clock is corrected. All functions are pure.

export type Timeline = Pick<Head, 'time' | 'leaps' | 'behindUntil'>;

const LEAPS_KEPT = 16;

/** The timeline of the next head, and the stamps that have turned out to be dated by a clock that was behind. */
export function advanced(
  head: Head | undefined,
  time: number,
  behindFrom: number | undefined,
): { readonly timeline: Timeline; readonly misdated: Window | undefined } {
  if (!head) return { timeline: { time, behindUntil: behindFrom }, misdated: undefined };
  const { leaps = [], behindUntil = 0 } = head;
  const isLeap = time - head.time > CLOCK_ERROR_MS;
  const isOver = time + CLOCK_SKEW_MS >= behindUntil;
  const leap = { from: head.time, to: time, head: head.number + 1 };
  return {
    timeline: {
      time,
      leaps: isLeap ? [...leaps.slice(1 - LEAPS_KEPT), leap] : head.leaps,
      behindUntil: isOver ? undefined : behindUntil,
    },
    misdated: isLeap && isOver && behindUntil > 0 ? [0, 1000 * time] : undefined,
  };
}

/**
 * The clock has gone back to `now`, and the archive ends. If it was ahead, it has leapt there, and the times from that leap on are wrong. If
 * it is behind now, it shows times that the archive has already.
 */
export function afterSetback(
  { time, leaps = [], behindUntil = 0 }: Timeline,
  now: number,
): { readonly ambiguousFrom: number; readonly behindUntil: number | undefined } {
  const isLongEnough = ({ from, to }: Leap) => 2 * (to - from) >= time - now;
  const suspects = [leaps.find(({ to }) => to > now), leaps.findLast(isLongEnough)];
  const trusted = Math.min(time, ...suspects.flatMap((leap) => leap?.from ?? []));
  const highest = Math.max(trusted, behindUntil);
  return {
    ambiguousFrom: Math.min(trusted, now),
    behindUntil: highest > now + CLOCK_ERROR_MS ? highest : undefined,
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
