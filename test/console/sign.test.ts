import { expect, test } from 'vitest';
import { signedHeaders, signerOf } from '../../console/src/api/sign.ts';
import { signerOf as sdkSignerOf } from '../server/auth/aws-signer.ts';

const KEY = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'a/secret+key', sessionToken: 'token' };
const SIGN_IN_MS = Date.UTC(2026, 0, 31, 23, 59);
const HOUR_MS = 3_600_000;
const signer = signerOf({ ...KEY, region: 'eu-west-1' }, SIGN_IN_MS);

test.each([
  ['POST', '/_flotilla/console/api', '{"TableName":"größe 🚢"}', 0],
  ['GET', "/_flotilla/status?table=a%20b'*&limit=1&limit-2=&after=%C3%A4", '', HOUR_MS],
])('%s %s has the signature that the AWS SDK computes', async (method, path, body, laterMs) => {
  const url = new URL(path, 'http://node:8000');
  const headers = {
    'x-amz-content-sha256': await sha256(body),
    'content-type': 'application/json',
  };
  const theirs = await sdkSignerOf(KEY).sign(
    {
      method,
      protocol: url.protocol,
      hostname: url.hostname,
      path: url.pathname,
      query: Object.fromEntries(url.searchParams),
      headers: { ...headers, host: url.host },
      body,
    },
    { signingDate: new Date(SIGN_IN_MS + laterMs) },
  );
  const ours = signedHeaders({ method, url, headers, body }, signer, SIGN_IN_MS + laterMs);
  expect(ours).toEqual(theirs.headers);
});

test('a signer does not have the secret, and expires after the next day', () => {
  expect(JSON.stringify(signer)).not.toContain(KEY.secretAccessKey);
  const request = { method: 'GET', url: new URL('http://node/'), headers: {}, body: '' };
  expect(signedHeaders(request, signer, SIGN_IN_MS + 24 * HOUR_MS)).toBeDefined();
  expect(signedHeaders(request, signer, SIGN_IN_MS + 25 * HOUR_MS)).toBeUndefined();
});

async function sha256(text: string): Promise<string> {
  return Buffer.from(await crypto.subtle.digest('SHA-256', Buffer.from(text))).toString('hex');
}
