import type { Clock } from '../../../base/ports/index.ts';

/**
 * Tracks unreferenced files in the store. Another node may be about to reference one, or may still be reading it, so a file is
 * deleted only when it has been unused in every scan for some time.
 */
export class GarbageTracker {
  readonly #clock: Clock;
  readonly #graceMs: number;
  #unusedSince = new Map<string, number>();
  #pollAt = 0;

  constructor(clock: Clock, graceMs: number) {
    this.#clock = clock;
    this.#graceMs = graceMs;
  }

  get isDue(): boolean {
    return this.#clock.monotonic() >= this.#pollAt;
  }

  /** Takes all names that are unused now, and returns those that are to be deleted. */
  ripe(unused: readonly string[]): string[] {
    const now = this.#clock.monotonic();
    const known = this.#unusedSince;
    this.#unusedSince = new Map(unused.map((name) => [name, known.get(name) ?? now]));
    this.#pollAt = now + this.#graceMs / 2;
    return unused.filter((name) => now - (known.get(name) ?? now) >= this.#graceMs);
  }

  /** Called when another node leads, since it may reference any of the files again. */
  forget(): void {
    this.#unusedSince.clear();
  }
}
