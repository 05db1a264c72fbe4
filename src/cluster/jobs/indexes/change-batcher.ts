import type { Buggify, Clock } from '../../../base/ports/index.ts';
import { TICK_MS } from '../../../base/timing/index.ts';
import type { TableId } from '../../../state/controller/index.ts';

/**
 * The steps of steadily written tables begin at the multiples of this time of day, so that those of all groups and nodes share frames and
 * writes to the logs. Clocks that differ only make them share less.
 */
const BEAT_MS = TICK_MS;
/** After this part of a beat, `forget-changes` is not held any more, since it should be applied before the next beat. */
const HOLD_MS = (3 / 4) * BEAT_MS;
/**
 * The changes of a table in a beat from which it is steady, and below which it ceases to be. They are averaged over about `beats`. A burst
 * counts as `max`, so that gathering begins only after half a second of writes.
 */
const CHANGES = { on: 0.8, off: 0.4, max: 2, beats: 10 };
/** After this many beats without a change, a table's average is so low that it is forgotten. */
const IDLE_BEATS = 4 * CHANGES.beats;

interface Rate {
  /** The number of the present beat by the monotonic clock, and the changes that were delivered in it. */
  beat: number;
  changes: number;
  average: number;
  isSteady: boolean;
  /** Nothing is gathered before this monotonic time. */
  hurriedUntil: number;
}

/**
 * Lets the changes of a steadily written table travel together (I11). Each table is judged by its own changes in all groups that this node
 * leads, so that a quiet table does not wait beside a busy one. This decides only when the feeder works, and never what it sends.
 */
export class ChangeBatcher {
  readonly #clock: Clock;
  readonly #buggify: Buggify;
  /** The table that was changed longest ago is first. */
  readonly #rates = new Map<TableId, Rate>();
  /** The functions that end pauses, by their tables, and those of them that the next proposal calls. */
  readonly #pauses = new Map<TableId, Set<() => void>>();
  readonly #holds = new Set<() => void>();

  constructor(clock: Clock, buggify: Buggify) {
    this.#clock = clock;
    this.#buggify = buggify;
  }

  /** Must be called with the number of changes that a step has delivered. */
  count(table: TableId, changes: number): void {
    const rate = this.#rateOf(table);
    rate.changes += changes;
    this.#rates.delete(table);
    this.#rates.set(table, rate);
    for (const [other, { beat }] of this.#rates) {
      if (rate.beat - beat < IDLE_BEATS) break;
      this.#rates.delete(other);
    }
  }

  isOn(table: TableId): boolean {
    const { isSteady, hurriedUntil } = this.#rateOf(table);
    if (this.#clock.monotonic() < hurriedUntil) return false;
    return isSteady || this.#buggify('jobs: changes for indexes are gathered');
  }

  untilBeat(table: TableId): Promise<void> {
    return this.pause(table, BEAT_MS - this.#sinceBeatMs);
  }

  /** Resolves in the turn in which this node next proposes a command, so that another one shares its frames and writes, or else in this beat. */
  untilProposal(table: TableId): Promise<void> {
    const ms = HOLD_MS - this.#sinceBeatMs;
    return ms > 0 ? this.pause(table, ms, this.#holds) : Promise.resolve();
  }

  /** Must be called when the node proposes a command to any group. */
  proposed(): void {
    if (this.#holds.size > 0) for (const end of this.#holds) end();
  }

  /**
   * Ends the pauses of a table for whose changes somebody waits (D3). There is no gathering for a beat afterwards, so that a client which
   * writes and reads in turn finds its changes already on their way.
   */
  hurry(table: TableId): void {
    this.#rateOf(table).hurriedUntil = this.#clock.monotonic() + BEAT_MS;
    for (const end of this.#pauses.get(table) ?? []) end();
  }

  get #sinceBeatMs(): number {
    const wall = this.#clock.wall();
    return wall - BEAT_MS * Math.floor(wall / BEAT_MS);
  }

  /** A pause that {@link hurry} cuts short. */
  pause(table: TableId, ms: number, holds?: Set<() => void>): Promise<void> {
    return new Promise((resolve) => {
      const pauses = this.#pauses.get(table) ?? new Set();
      const end = () => {
        timer.cancel();
        holds?.delete(end);
        if (pauses.delete(end) && pauses.size === 0) this.#pauses.delete(table);
        resolve();
      };
      const timer = this.#clock.after(ms, end);
      this.#pauses.set(table, pauses.add(end));
      holds?.add(end);
    });
  }

  #rateOf(table: TableId): Rate {
    const beat = Math.floor(this.#clock.monotonic() / BEAT_MS);
    const rate = this.#rates.getOrInsertComputed(table, () => ({
      beat,
      changes: 0,
      average: 0,
      isSteady: false,
      hurriedUntil: 0,
    }));
    if (beat === rate.beat) return rate;
    rate.average += (Math.min(rate.changes, CHANGES.max) - rate.average) / CHANGES.beats;
    rate.average *= (1 - 1 / CHANGES.beats) ** (beat - rate.beat - 1);
    rate.isSteady = rate.average > (rate.isSteady ? CHANGES.off : CHANGES.on);
    rate.beat = beat;
    rate.changes = 0;
    return rate;
  }
}
