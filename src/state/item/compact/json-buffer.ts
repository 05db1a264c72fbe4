import { copyBytes } from '../../../base/bytes/index.ts';
import type { StoredItem } from '../operation.ts';
import { CompactItem } from './compact-item.ts';
import { Scratch } from './scratch.ts';
import { jsonBytesMax, unpackInto } from './unpack.ts';

/** Has the JSON of the items that a long scan has read last, so that the scan allocates no memory for them. */
export class JsonBuffer {
  readonly #scratch = new Scratch();
  #length = 0;
  #wanted = 0;

  /** Later calls overwrite what was added so far. The buffer grows to the size that those items would have needed. */
  clear(): void {
    this.#scratch.reserve(this.#wanted);
    this.#length = 0;
    this.#wanted = 0;
  }

  /** Returns the JSON of the item in bytes that do not depend on the item's. They are valid until {@link clear}. */
  add(item: StoredItem): Uint8Array {
    if (!(item instanceof CompactItem)) return copyBytes(item.json);
    const { bytes } = this.#scratch;
    const start = this.#length;
    this.#wanted = Math.max(this.#wanted + item.jsonLength, start + jsonBytesMax(item));
    if (start + jsonBytesMax(item) > bytes.length) return item.json;
    this.#length = unpackInto(item, this.#scratch, start);
    return bytes.subarray(start, this.#length);
  }
}
