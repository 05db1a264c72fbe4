/** The current urgency of a task. A higher number goes first, and true counts as 1. */
type Urgency = () => number | boolean;

interface Waiter {
  readonly urgency: Urgency;
  readonly begin: () => void;
}

const NOT_URGENT: Urgency = () => 0;

/** Lets a few tasks run at a time, in the order in which they came, and urgent ones first. A task that asks again goes to the end. */
export class Semaphore {
  readonly #waiting: Waiter[] = [];
  /** Negative while more tasks run than there are permits. */
  #free: number;
  /** The waiting tasks that may become urgent. Without any, the next task is found without a search among thousands. */
  #ranked = 0;

  constructor(count: number) {
    this.#free = count;
  }

  /** Acquires a permit. Resolves with a function that releases it, and must be called once. */
  take(urgency: Urgency = NOT_URGENT): Promise<() => void> {
    const end = () => this.#end();
    if (this.#free > 0) {
      this.#free--;
      return Promise.resolve(end);
    }
    if (urgency !== NOT_URGENT) this.#ranked++;
    return new Promise((resolve) => this.#waiting.push({ urgency, begin: () => resolve(end) }));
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

  /** The urgency of the most urgent task that waits; 0 if there is none. */
  get urgency(): number {
    if (this.#ranked === 0) return 0;
    return this.#waiting.reduce((most, { urgency }) => Math.max(most, Number(urgency())), 0);
  }

  /** Starts the urgent tasks now, in addition to those that hold permits. */
  admitUrgent(): void {
    while (this.urgency > 0) this.#beginNext();
  }

  #end(): void {
    if (++this.#free > 0) this.#beginNext();
  }

  #beginNext(): void {
    const most = this.urgency;
    const at = this.#waiting.findIndex(({ urgency }) => Number(urgency()) >= most);
    const next = at > 0 ? this.#waiting.splice(at, 1)[0] : this.#waiting.shift();
    if (!next) return;
    if (next.urgency !== NOT_URGENT) this.#ranked--;
    this.#free--;
    next.begin();
  }
}
