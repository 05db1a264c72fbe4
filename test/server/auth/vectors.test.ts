import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import { canonicalRequest, HeaderList, SigningKey } from '../../../src/platform/sigv4/index.ts';
import { isSame } from '../../../src/platform/sigv4/signing-key.ts';

// The example secret, the requests and their signatures are those of AWS's test suite for Signature Version 4.
const KEY = new SigningKey(
  'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY',
  '20150830/us-east-1/service/aws4_request',
);
const TIME = '20150830T123600Z';
const UNRESERVED = '-._~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const VANILLA = '5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31';
const FORM = 'application/x-www-form-urlencoded';

type Vector = [line: string, signature: string, headers?: Record<string, string>, body?: string];

const VECTORS: Record<string, Vector> = {
  'get-vanilla': ['GET /', VANILLA],
  'get-relative': ['GET /example/..', VANILLA],
  'get-relative-relative': ['GET /example1/example2/../..', VANILLA],
  'get-slash': ['GET //', VANILLA],
  'get-slash-dot-slash': ['GET /./', VANILLA],
  'get-unreserved': [
    `GET /${UNRESERVED}`,
    '07ef7494c76fa4850883e2b006601f940f8a34d404d0cfa977f52a65bbf5f24f',
  ],
  'get-utf8': ['GET /ሴ', '8318018e0b0f223aa2bbf98705b62bb787dc9c0e678f255a891fd03141be5d85'],
  'get-header-key-duplicate': [
    'GET /',
    'c9d5ea9f3f72853aea855b47ea873832890dbdd183b4468f858259531a5138ea',
    { 'my-header1': 'value2,value2,value1' },
  ],
  'get-header-value-order': [
    'GET /',
    '08c7e5a9acfcfeb3ab6b2185e75ce8b1deb5e634ec47601a50643f830c755c01',
    { 'my-header1': 'value4,value1,value3,value2' },
  ],
  'get-header-value-trim': [
    'GET /',
    'acc3ed3afb60bb290fc8d2dd0098b9911fcaa05412b367055dee359757a9c736',
    { 'my-header1': 'value1', 'my-header2': '"a   b   c"' },
  ],
  'get-vanilla-empty-query-key': [
    'GET /?Param1=value1',
    'a67d582fa61cc504c4bae71f336f98b97f1ea3c7a6bfe1b6e45aec72011b9aeb',
  ],
  'get-vanilla-query-order-key-case': [
    'GET /?Param2=value2&Param1=value1',
    'b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500',
  ],
  'get-vanilla-query-unreserved': [
    `GET /?${UNRESERVED}=${UNRESERVED}`,
    '9c3e54bfcdf0b19771a7f523ee5669cdf59bc7cc0884027167c21bb143a40197',
  ],
  'get-vanilla-utf8-query': [
    'GET /?ሴ=bar',
    '2cdec8eed098649ff3a119c94853b13c643bcf08f8b0a1d91e12c9027818dd04',
  ],
  'post-vanilla': ['POST /', '5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b'],
  'post-header-key-sort': [
    'POST /',
    'c5410059b04c1ee005303aed430f6e6645f61f4dc9e1461ec8f8916fdf18852c',
    { 'my-header1': 'value1' },
  ],
  'post-header-value-case': [
    'POST /',
    'cdbc9802e29d2942e5e10b5bccfdd67c5f22c7c4e8ae67b53629efa58b974b7d',
    { 'my-header1': 'VALUE1' },
  ],
  'post-vanilla-query': [
    'POST /?Param1=value1',
    '28038455d6de14eafc1f9222cf5aa6f1a96197d7deb8263271d420d138af7f11',
  ],
  'post-x-www-form-urlencoded': [
    'POST /',
    'ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a',
    { 'content-type': FORM },
    'Param1=value1',
  ],
  'post-x-www-form-urlencoded-parameters': [
    'POST /',
    '1a72ec8f64bd914b0e42e42607c7fbce7fb2c7465f63e3092b3b0d39fa77a6fe',
    { 'content-type': `${FORM}; charset=utf8` },
    'Param1=value1',
  ],
};

test.each(Object.entries(VECTORS))(
  '[A1] %s has the signature that AWS publishes',
  (_, [line, signature, more, body = '']) => {
    const [method = '', path = '', query = ''] = line.split(/[ ?]/);
    const headers: Record<string, string> = {
      host: 'example.amazonaws.com',
      'x-amz-date': TIME,
      ...more,
    };
    const names = Object.keys(headers).sort();
    const request = {
      method,
      path,
      query,
      sentBody: Buffer.from(body),
      headerValues: (name: string) => headers[name],
    };
    const text = canonicalRequest(request, new HeaderList(names), hash('sha256', request.sentBody));
    expect(KEY.sign(TIME, text)).toBe(signature);
  },
);

test('[A5] every digit of a signature counts', () => {
  for (const [i, digit] of [...VANILLA].entries()) {
    for (const other of ['', 'g', String.fromCharCode(digit.charCodeAt(0) + 256)]) {
      expect(isSame(VANILLA, VANILLA)).toBe(true);
      expect(isSame(VANILLA, VANILLA.slice(0, i) + other + VANILLA.slice(i + 1))).toBe(false);
    }
  }
});
