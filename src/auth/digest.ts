import { hash } from 'node:crypto';

export const DIGEST_BYTES = 32;
/** The length of a signature, and of any SHA-256, in hexadecimal digits. */
export const HEX_DIGITS = 2 * DIGEST_BYTES;

/** A SHA-256 with one character for each byte, which is the form that Node.js returns fastest. */
export type Digest = string;

/** The two digits of each byte, as a little-endian number. */
const HEX = Uint16Array.from({ length: 256 }, (_, byte) =>
  Buffer.from(byte.toString(16).padStart(2, '0')).readUint16LE(),
);

export function digestOf(message: string | Uint8Array): Digest {
  return hash('sha256', message, 'binary');
}

export function writeHex(digest: Digest, into: DataView, at: number): void {
  for (let i = 0; i < DIGEST_BYTES; i += 2) into.setInt32(at + 2 * i, fourDigits(digest, i), true);
}

/** Compares in a time that does not depend on where the digits differ (A5). */
export function isHexOf(digest: Digest, sent: DataView, at: number): boolean {
  let difference = 0;
  for (let i = 0; i < DIGEST_BYTES; i += 2)
    difference |= fourDigits(digest, i) ^ sent.getInt32(at + 2 * i, true);
  return difference === 0;
}

function fourDigits(digest: Digest, at: number): number {
  return (
    (HEX[digest.charCodeAt(at)] as number) | ((HEX[digest.charCodeAt(at + 1)] as number) << 16)
  );
}
