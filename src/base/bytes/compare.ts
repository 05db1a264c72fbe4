import { allocateBytes } from './slab.ts';

/**
 * Compares bytes as unsigned numbers in lexicographic order. The result is negative, zero or positive. A prefix sorts before longer
 * arrays that start with it.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  if (bytes.length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (bytes[i] !== prefix[i]) return false;
  return true;
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = allocateBytes(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

/** More arguments of one call might overflow the stack. */
const ARGUMENTS_MAX = 4096;

/** A text with one character for each byte, under which a key can be kept in a `Map`. */
export function toLatin1(key: Uint8Array): string {
  if (key.length <= ARGUMENTS_MAX) return Reflect.apply(String.fromCharCode, undefined, key);
  let name = '';
  for (let at = 0; at < key.length; at += ARGUMENTS_MAX)
    name += toLatin1(key.subarray(at, at + ARGUMENTS_MAX));
  return name;
}

/** The inverse of {@link toLatin1}. */
export function fromLatin1(name: string): Uint8Array {
  const key = allocateBytes(name.length);
  for (let i = 0; i < key.length; i++) key[i] = name.charCodeAt(i);
  return key;
}

/** The inverse of {@link toHex}. Throws RangeError if the text does not consist of pairs of hexadecimal digits. */
export function fromHex(text: string): Uint8Array {
  if (!/^([0-9a-f]{2})*$/i.test(text)) throw new RangeError(`not hex: ${text}`);
  return Uint8Array.fromHex(text);
}

/** The smallest key after this one. */
export function afterKey(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
