import type { SimEvent } from './process.ts';

/** The length of a bucket in milliseconds. Events that are further away wait in the bucket of their time. */
const BUCKET_MS = 64;

/**
 * The events in the order of their times, and then of their sequence numbers. The next ones are in a heap, and all others in
 * buckets until their time is near (a calendar queue; Brown, 1988). Most timeouts are cancelled long before that and never reach
 * the heap, which therefore stays small.
 */
export class EventQueue {
  readonly #near = new EventHeap();
  /** The buckets by number. Bucket n has the events from n times BUCKET_MS on. All numbers are at least `#next`. */
  readonly #far = new Map<number, SimEvent[]>();
  #next = 0;
  /** Whether a process has ended, whose timers would keep it in memory. */
  hasOrphans = false;

  get first(): SimEvent | undefined {
    while (this.#near.first === undefined && this.#far.size > 0) this.#advance();
    return this.#near.first;
  }

  /** Adds an event. Throws if its time is not finite. */
  push(event: SimEvent): void {
    const number = Math.floor(event.at / BUCKET_MS);
    if (!Number.isFinite(number)) throw new RangeError(`an event at ${event.at} ms`);
    if (number < this.#next) {
      this.#near.push(event);
      return;
    }
    this.#far.getOrInsert(number, []).push(event);
  }

  /** Removes {@link first}. */
  pop(): void {
    this.#near.pop();
  }

  #advance(): void {
    if (this.hasOrphans) {
      this.hasOrphans = false;
      for (const bucket of this.#far.values())
        for (const event of bucket) if (event.owner?.isAlive === false) event.release();
    }
    const number = this.#next++;
    const bucket = this.#far.get(number);
    if (!bucket) return;
    this.#far.delete(number);
    for (const event of bucket) if (!event.isCancelled) this.#near.push(event);
  }
}

/** A binary heap (Williams, 1964). */
class EventHeap {
  readonly #heap: SimEvent[] = [];

  get first(): SimEvent | undefined {
    return this.#heap[0];
  }

  push(event: SimEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      const above = heap[parent] as SimEvent;
      if (isBefore(above, event)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      const right = child + 1;
      if (right < heap.length && isBefore(heap[right] as SimEvent, heap[child] as SimEvent)) {
        child = right;
      }
      if (isBefore(last, heap[child] as SimEvent)) break;
      heap[at] = heap[child] as SimEvent;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: SimEvent, b: SimEvent): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
}
