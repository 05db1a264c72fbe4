/** Keeps several calls to the other side of a session in flight, so that neither side waits for a round trip after each piece. */
export class Pipeline<Result> {
  readonly #depth: number;
  readonly #calls: Promise<Result>[] = [];

  constructor(depth: number) {
    this.#depth = depth;
  }

  /** Adds a call. If that fills the pipeline, resolves with the result of the oldest one. */
  async push(call: Promise<Result>): Promise<Result | undefined> {
    return this.#calls.push(call) < this.#depth ? undefined : this.#calls.shift();
  }

  /** Fills the pipeline with such calls, and resolves with the result of the oldest one. */
  pull(call: () => Promise<Result>): Promise<Result> {
    while (this.#calls.length < this.#depth) this.#calls.push(call());
    return this.#calls.shift() as Promise<Result>;
  }

  /** The results of the calls that are in flight. */
  drain(): Promise<Result[]> {
    return Promise.all(this.#calls.splice(0));
  }
}
