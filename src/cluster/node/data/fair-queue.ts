/**
 * A queue for each table. The tables are served round-robin, so that one with many waiting requests delays another by only one of
 * them (Q1).
 */
export class FairQueue<Request> {
  /** In the order of their turns. No queue is empty. */
  readonly #queues = new Map<number, Request[]>();

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** The tables with waiting requests, in the order of their turns. */
  tables(): number[] {
    return [...this.#queues.keys()];
  }

  first(table: number): Request | undefined {
    return this.#queues.get(table)?.[0];
  }

  push(table: number, request: Request): void {
    const queue = this.#queues.get(table);
    if (queue) queue.push(request);
    else this.#queues.set(table, [request]);
  }

  /** Takes the first request of the table whose turn it is, or of the given one. That table's next turn comes after all others. */
  shift(table = this.#queues.keys().next().value): Request | undefined {
    if (table === undefined) return undefined;
    const queue = this.#queues.get(table);
    const request = queue?.shift();
    this.#queues.delete(table);
    if (queue?.length) this.#queues.set(table, queue);
    return request;
  }
}
