import { mix128, state128 } from '../../../base/bytes/index.ts';
import { type Contents, isCounted } from '../contents.ts';

/** The members of a shard that this file uses. */
interface CountedShard extends Contents {
  readonly lower: Contents | undefined;
}

/**
 * A hash of the records of all shards of a group. Only shards that have changed are hashed again, since there may be thousands. It is the sum
 * of their hashes, so that their order does not matter.
 */
export class ShardDigests<Shard extends CountedShard> {
  readonly #encode: (shard: Shard) => Uint8Array;
  readonly #hashes = new Map<number, Uint32Array>();
  readonly #sum = state128();
  readonly #changed = new Set<number>();

  /** `encode` gives the record of a shard. */
  constructor(encode: (shard: Shard) => Uint8Array) {
    this.#encode = encode;
  }

  touch(id: number): void {
    this.#changed.add(id);
  }

  /** Whether all counts are at least zero. Must be true before {@link sum} is called. */
  isCounted(shards: ReadonlyMap<number, Shard>): boolean {
    for (const id of this.#changed) {
      const shard = shards.get(id);
      if (shard && !(isCounted(shard) && isCounted(shard.lower ?? shard))) return false;
    }
    return true;
  }

  sum(shards: ReadonlyMap<number, Shard>): Uint32Array {
    for (const id of this.#changed) {
      const shard = shards.get(id);
      const old = this.#hashes.get(id);
      if (old) this.#add(old, -1);
      this.#hashes.delete(id);
      if (!shard) continue;
      const hash = state128();
      mix128(hash, this.#encode(shard));
      this.#hashes.set(id, hash);
      this.#add(hash, 1);
    }
    this.#changed.clear();
    return this.#sum;
  }

  #add(hash: Uint32Array, sign: 1 | -1): void {
    // The array drops what is above 32 bits.
    for (const [i, word] of hash.entries()) this.#sum[i] = (this.#sum[i] as number) + sign * word;
  }
}
