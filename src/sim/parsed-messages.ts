import { crc32c, equalBytes } from '../base/bytes/index.ts';

/** Shorter messages are parsed as quickly as they are found. */
const BYTES_MIN = 2 * 1024;
/** The oldest messages are forgotten beyond this total. A map of 100 000 shards has a third of it. */
const BYTES_MAX = 128 * 1024 * 1024;

/** The long messages that the nodes of a world have parsed. Nodes that get the same bytes share the result, so that it is in memory once. */
export class ParsedMessages {
  readonly #known = new Map<number, { readonly bytes: Uint8Array; readonly value: unknown }>();
  #bytes = 0;

  /** All calls for the same bytes must have the same `parse`. */
  readonly parseOnce = <Value>(bytes: Uint8Array, parse: (bytes: Uint8Array) => Value): Value => {
    if (bytes.length < BYTES_MIN) return parse(bytes);
    const checksum = crc32c(bytes);
    const known = this.#known.get(checksum);
    if (known) return equalBytes(known.bytes, bytes) ? (known.value as Value) : parse(bytes);
    const value = parse(bytes);
    this.#known.set(checksum, { bytes: bytes.slice(), value });
    this.#bytes += bytes.length;
    for (const [key, oldest] of this.#known) {
      if (this.#bytes <= BYTES_MAX) break;
      this.#known.delete(key);
      this.#bytes -= oldest.bytes.length;
    }
    return value;
  };
}
