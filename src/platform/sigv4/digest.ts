import { hash } from 'node:crypto';

export const DIGEST_BYTES = 32;
/** The length of a signature, and of any SHA-256, in hexadecimal digits. */
export const HEX_DIGITS = 2 * DIGEST_BYTES;

/** A SHA-256 with one character for two bytes, the first being the lower one. Node.js returns a string much faster than a buffer. */
export type Digest = string;

const PAIRS = DIGEST_BYTES / 2;

export function digestOf(message: string | Uint8Array): Digest {
  return hash('sha256', message, 'utf16le');
}

export function hexOf(digest: Digest): string {
  return Buffer.from(digest, 'utf16le').toString('hex');
}

export function writeBytes(digest: Digest, into: DataView, at: number): void {
  for (let i = 0; i < PAIRS; i++) into.setUint16(at + 2 * i, digest.charCodeAt(i), true);
}

export function writeHex(digest: Digest, into: DataView, at: number): void {
  for (let i = 0; i < PAIRS; i++) into.setInt32(at + 4 * i, fourDigits(digest.charCodeAt(i)), true);
}

/** Compares in a time that does not depend on where the digits differ (A5). */
export function isHexOf(digest: Digest, sent: DataView, at: number): boolean {
  let difference = 0;
  for (let i = 0; i < PAIRS; i++)
    difference |= fourDigits(digest.charCodeAt(i)) ^ sent.getInt32(at + 4 * i, true);
  return difference === 0;
}

/** The digits of two bytes as a little-endian word. There is no table and no branch, whose time could depend on the bytes. */
function fourDigits(pair: number): number {
  const spread = (pair | (pair << 8)) & 0x00ff_00ff;
  const values = ((spread >> 4) | (spread << 8)) & 0x0f0f_0f0f;
  // Each byte has 1 if its value is 10 or more. In ASCII, `a` comes 39 places after the character that follows `9`.
  const letters = ((values + 0x0606_0606) >> 4) & 0x0101_0101;
  return (values + 0x3030_3030 + 39 * letters) | 0;
}
