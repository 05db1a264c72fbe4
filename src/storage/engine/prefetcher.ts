import { hash32 } from '../../base/bytes/index.ts';
import { type Engine, FETCHES_MAX, type Wanted, type WantedRange } from './engine.ts';

/**
 * - `ready`: nothing has to be fetched, and the callback is not called.
 * - `fetching`: the callback is called later, never within the call.
 * - `refused`: the disk is far behind. Nothing is fetched, and the callback is not called.
 */
export type Prefetch = 'ready' | 'fetching' | 'refused';

/**
 * - `log`: entries wait to be applied. They get every second slot, since all writes and consistent reads of their group wait for them.
 *   If they got all, a replica that catches up would stop the reads of all groups.
 * - `request`: may be refused. Routers send a request again after a timeout, so the queue would otherwise grow without bound.
 * - `job`: background work, which waits for one fetch at a time.
 */
export type FetchFor = 'log' | 'request' | 'job';

/** The maximum length of the queue, which a disk with reads of 5 ms drains in two and a half seconds. */
const WAITING_MAX = 8_192;
/**
 * The number of recently used keys and ranges that are assumed to be cached. They are few, so that this is true even if the page cache is
 * small.
 */
const RECENT = 8_192;

interface Fetch {
  readonly wanted: Wanted;
  readonly hash: number;
  readonly caller: { left: number; readonly done: () => void };
  next: Fetch | undefined;
}

class Queue {
  length = 0;
  #first: Fetch | undefined;
  #last: Fetch | undefined;

  push(fetch: Fetch): void {
    if (this.#last) this.#last.next = fetch;
    else this.#first = fetch;
    this.#last = fetch;
    this.length++;
  }

  shift(): Fetch | undefined {
    const fetch = this.#first;
    if (!fetch) return undefined;
    this.#first = fetch.next;
    fetch.next = undefined;
    if (--this.length === 0) this.#last = undefined;
    return fetch;
  }
}

/**
 * Orders the fetches of all replicas of a node (E12). A fetch has no result: the read that follows it looks at the state as it is then.
 *
 * Only a fetch can tell whether a key is in memory. Recently fetched keys are assumed to be cached, so that a hot key does not wait
 * behind cold ones. If this is wrong, one read blocks.
 */
export class Prefetcher {
  readonly #engine: Engine;
  readonly #seed: number;
  readonly #urgent = new Queue();
  readonly #others = new Queue();
  #recent: Int32Array | undefined;
  #inFlight = 0;
  #wasUrgent = false;

  constructor(engine: Engine, hashSeed: number) {
    this.#engine = engine;
    this.#seed = hashSeed;
  }

  /** The keys are those of the engine, and must not change until `done` is called. */
  prefetch(all: readonly Wanted[], purpose: FetchFor, done: () => void): Prefetch {
    this.#recent ??= new Int32Array(RECENT);
    const caller = { left: 0, done };
    const queue = purpose === 'log' ? this.#urgent : this.#others;
    for (const wanted of all) {
      const hash = this.#hashOf(wanted);
      if (this.#recent[(hash >>> 0) % RECENT] === hash) continue;
      if (caller.left === 0 && purpose === 'request' && queue.length >= WAITING_MAX) {
        return 'refused';
      }
      caller.left++;
      queue.push({ wanted, hash, caller, next: undefined });
    }
    if (caller.left === 0) return 'ready';
    this.#start();
    return 'fetching';
  }

  /** For background work: resolves when the range is in memory. Returns undefined if the engine is warm. */
  forJob(range: WantedRange): Promise<void> | undefined {
    return this.#engine.isCold ? this.fetched([range], 'job') : undefined;
  }

  /** Resolves when all of this is in memory. */
  fetched(all: readonly Wanted[], purpose: Exclude<FetchFor, 'request'>): Promise<void> {
    return new Promise((resolve) => {
      if (this.prefetch(all, purpose, resolve) !== 'fetching') resolve();
    });
  }

  #start(): void {
    while (this.#inFlight < FETCHES_MAX) {
      this.#wasUrgent = this.#urgent.length > 0 && !(this.#wasUrgent && this.#others.length > 0);
      const fetch = (this.#wasUrgent ? this.#urgent : this.#others).shift();
      if (!fetch) return;
      this.#inFlight++;
      this.#engine.fetch(fetch.wanted, () => this.#end(fetch));
    }
  }

  #end({ hash, caller }: Fetch): void {
    this.#inFlight--;
    (this.#recent as Int32Array)[(hash >>> 0) % RECENT] = hash;
    this.#start();
    if (--caller.left === 0) caller.done();
  }

  #hashOf(wanted: Wanted): number {
    if (wanted instanceof Uint8Array) return hash32(wanted, this.#seed) | 0;
    const { from, to, keys, reverse } = wanted;
    return hash32(to, hash32(from, this.#seed ^ (reverse ? -keys : keys))) | 0;
  }
}
