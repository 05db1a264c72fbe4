import { createHmac, hash } from 'node:crypto';
import {
  type Credentials,
  credentialScope,
  derivedKey,
  type Hashes,
  sign,
  type Unsigned,
} from './sign.ts';

export const NODE_HASHES: Hashes = {
  sha256: (message) => hash('sha256', message, 'buffer'),
  hmac: (key, message) => createHmac('sha256', key).update(message).digest(),
  hex: (bytes) => Buffer.from(bytes).toString('hex'),
};

/** Returns all headers of a request that is signed at `now`, in milliseconds since the epoch. Every cluster accepts any region. */
export function signedHeaders(
  request: Unsigned,
  { secretAccessKey, ...credentials }: Credentials,
  now: number,
  region = 'local',
  service?: string,
): Record<string, string> {
  const scope = credentialScope(now, region, service);
  const key = derivedKey(NODE_HASHES, secretAccessKey, scope);
  return sign(NODE_HASHES, request, { ...credentials, scope, key }, now);
}
