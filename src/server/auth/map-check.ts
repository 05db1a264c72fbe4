import { type Clock, wait } from '../../base/ports/index.ts';

/** While requests come, the map is confirmed this often. All times here are milliseconds. */
const INTERVAL_MS = 1_000;
/**
 * After this long without a check, requests wait for one: the node has just started, or may have been frozen. A revocation waits
 * longer than this for a silent node (router/map-spread.ts), which therefore asks before it serves again (A7).
 */
const AGE_MS_MAX = 2_500;
/** The longest wait for the controller. It is short, since data is served without it (C4). */
const WAIT_MS_MAX = 1_000;
/** Anybody can ask for a check by sending an unknown key. This bounds the work for the controller. */
const PAUSE_MS = 50;

/**
 * Asks the controller whether this node has the newest map. With an old one, it would refuse new keys with an error that clients do not
 * retry, and accept keys that were revoked.
 */
export class MapCheck {
  readonly #clock: Clock;
  readonly #refresh: () => Promise<unknown>;
  /** The wall time, since only that passes while a machine is suspended. */
  #checkedAt = Number.NEGATIVE_INFINITY;
  #askedAt = Number.NEGATIVE_INFINITY;
  #next: Promise<boolean> | undefined;
  /** The check that was asked for last. */
  #latest: Promise<boolean> | undefined;
  #pause: Promise<void> = Promise.resolve();

  /** `refresh` fetches the newest map, and resolves with undefined if it could not. */
  constructor(clock: Clock, refresh: () => Promise<unknown>) {
    this.#clock = clock;
    this.#refresh = refresh;
  }

  /** Whether a request may proceed without waiting for a check. Begins the next check when it is due. */
  admit(): boolean {
    const now = this.#clock.wall();
    if (Math.abs(now - this.#askedAt) > INTERVAL_MS) void this.check();
    return Math.abs(now - this.#checkedAt) <= AGE_MS_MAX;
  }

  /** The check for which a request waits that was not admitted. It may have begun before the request came. */
  get latest(): Promise<boolean> {
    return this.#latest ?? this.check();
  }

  /** Resolves with true if the map has everything that was committed before the call. */
  check(): Promise<boolean> {
    this.#next ??= this.#pause.then(() => this.#ask());
    this.#latest = this.#next;
    return this.#next;
  }

  async #ask(): Promise<boolean> {
    const clock = this.#clock;
    const began = clock.wall();
    this.#askedAt = began;
    this.#next = undefined;
    this.#pause = wait(clock, PAUSE_MS);
    const map = await Promise.race([this.#refresh(), wait(clock, WAIT_MS_MAX)]);
    this.#checkedAt = began;
    return map !== undefined;
  }
}
