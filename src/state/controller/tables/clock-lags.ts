import { type Change, type ControllerState, DONE } from '../change.ts';
import type { Command } from '../command.ts';
import type { ClockLag } from '../types.ts';

/** The map keeps this many of the newest lags. */
const LAGS_MAX = 16;
/** Nodes notice the same jump at slightly different times, and measure it slightly differently. */
const TOLERANCE_MS = 2_000;

export function hasLag(lags: readonly ClockLag[] | undefined, { byMs, at }: ClockLag): boolean {
  return (lags ?? []).some(
    (one) => Math.abs(one.byMs - byMs) <= TOLERANCE_MS && Math.abs(one.at - at) <= TOLERANCE_MS,
  );
}

export function recordClockLag(
  { map }: ControllerState,
  { lag }: Command<'record-clock-lag'>,
): Change {
  if (hasLag(map.clockLags, lag)) return DONE;
  const clockLags = [...(map.clockLags ?? []), lag].slice(-LAGS_MAX);
  return { ...DONE, head: { map: { ...map, clockLags } } };
}
