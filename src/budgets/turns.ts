interface Waiter {
  readonly isUrgent: () => boolean;
  readonly begin: () => void;
}

/** Lets a few tasks run at a time, in the order in which they came, and urgent ones first. A task that asks again goes to the end. */
export class Turns {
  readonly #waiting: Waiter[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  /** Resolves with a function that must be called once, and ends the turn. */
  take(isUrgent: () => boolean = () => false): Promise<() => void> {
    const end = () => this.#end();
    if (this.#free > 0) {
      this.#free--;
      return Promise.resolve(end);
    }
    return new Promise((resolve) => this.#waiting.push({ isUrgent, begin: () => resolve(end) }));
  }

  /** The task begins within the call if it need not wait. */
  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    if (this.#free > 0) this.#free--;
    else await this.take();
    try {
      return await task();
    } finally {
      this.#end();
    }
  }

  #end(): void {
    const urgent = this.#waiting.findIndex(({ isUrgent }) => isUrgent());
    const [next] = this.#waiting.splice(Math.max(0, urgent), 1);
    if (next) next.begin();
    else this.#free++;
  }
}
