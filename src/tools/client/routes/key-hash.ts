import { concatBytes, hash64 } from '../../../base/bytes/index.ts';
import type { HintedAttribute } from '../../../base/hints/index.ts';
import { encodeOrderedNumber, hashToHex, scanDecimal } from '../../../state/item/index.ts';

/** Finds the value of an attribute in a request, in the form `{ S: 'text' }`. */
export type AttributeOf = (attribute: string) => unknown;

/**
 * The hash of a partition key as 16 hexadecimal digits, as docs/internals/routing.md specifies it. Undefined if the request lacks an attribute, or
 * has it with another type.
 */
export function keyHash(
  key: readonly HintedAttribute[],
  attributeOf: AttributeOf,
): string | undefined {
  const parts: Uint8Array[] = [];
  for (const { name, type } of key) {
    const bytes = encoded(type, Object(attributeOf(name))[type]);
    if (!bytes) return undefined;
    parts.push(key.length === 1 ? bytes : terminated(bytes));
  }
  return hashToHex(hash64(parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts)));
}

/** A binary value is bytes in the input of the SDK, and Base64 in JSON. */
function encoded(type: HintedAttribute['type'], value: unknown): Uint8Array | undefined {
  if (type === 'B' && value instanceof Uint8Array) return value;
  if (typeof value !== 'string') return undefined;
  if (type !== 'N') return Buffer.from(value, type === 'S' ? 'utf8' : 'base64');
  return scanDecimal(value) && encodeOrderedNumber(value);
}

/** The form of one attribute among several; see item/index-key.ts. */
function terminated(bytes: Uint8Array): Uint8Array {
  return Uint8Array.from([...[...bytes].flatMap((byte) => (byte === 0 ? [0, 0xff] : byte)), 0, 1]);
}
