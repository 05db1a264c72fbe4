import { utf8 } from '../../base/bytes/index.ts';

// The alphabet of RFC 4648 section 4, with padding.
const ALPHABET = utf8('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
const PADDING = 0x3d;
const INVALID = 0xff;
const VALUES = new Uint8Array(256).fill(INVALID);
for (let i = 0; i < 64; i++) VALUES[ALPHABET[i] as number] = i;

/** The two characters for each value of twelve bits. */
const PAIRS = new Uint16Array(4096).map(
  (_, bits) => ((ALPHABET[bits >> 6] as number) << 8) | (ALPHABET[bits & 63] as number),
);

export function encodeBase64(bytes: Uint8Array): string {
  return bytes.toBase64();
}

/** Writes the Base64 of `bytes[start, end)` to `target` from `position` on, and returns the position after it. */
export function encodeBase64Into(
  bytes: Uint8Array,
  start: number,
  end: number,
  target: DataView,
  position: number,
): number {
  const pairs = PAIRS;
  let to = position;
  let from = start;
  for (; from < end; from += 3, to += 4) {
    const group =
      ((bytes[from] as number) << 16) |
      (from + 1 < end ? (bytes[from + 1] as number) << 8 : 0) |
      (from + 2 < end ? (bytes[from + 2] as number) : 0);
    target.setInt32(to, ((pairs[group >> 12] as number) << 16) | (pairs[group & 0xfff] as number));
  }
  for (let missing = from - end; missing > 0; missing--) target.setUint8(to - missing, PADDING);
  return to;
}

/** The inverse of {@link encodeBase64Into}. Returns undefined for any text that it does not write. */
export function decodeBase64Into(
  text: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  position: number,
): number | undefined {
  if ((end - start) % 4 !== 0) return undefined;
  const values = VALUES;
  const padding =
    end === start || text[end - 1] !== PADDING ? 0 : text[end - 2] === PADDING ? 2 : 1;
  const last = end - padding;
  let to = position;
  let group = 0;
  for (let from = start; from < end; from += 4, to += 3) {
    const a = values[text[from] as number] as number;
    const b = values[text[from + 1] as number] as number;
    const c = from + 2 < last ? (values[text[from + 2] as number] as number) : 0;
    const d = from + 3 < last ? (values[text[from + 3] as number] as number) : 0;
    if ((a | b | c | d) === INVALID) return undefined;
    group = (a << 18) | (b << 12) | (c << 6) | d;
    target[to] = group >> 16;
    target[to + 1] = group >> 8;
    target[to + 2] = group;
  }
  return (group & ((1 << (8 * padding)) - 1)) === 0 ? to - padding : undefined;
}

export type Base64Result =
  | { readonly ok: true; readonly bytes: Uint8Array }
  | { readonly ok: false; readonly message: string };

/**
 * Decodes Base64 strictly: only whole groups of four characters, padding only at the end, and unused bits must be zero. Each
 * sequence of bytes therefore has exactly one text.
 */
export function decodeBase64(text: string): Base64Result {
  const length = text.length;
  if (length % 4 !== 0) {
    return refuse(`Base64 encoded length is expected a multiple of 4 bytes but found: ${length}`);
  }
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0;
  const [invalid] = /[^A-Za-z\d+/]/.exec(text.slice(0, length - padding)) ?? [];
  if (invalid !== undefined) return refuse(`Invalid Base64 character: '${invalid}'`);
  try {
    return { ok: true, bytes: Uint8Array.fromBase64(text, { lastChunkHandling: 'strict' }) };
  } catch {
    return refuse('Invalid last non-pad Base64 character dectected');
  }
}

function refuse(message: string): Base64Result {
  return { ok: false, message };
}
