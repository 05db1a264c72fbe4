import { changeDigest, covers, type Digest, type Digests } from './digests.ts';

/**
 * Verifies the old versions of the records that have changed between two transactions, without reading the others (E13). An old digest
 * with these changes must equal the new one. All changed keys of a digest must be added, in ascending order.
 */
export class ChangeCheck {
  readonly #old: Digests;
  readonly #present: Digests;
  #changed: Digest | undefined;

  constructor(old: Digests, present: Digests) {
    this.#old = old;
    this.#present = present;
  }

  /** Takes the checksums of a record. Undefined: there was or is none. */
  add(key: Uint8Array, old: number | undefined, now: number | undefined): void {
    if (!this.#changed || !covers(this.#changed, key)) {
      this.end();
      this.#changed = this.#old.stored(key);
    }
    if (this.#changed) changeDigest(this.#changed, old, now);
  }

  /** Must be called after the last key. */
  end(): void {
    if (this.#changed) this.#present.compare(this.#changed);
    this.#changed = undefined;
  }
}
