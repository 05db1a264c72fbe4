import { createHash } from 'node:crypto';

/** The count and the checksum of a set of items, in whatever order they are added. */
export class ItemsDigest {
  items = 0;
  #sum = 0n;

  /** Takes the item as `JSON.parse` gives it. */
  add(item: unknown): void {
    const hash = createHash('sha256').update(JSON.stringify(item)).digest();
    this.#sum = BigInt.asUintN(64, this.#sum + hash.readBigUInt64BE());
    this.items++;
  }

  get checksum(): string {
    return this.#sum.toString(16).padStart(16, '0');
  }
}
