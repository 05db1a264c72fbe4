import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { expect, test, vi } from 'vitest';
import { signedHeaders } from '../../../src/platform/sigv4/index.ts';
import { nodeClock } from '../../../src/platform/system/index.ts';
import { Authenticator, KeyRing, MapCheck, MasterKeys } from '../../../src/server/auth/index.ts';

const MASTERS = MasterKeys.parse('ab'.repeat(32)) as MasterKeys;

/** Checks a request with a wrong secret. Returns the verdict, and the hashes and keys that were computed for it. */
function check(accessKeyId: string) {
  const clock = { ...nodeClock, wall: () => 0 };
  const ring = new KeyRing({ keys: () => undefined, masters: () => MASTERS, warn: () => {} });
  ring.update();
  const authenticator = new Authenticator(ring, new MapCheck(clock, async () => true), clock);
  const [method, body] = ['POST', new Uint8Array(1_000)];
  const unsigned = { method, url: new URL('http://node'), headers: {}, body };
  const headers = signedHeaders(unsigned, { accessKeyId, secretAccessKey: 'wrong' }, 0);
  const headerValues = (name: string) => headers[name];
  const [hash, hmac] = [vi.spyOn(crypto, 'hash'), vi.spyOn(crypto, 'createHmac')];
  syncBuiltinESMExports();
  try {
    const verdict = authenticator.identify({
      method,
      path: '/',
      query: '',
      sentBody: body,
      headerValues,
    });
    const hashedBytes = hash.mock.calls.map(([, data]) => Buffer.byteLength(data));
    return { verdict, steps: { hashedBytes, derivations: hmac.mock.calls.length } };
  } finally {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  }
}

test('[A5] an unknown key takes the same cryptographic steps as a wrong signature', () => {
  const known = check(MASTERS.oldest.root.accessKeyId);
  expect(known).toMatchObject({
    verdict: { error: 'InvalidSignatureException' },
    steps: { hashedBytes: expect.arrayContaining([1_000]), derivations: 4 },
  });
  // The verdict on an unknown key is left open until the controller has been asked.
  expect(check('unknown')).toEqual({ verdict: undefined, steps: known.steps });
});
