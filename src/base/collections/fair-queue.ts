/** A list, since `shift` of an array with thousands of elements moves them all. */
interface Link<Request> {
  readonly request: Request;
  next: Link<Request> | undefined;
}

/**
 * A queue for each table. The tables are served round-robin, so that one with many waiting requests delays another by only one of
 * them (Q1).
 */
export class FairQueue<Request> {
  /** In the order of their turns. No queue is empty. */
  readonly #queues = new Map<number, { first: Link<Request>; last: Link<Request> }>();

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** The tables with waiting requests, in the order of their turns. */
  tables(): number[] {
    return [...this.#queues.keys()];
  }

  first(table: number): Request | undefined {
    return this.#queues.get(table)?.first.request;
  }

  /** Searches among the first requests of all tables, in the order of their turns. */
  findFirst(matches: (request: Request) => boolean): Request | undefined {
    for (const { first } of this.#queues.values()) if (matches(first.request)) return first.request;
    return undefined;
  }

  push(table: number, request: Request): void {
    const queue = this.#queues.get(table);
    const link = { request, next: undefined };
    if (queue) {
      queue.last.next = link;
      queue.last = link;
    } else this.#queues.set(table, { first: link, last: link });
  }

  /** Takes the first request of the table whose turn it is, or of the given one. That table's next turn comes after all others. */
  shift(table = this.#queues.keys().next().value): Request | undefined {
    if (table === undefined) return undefined;
    const queue = this.#queues.get(table);
    if (queue === undefined) return undefined;
    const { first } = queue;
    this.#queues.delete(table);
    if (first.next) {
      queue.first = first.next;
      this.#queues.set(table, queue);
    }
    // A link from an old object would keep all later ones alive until a full garbage collection.
    first.next = undefined;
    return first.request;
  }
}
