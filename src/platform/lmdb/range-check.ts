import { compareBytes } from '../../base/bytes/index.ts';
import type { Range } from '../../storage/engine/index.ts';
import { changeDigest, covers, type Digest, type Digests, emptyDigest } from './digests.ts';

/** Compares the records of a range with their digests as they are read (E13). Both must come from the same transaction. */
export class RangeCheck {
  readonly #digests: Digests;
  readonly #to: Uint8Array;
  readonly #from: Uint8Array;
  #found: Digest | undefined;
  #last: Uint8Array | undefined;

  constructor(digests: Digests, { from, to }: Pick<Range, 'from' | 'to'>) {
    this.#digests = digests;
    this.#from = from;
    this.#to = to;
  }

  /** Whether a key has been added already. A new cursor may begin with the record that the one before it has read ahead. */
  has(key: Uint8Array): boolean {
    return this.#last !== undefined && compareBytes(key, this.#last) <= 0;
  }

  add(key: Uint8Array, checksum: number): void {
    if (!this.#found || !covers(this.#found, key)) {
      const next = emptyDigest(key);
      this.#digests.compareBelow(next.prefix, this.#from, this.#found);
      this.#found = next;
    }
    changeDigest(this.#found, undefined, checksum);
    this.#last = key;
  }

  /** Must be called at the end of the range. */
  end(): void {
    this.#digests.compareBelow(this.#to, this.#from, this.#found);
  }
}
