import type { Clock } from '../../base/ports/index.ts';

/** Calls listeners back once for all changes of a turn. A node may begin to lead thousands of groups in one turn. */
export class Listeners {
  readonly #clock: Clock;
  readonly #all = new Set<() => void>();
  #isDue = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(listener: () => void): void {
    this.#all.add(listener);
  }

  /** Calls the listeners back at the end of the turn. */
  tell(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.endOfTurn(() => {
      this.#isDue = false;
      for (const listener of this.#all) listener();
    });
  }
}
