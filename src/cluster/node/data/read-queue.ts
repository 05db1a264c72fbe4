import { FairQueue } from '../../../base/collections/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { WorkCounter } from '../../../storage/engine/index.ts';

/**
 * Bounds the reads of one turn of the event loop, however many requests there are (E9). Reads run at once until they have done a certain
 * amount of work. The others wait for later turns, in which tables take turns (Q1).
 */
export class ReadQueue {
  readonly #clock: Clock;
  readonly #unitsMax: number;
  readonly #waiting = new FairQueue<{ readonly work: WorkCounter; readonly read: () => void }>();
  /** The work since the last pause. It may be of several turns, which saves a callback at the end of each. */
  #units = 0;
  #isPaused = false;

  /** `unitsMax` is in the units of `WorkCounter`. */
  constructor(clock: Clock, unitsMax: number) {
    this.#clock = clock;
    this.#unitsMax = unitsMax;
  }

  /** `work` is the counter that the read advances. */
  run(table: number, work: WorkCounter, read: () => void): void {
    if (this.#isPaused) this.#waiting.push(table, { work, read });
    else this.#read(work, read);
  }

  #read(work: WorkCounter, read: () => void): void {
    const before = work.units;
    read();
    this.#units += work.units - before;
    if (this.#units < this.#unitsMax || this.#isPaused) return;
    this.#isPaused = true;
    this.#clock.endOfTurn(() => this.#resume());
  }

  #resume(): void {
    this.#isPaused = false;
    this.#units = 0;
    while (!this.#isPaused) {
      const next = this.#waiting.shift();
      if (!next) return;
      this.#read(next.work, next.read);
    }
  }
}
