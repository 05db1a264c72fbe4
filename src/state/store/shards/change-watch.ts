import { hash32 } from '../../../base/bytes/index.ts';
import type { ChangeLog } from './change-log.ts';
import type { Shard } from './shards.ts';

/** A Bloom filter of storage keys, with one hash function. It has every key that was added, and more the fuller it gets. */
export class KeyFilter {
  readonly #bits: Uint8Array;

  constructor(bytes: number) {
    this.#bits = new Uint8Array(Math.ceil(bytes));
  }

  add(key: Uint8Array): void {
    const bit = this.#bitOf(key);
    this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] as number) | (1 << (bit & 7));
  }

  mayHave(key: Uint8Array): boolean {
    const bit = this.#bitOf(key);
    return ((this.#bits[bit >>> 3] as number) & (1 << (bit & 7))) !== 0;
  }

  #bitOf(key: Uint8Array): number {
    return (hash32(key, 0) >>> 0) % (8 * this.#bits.length);
  }
}

/**
 * Tells a job which items of a shard have not changed since the watch began, so that it need not read them again. It is in the memory of one
 * replica, and has no influence on the state.
 *
 * Each change has the next number of the shard's sequence (S5). A watch that has missed one, as when its replica has installed a snapshot
 * or the shard was in another group, therefore knows that, and vouches for no item any more.
 */
export class ChangeWatch {
  readonly close: () => void;
  readonly #filter: KeyFilter;
  readonly #epoch: number;
  readonly #first: number;
  /** The filter has all changes after the first sequence, and up to this one. */
  #sequence: number;

  /** Several watches may share a filter. */
  constructor({ id, epoch, sequence }: Readonly<Shard>, log: ChangeLog, filter: KeyFilter) {
    this.#filter = filter;
    this.#epoch = epoch;
    this.#first = sequence;
    this.#sequence = sequence;
    this.close = log.listen(id, (number, key) => {
      if (number !== this.#sequence + 1) return;
      this.#sequence = number;
      filter.add(key);
    });
  }

  /** Whether the group still serves the item with this storage key, and it is as it was. `shard` is the group's present shard of that id. */
  isUnchanged(shard: Readonly<Shard> | undefined, key: Uint8Array): boolean {
    if (shard?.state !== 'serving' || shard.epoch !== this.#epoch) return false;
    if (shard.sequence !== this.#sequence) return false;
    return shard.sequence === this.#first || !this.#filter.mayHave(key);
  }
}
