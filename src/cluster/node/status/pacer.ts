import { type Clock, wait } from '../../../base/ports/index.ts';

/** This many groups or shards take a few milliseconds. */
export const STEPS_PER_TURN = 2_000;

/** Spreads the work on all groups or shards of a large cluster over turns of the event loop. That of a small one takes a single turn. */
export class Pacer {
  readonly #clock: Pick<Clock, 'after'>;
  #steps = 0;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  async map<From, To>(
    list: readonly From[],
    convert: (one: From) => To,
    stepsOf: (one: From) => number = () => 1,
  ): Promise<To[]> {
    const converted: To[] = [];
    for (const one of list) {
      if (this.#steps >= STEPS_PER_TURN) {
        this.#steps = 0;
        await wait(this.#clock, 0);
      }
      this.#steps += stepsOf(one);
      converted.push(convert(one));
    }
    return converted;
  }
}
