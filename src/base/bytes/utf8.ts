import { SMALL_BYTES_MAX, writeBytes } from './slab.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: false, ignoreBOM: true });

// Up to this length, V8 stores an array inside its heap, and a loop is six times faster than a call to native code.
const SHORT = 64;

export function utf8(text: string): Uint8Array {
  if (text.length > SHORT) return encoded(text);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0x80) return encoded(text);
    bytes[i] = unit;
  }
  return bytes;
}

// `encode` allocates memory for every text.
function encoded(text: string): Uint8Array {
  const lengthMax = 3 * text.length;
  if (lengthMax > SMALL_BYTES_MAX) return encoder.encode(text);
  return writeBytes(lengthMax, (target) => encoder.encodeInto(text, target).written);
}

/**
 * Writes the UTF-8 form of `text` to `target` from `position` on, and returns its length in bytes. There must be room for three
 * bytes per UTF-16 unit. This is ten times faster than {@link utf8}, which must allocate an array.
 */
export function utf8Into(text: string, target: Uint8Array, position: number): number {
  if (position + 3 * text.length > target.length) {
    throw new RangeError(`no room for ${text.length} units at ${position} of ${target.length}`);
  }
  return encoder.encodeInto(text, target.subarray(position)).written;
}

export function utf8Text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Decodes `bytes[start, end)`. For short ASCII, this is several times faster than a view and {@link utf8Text}. */
export function utf8TextIn(bytes: Uint8Array, start: number, end: number): string {
  if (end - start <= SHORT) {
    const codes = characterCodes(end - start);
    let at = start;
    for (; at < end && (bytes[at] as number) < 0x80; at++) codes[at - start] = bytes[at] as number;
    if (at === end) return String.fromCharCode(...codes);
  }
  return decoder.decode(bytes.subarray(start, end));
}

const CODES = Array.from({ length: SHORT + 1 }, (_, length) => Array.from({ length }, () => 0));

/** Returns a shared array of up to 64 numbers, for the arguments of `String.fromCharCode`. */
export function characterCodes(length: number): number[] {
  return CODES[length] as number[];
}

/**
 * Returns the length of the UTF-8 form in bytes without creating it. A lone surrogate counts as its replacement, which has three
 * bytes.
 */
export function byteLengthUtf8(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) {
      length += 1;
    } else if (unit >= 0xd800 && unit < 0xdc00 && isLowSurrogate(text.charCodeAt(i + 1))) {
      length += 2; // two units, four bytes
      i++;
    } else {
      length += 2;
    }
  }
  return length;
}

function isLowSurrogate(unit: number): boolean {
  return unit >= 0xdc00 && unit < 0xe000;
}
