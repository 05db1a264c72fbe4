import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, hexToBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import {
  type Credentials,
  credentialScope,
  derivedKey,
  type Hashes,
  sign,
  type Unsigned,
} from '../../../src/platform/sigv4/portable.ts';

const DAY_MS = 86_400_000;

/** They are those of a library, since a page from plain HTTP has no `crypto.subtle`. */
const HASHES: Hashes = {
  sha256: (message) => sha256(bytesOf(message)),
  hmac: (key, text) => hmac(sha256, bytesOf(key), utf8ToBytes(text)),
  hex: bytesToHex,
};

export interface SignIn extends Credentials {
  readonly region: string;
}

/** Signs in place of the secret, on two days only. The secret cannot be computed from it. */
export interface Signer extends Omit<SignIn, 'secretAccessKey'> {
  /** The signing key in hex for each day, as in `20260131`. */
  readonly keys: Readonly<Record<string, string>>;
}

/** Returns a signer for the present day in UTC and the next one. */
export function signerOf({ secretAccessKey, ...rest }: SignIn, nowMs: number): Signer {
  const keys = [nowMs, nowMs + DAY_MS].map((ms) => {
    const scope = credentialScope(ms, rest.region);
    return [dayOf(scope), bytesToHex(derivedKey(HASHES, secretAccessKey, scope))] as const;
  });
  return { ...rest, keys: Object.fromEntries(keys) };
}

/** Returns the headers to send, or undefined if the signer has expired. */
export function signedHeaders(
  request: Unsigned,
  signer: Signer,
  nowMs: number,
): Record<string, string> | undefined {
  const scope = credentialScope(nowMs, signer.region);
  const key = signer.keys[dayOf(scope)];
  if (key === undefined) return undefined;
  return sign(HASHES, request, { ...signer, scope, key: hexToBytes(key) }, nowMs);
}

function dayOf(scope: string): string {
  return scope.slice(0, scope.indexOf('/'));
}

function bytesOf(message: string | Uint8Array): Uint8Array {
  return typeof message === 'string' ? utf8ToBytes(message) : message;
}
