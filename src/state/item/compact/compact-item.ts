import type { StoredItem } from '../operation.ts';
import type { Layout } from './layout.ts';
import { unpack } from './unpack.ts';

/** An item in the compact form (format.ts). Its JSON is generated lazily, so that a spread of this object lacks it. */
export class CompactItem implements StoredItem {
  readonly size: number;
  readonly jsonLength: number;
  readonly layout: Layout;
  /** The values extend from `start` to the end of these bytes. */
  readonly bytes: Uint8Array;
  readonly start: number;
  #json: Uint8Array | undefined;

  constructor(size: number, jsonLength: number, layout: Layout, bytes: Uint8Array, start = 0) {
    this.size = size;
    this.jsonLength = jsonLength;
    this.layout = layout;
    this.bytes = bytes;
    this.start = start;
  }

  /** Throws if the bytes are damaged. */
  get json(): Uint8Array {
    this.#json ??= unpack(this);
    return this.#json;
  }

  get values(): Uint8Array {
    return this.start === 0 ? this.bytes : this.bytes.subarray(this.start);
  }
}

/** The length of an item's JSON, without making it. Limits and budgets count this, so that they do not depend on how an item is stored. */
export function jsonLengthOf(item: StoredItem): number {
  return item instanceof CompactItem ? item.jsonLength : item.json.length;
}

/** A copy in the same form, for an item that is kept for longer than the bytes that it was read from (E8). */
export function copyOfItem(item: StoredItem): StoredItem {
  if (!(item instanceof CompactItem)) return { json: new Uint8Array(item.json), size: item.size };
  const { size, jsonLength, layout, values } = item;
  return new CompactItem(size, jsonLength, layout.detached(), new Uint8Array(values));
}
