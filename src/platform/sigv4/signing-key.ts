import { dataViewOf } from '../../base/bytes/index.ts';
import {
  DIGEST_BYTES,
  type Digest,
  digestOf,
  HEX_DIGITS,
  hexOf,
  writeBytes,
  writeHex,
} from './digest.ts';
import { NODE_HASHES } from './node-signer.ts';
import { ALGORITHM, derivedKey } from './sign.ts';
import { TIME_LENGTH } from './signing-time.ts';

const BLOCK_BYTES = 64;
const TIME_AT = BLOCK_BYTES + ALGORITHM.length + 1;

/**
 * The key of one secret for one scope, such as `20150830/us-east-1/dynamodb/aws4_request`. It keeps both messages of the HMAC (RFC 2104)
 * ready and hashes each in one call, which takes half the time of `createHmac`.
 */
export class SigningKey {
  readonly #inner: Buffer;
  readonly #outer: Buffer;
  readonly #innerView: DataView;
  readonly #outerView: DataView;

  constructor(secret: string, scope: string) {
    const key = derivedKey(NODE_HASHES, secret, scope);
    const padded = (pad: number) => new Uint8Array(BLOCK_BYTES).map((_, i) => (key[i] ?? 0) ^ pad);
    const head = Buffer.from(`${ALGORITHM}\n${' '.repeat(TIME_LENGTH)}\n${scope}\n`);
    this.#inner = Buffer.concat([padded(0x36), head, new Uint8Array(HEX_DIGITS)]);
    this.#innerView = dataViewOf(this.#inner);
    this.#outer = Buffer.concat([padded(0x5c), new Uint8Array(DIGEST_BYTES)]);
    this.#outerView = dataViewOf(this.#outer);
  }

  /** `time` must have the form `20150830T123600Z`. */
  sign(time: string, canonicalRequest: string): string {
    this.#inner.write(time, TIME_AT, 'latin1');
    return hexOf(this.#sign(canonicalRequest));
  }

  /** Like `sign`, but reads the time from the head of a request. */
  signBytes(head: DataView, timeAt: number, canonicalRequest: Uint8Array): Digest {
    for (let i = 0; i < TIME_LENGTH; i += 4)
      this.#innerView.setInt32(TIME_AT + i, head.getInt32(timeAt + i));
    return this.#sign(canonicalRequest);
  }

  #sign(canonicalRequest: string | Uint8Array): Digest {
    writeHex(digestOf(canonicalRequest), this.#innerView, this.#inner.length - HEX_DIGITS);
    writeBytes(digestOf(this.#inner), this.#outerView, BLOCK_BYTES);
    return digestOf(this.#outer);
  }
}

/** Compares in a time that does not depend on where the texts differ (A5). */
export function isSame(expected: string, sent: string): boolean {
  let difference = expected.length ^ sent.length;
  for (let i = 0; i < expected.length; i++)
    difference |= expected.charCodeAt(i) ^ sent.charCodeAt(i);
  return difference === 0;
}
