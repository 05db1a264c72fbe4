import { SEARCH_PART_MS } from '../../../state/store/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import { SearchCost } from './search-cost.ts';

/** A search asks for no further part in its last second, but may finish one that has begun. */
const END_MARGIN_MS = SEARCH_PART_MS / 2;
/** A new search needs this much more time to spare, so that a small change of the estimate does not refuse it after it has waited. */
const ARRIVAL_MARGIN_MS = 750;
/** The estimate also rises while no search ends, so the waiting ones are checked at this interval. */
const REVIEW_MS = 100;

/** Frees the slot of a search. Only the first call counts. `hasWorked` says whether the time so far shows what a search costs. */
export type Release = (hasWorked: boolean) => void;

interface Waiter {
  readonly deadline: number;
  readonly resolve: (release: Release | undefined) => void;
}

/**
 * Admits the searches of the same shards in the order of their arrival (Q1). Concurrent searches share the processors, so that without a
 * limit all of them would miss their deadlines together. A search is refused as soon as the measured cost shows that it cannot finish in time.
 */
export class SearchQueue {
  readonly #client: Pick<ClusterClient, 'time' | 'clock'>;
  readonly #onIdle: () => void;
  readonly #waiting: Waiter[] = [];
  readonly #cost = new SearchCost();
  #hasTimer = false;

  constructor(client: Pick<ClusterClient, 'time' | 'clock'>, onIdle: () => void) {
    this.#client = client;
    this.#onIdle = onIdle;
  }

  get limit(): number {
    return this.#cost.concurrency;
  }

  /** Resolves when the search may begin, or with undefined if it is refused. */
  admit(deadline: number): Promise<Release | undefined> {
    this.#cost.advanceTo(this.#client.time.now());
    return new Promise((resolve) => this.#place({ deadline, resolve }, ARRIVAL_MARGIN_MS));
  }

  #place(waiter: Waiter, marginMs = 0): void {
    const endsAt = this.#cost.endOfNext(this.#waiting.length + 1) + marginMs;
    if (endsAt > waiter.deadline - END_MARGIN_MS) waiter.resolve(undefined);
    else if (this.#cost.hasRoom) waiter.resolve(this.#begin());
    else this.#enqueue(waiter);
  }

  #enqueue(waiter: Waiter): void {
    this.#waiting.push(waiter);
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#client.clock.after(REVIEW_MS, () => {
      this.#hasTimer = false;
      this.#cost.advanceTo(this.#client.time.now());
      this.#review();
    });
  }

  #review(): void {
    for (const waiter of this.#waiting.splice(0)) this.#place(waiter);
  }

  #begin(): Release {
    const search = this.#cost.begin();
    return (hasWorked) => {
      this.#cost.advanceTo(this.#client.time.now());
      if (!this.#cost.end(search, hasWorked)) return;
      this.#review();
      if (this.#cost.isIdle) this.#onIdle();
    };
  }
}
