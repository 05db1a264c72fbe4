import { InvariantError } from '../../base/invariant/index.ts';
import { type Entry, entryBytes } from '../../raft/index.ts';
import type { ReplicaState } from '../../storage/engine/index.ts';

/** The array is not trimmed for fewer consumed slots than this. */
const TAKEN_MAX = 16;

/** The committed entries that are not applied yet, in order. All backlogs of a node share a budget of memory (S4). */
export class Backlog {
  readonly #budget: Pick<ReplicaState, 'waits'>;
  /** The entries before `#at` have been consumed. They are not kept, since a replay has megabytes of them. */
  #entries: (Entry | undefined)[] = [];
  #at = 0;
  #bytes = 0;

  constructor(budget: Pick<ReplicaState, 'waits'>) {
    this.#budget = budget;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Even an entry without data has a size. */
  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /** The oldest entry. */
  get first(): Entry | undefined {
    return this.isEmpty ? undefined : this.#entries[this.#at];
  }

  /** The entry at this offset from the oldest one. */
  at(offset: number): Entry | undefined {
    return this.#entries[this.#at + offset];
  }

  add(entries: readonly Entry[]): void {
    if (this.#at > TAKEN_MAX && 2 * this.#at >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#at);
      this.#at = 0;
    }
    let bytes = 0;
    let last = this.#entries.at(-1);
    for (const entry of entries) {
      if (last && (entry.index !== last.index + 1 || entry.term < last.term))
        throw new InvariantError(
          `entry ${entry.index} of term ${entry.term} is committed after ${last.index} of term ${last.term}`,
        );
      last = entry;
      this.#entries.push(entry);
      bytes += entryBytes(entry);
    }
    this.#count(bytes);
  }

  /** Removes and returns the oldest entry; undefined if there is none. */
  take(): Entry | undefined {
    const entry = this.#entries[this.#at];
    if (!entry) return undefined;
    this.#entries[this.#at++] = undefined;
    this.#count(-entryBytes(entry));
    return entry;
  }

  /** Drops all entries, since a snapshot includes their effects. */
  clear(): void {
    this.#entries = [];
    this.#at = 0;
    this.#count(-this.#bytes);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#budget.waits(bytes);
  }
}
