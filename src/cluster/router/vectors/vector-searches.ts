import { Semaphore } from '../../../base/budgets/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import { SEARCH_BYTES_MAX, SEARCH_PART_MS } from '../../../state/store/index.ts';
import { onlyHash } from '../page-parts.ts';
import type { RouterMemory } from '../shard-request.ts';
import type { Failure, Hits } from '../types.ts';
import { SearchQueue } from './search-queue.ts';
import { type SearchTask, VectorSearch } from './vector-search.ts';

/** At first, the shards in flight together return items of the size of a page, for which admission has set memory aside. */
const FIRST_BYTES = 1024 * 1024;
/** The minimum that each shard may return, however many are in flight. */
const SHARD_BYTES_MIN = 256 * 1024;
/** The maximum number of concurrent searches with larger results, and the number of bytes that each requests at a time. */
const LARGE_SEARCHES_MAX = 2;
const LARGE_BYTES_IN_FLIGHT = 2 * SEARCH_BYTES_MAX;
/** A search that has waited longer for its turn is refused, since it would probably miss its deadline. */
const TURN_MS_MAX = REQUEST_TIMEOUT_MS / 2;
const KINDS_MAX = 256;

/** Admits and runs the searches of a router, and bounds the memory of their results (Q1). */
export class VectorSearches {
  readonly #memory: RouterMemory;
  readonly #large = new Semaphore(LARGE_SEARCHES_MAX);
  /** The size of the last results for an index, a limit and attributes, if they were large. */
  readonly #largeBytes = new Map<string, number>();
  /** A queue is dropped when it is idle, since its measurements would be out of date at the next burst. */
  readonly #queues = new Map<string, SearchQueue>();

  constructor(memory: RouterMemory) {
    this.#memory = memory;
  }

  /** The number of searches that all queues together may run at a time. */
  get limit(): number {
    return [...this.#queues.values()].reduce((sum, { limit }) => sum + limit, 0);
  }

  async run(asked: Omit<SearchTask, 'deadline'>): Promise<Hits | Failure> {
    const { time, refusals } = this.#memory.client;
    const { index, operation } = asked;
    const deadline = time.now() + REQUEST_TIMEOUT_MS;
    const kind = JSON.stringify([index.id, operation.limit, operation.names]);
    const isLarge = this.#largeBytes.has(kind);
    const trace = asked.waiter?.trace;
    const admitted = this.#queueOf(asked, isLarge).admit(deadline);
    const release = await (trace?.during('queue', admitted) ?? admitted);
    if (!release) return refusals.because(isLarge ? 'search-results' : 'searches');
    // A search that waits for a group to come back uses no processor, and the budget for backoffs bounds its memory.
    const onBackoff = () => {
      release(false);
      asked.waiter?.onBackoff?.();
    };
    try {
      const found = await this.#search({ ...asked, deadline, waiter: { onBackoff, trace } }, kind);
      release(found.kind === 'hits' || deadline - time.now() < SEARCH_PART_MS);
      return found;
    } finally {
      release(false);
    }
  }

  /** Searches of other indexes or groups, and those with small results, do not wait behind these. */
  #queueOf({ index, operation }: Omit<SearchTask, 'deadline'>, isLarge: boolean): SearchQueue {
    const { client } = this.#memory;
    const hash = onlyHash(operation.from, operation.to);
    const key = `${index.id} ${hash && client.routing.lastRoute(index.id, hash)?.shard.group} ${isLarge}`;
    return this.#queues.getOrInsertComputed(
      key,
      () => new SearchQueue(client, () => this.#queues.delete(key)),
    );
  }

  /**
   * A request does not show how large its results are. A search that finds large ones waits for its turn, and is repeated with room for
   * them. The next one of its kind waits at once. Hits lack their items only if they exceed {@link SEARCH_BYTES_MAX}.
   */
  async #search(task: SearchTask, kind: string): Promise<Hits | Failure> {
    const expectedBytes = this.#largeBytes.get(kind);
    const first = await (expectedBytes === undefined
      ? this.#searchSmall(task)
      : this.#inTurn(task, expectedBytes));
    if (first.kind !== 'hits') return first;
    this.#learn(kind, bytesOf(first));
    return lacksItems(first) ? this.#inTurn(task, bytesOf(first)) : first;
  }

  #searchSmall(task: SearchTask): Promise<Hits | Failure> {
    const search = new VectorSearch(this.#memory, task);
    return search.run(Math.max(SHARD_BYTES_MIN, Math.floor(FIRST_BYTES / search.width)));
  }

  #inTurn(task: SearchTask, expectedBytes: number): Promise<Hits | Failure> {
    const { time, refusals } = this.#memory.client;
    const askedAt = time.now();
    return this.#large.run(async () =>
      time.now() - askedAt > TURN_MS_MAX
        ? refusals.because('search-results')
        : this.#searchLarge(task, expectedBytes),
    );
  }

  async #searchLarge(task: SearchTask, expectedBytes: number): Promise<Hits | Failure> {
    const { time, refusals } = this.#memory.client;
    // Entries may grow meanwhile. With room for a whole response, no further search is needed.
    for (let bytes = expectedBytes; task.deadline - time.now() >= SEARCH_PART_MS; ) {
      bytes = Math.min(SEARCH_BYTES_MAX, 2 * bytes);
      const widthMax = Math.floor(LARGE_BYTES_IN_FLIGHT / bytes);
      const found = await new VectorSearch(this.#memory, task, widthMax).run(bytes);
      if (found.kind !== 'hits' || !lacksItems(found)) return found;
      bytes = Math.max(bytes, bytesOf(found));
    }
    return refusals.because('search-deadline');
  }

  #learn(kind: string, bytes: number): void {
    if (this.#largeBytes.size >= KINDS_MAX) this.#largeBytes.clear();
    if (bytes > FIRST_BYTES && bytes <= SEARCH_BYTES_MAX) this.#largeBytes.set(kind, bytes);
    else this.#largeBytes.delete(kind);
  }
}

function bytesOf({ hits }: Hits): number {
  return hits.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Whether the hits fit into a response, but have not all come with their items. */
function lacksItems(found: Hits): boolean {
  return found.hits.some(({ item }) => !item) && bytesOf(found) <= SEARCH_BYTES_MAX;
}
