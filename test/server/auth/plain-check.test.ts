// The check on bytes against the general one: each request is judged with and without its plain head.

import { hash } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Admission } from '../../../src/api/admission/index.ts';
import { budgetsOf } from '../../../src/base/budgets/index.ts';
import { dataViewOf } from '../../../src/base/bytes/index.ts';
import {
  canonicalRequest,
  HeaderList,
  type SignedRequest,
  SigningKey,
} from '../../../src/platform/sigv4/index.ts';
import { nodeClock } from '../../../src/platform/system/index.ts';
import {
  Authenticator,
  AuthFailure,
  KeyRing,
  MapCheck,
  MasterKeys,
  openSession,
} from '../../../src/server/auth/index.ts';
import { HTTP_CLASSIFIER } from '../../../src/server/http/classifier.ts';
import { EVENT_LOOP } from '../../../src/server/http/event-loop.ts';
import { HttpCounters } from '../../../src/server/http/metrics/counters.ts';
import type { RequestHandler } from '../../../src/server/http/request.ts';
import { ArrivalBatch } from '../../../src/server/http/transport/arrivals.ts';
import { Exchange, type ExchangeOwner } from '../../../src/server/http/transport/exchange.ts';
import { HeadParser, OTHER } from '../../../src/server/http/transport/head-parser.ts';
import { type Request, requestOf, signerOf } from './aws-signer.ts';

const NOW = Date.UTC(2026, 0, 2, 0, 5);
const MASTERS = MasterKeys.parse('ab'.repeat(32)) as MasterKeys;
const KEY = MASTERS.oldest.root;
const PARSER = new HeadParser(16_384, 1_000);
const CONNECTION = { source: {} } as ExchangeOwner;
/** A request seldom begins at the beginning of a chunk. */
const BEFORE = '###';

const clock = { ...nodeClock, wall: () => NOW };
const map = new MapCheck(clock, async () => []);
await map.check();
let masters = MASTERS;
const ring = new KeyRing({ keys: () => undefined, masters: () => masters, warn: () => {} });
const authenticator = new Authenticator(ring, map, clock);

function signed(headers = {}): Promise<Request> {
  return signerOf(KEY).sign(requestOf('Scan', {}, { 'content-length': '2', ...headers }), {
    signingDate: new Date(NOW),
  });
}

function bytesOf({ headers, body }: Request, changed = {}): Buffer {
  const lines = Object.entries({ ...headers, ...changed }).map((pair) => `${pair.join(': ')}\r\n`);
  return Buffer.from(`${BEFORE}POST / HTTP/1.1\r\n${lines.join('')}\r\n${body}`, 'latin1');
}

function exchangeOf(bytes: Buffer): Exchange | undefined {
  const start = BEFORE.length;
  const view = dataViewOf(bytes);
  const end = start + PARSER.parse(view, start);
  if (end <= start) return undefined;
  const head = bytes.toString('latin1', start, end);
  return new Exchange(CONNECTION, head, PARSER.head(view, start), bytes.subarray(end), 1);
}

/** Says which check has accepted the request. Both must come to the same verdict. */
function judge(bytes: Buffer, hasWaited = false): 'plain' | 'general' | 'refused' | 'not plain' {
  const chunk = Buffer.from(bytes);
  const exchange = exchangeOf(chunk);
  if (!exchange) return 'not plain';
  if (hasWaited) {
    exchange.begin((request) => request.keepBody());
    chunk.fill(0);
  }
  const { sentBody } = exchange;
  const asked = new Set<string>();
  const headerValues = (name: string) => {
    asked.add(name);
    return exchange.headerValues(name);
  };
  const request: SignedRequest = {
    method: 'POST',
    path: '/',
    query: '',
    sentBody,
    source: exchange.source,
    headerValues,
  };
  const expected = authenticator.identify(request);
  asked.clear();
  const verdict = authenticator.identify({ ...request, plainHead: exchange.plainHead });
  expect(verdict, bytes.toString()).toEqual(expected);
  if (verdict === undefined || verdict instanceof AuthFailure) return 'refused';
  return asked.has('host') ? 'general' : 'plain';
}

test('[A1] values of all lengths are checked on the bytes, also after the request has waited', async () => {
  for (let length = 1; length <= 26; length++) {
    const bytes = bytesOf(
      await signed({ 'amz-sdk-request': 'abcdefghijklmnopqrstuvwxy~'.slice(-length) }),
    );
    expect([judge(bytes), judge(bytes, true)]).toEqual(['plain', 'plain']);
  }
});

test('[A1] signers that take turns on one connection do not disturb each other', async () => {
  const headers = [{}, { origin: 'a' }, { origin: 'a'.repeat(9_000), 'content-type': 'b' }];
  const requests = (await Promise.all(headers.map(signed))).map((one) => bytesOf(one));
  for (const i of [0, 1, 0, 1, 1, 2, 1, 2, 0])
    expect(judge(requests[i] as Buffer)).toBe(i === 2 ? 'general' : 'plain');
});

test('[A7] the latest signer stands neither for a session of its key, nor after the key is gone', async () => {
  const request = requestOf('Scan', {}, { 'content-length': '2' });
  const session = openSession(KEY, { expiresAt: NOW + 1_000, policy: undefined });
  const other = openSession(KEY, { expiresAt: NOW + 2_000, policy: undefined });
  const by = async (key: typeof KEY) =>
    bytesOf(await signerOf(key).sign(request, { signingDate: new Date(NOW) }));
  expect(judge(await by(session))).toBe('plain');
  expect(judge(await by({ ...session, sessionToken: other.sessionToken }))).toBe('refused');
  for (const key of [other, KEY]) expect(judge(await by(key))).toBe('plain');
  masters = MasterKeys.parse('cd'.repeat(32)) as MasterKeys;
  onTestFinished(() => {
    masters = MASTERS;
  });
  const exchange = exchangeOf(await by(KEY)) as Exchange;
  authenticator.identifyAll([exchange]);
  expect(exchange.verdict).toBeUndefined();
});

test('[A7] [H6] a request that has to wait loses its verdict, and those behind it get none', async () => {
  const counters = new HttpCounters();
  const verdicts: unknown[] = [];
  const ends: (() => void)[] = [];
  let now = 0;
  const loop = {
    ...EVENT_LOOP,
    monotonic: () => now,
    endOfTurn: (end: () => void) => ends.push(end),
  };
  // Each request uses up the time of its turn.
  const handler: RequestHandler = ({ verdict }) => {
    verdicts.push(verdict);
    now += 100;
  };
  const arrivals = new ArrivalBatch(
    new Admission(handler, { classifier: HTTP_CLASSIFIER, loop, counters, budgets: budgetsOf() }),
    authenticator,
  );
  const identify = vi.spyOn(authenticator, 'identifyAll');
  onTestFinished(() => identify.mockRestore());
  const bytes = bytesOf(await signed());
  for (const count of [2, 1]) {
    for (let i = 0; i < count; i++) arrivals.add(exchangeOf(bytes) as Exchange);
    arrivals.begin();
  }
  for (const end of ends) end();
  expect(identify).toHaveBeenCalledTimes(1);
  expect(verdicts).toMatchObject([{ name: 'root' }, undefined, undefined]);
});

test.each([
  ['spaces in a row', { 'amz-sdk-request': 'a  b' }],
  ['an unusual header', { 'x-trace': '1' }],
  ['a very long value', { 'amz-sdk-request': 'a'.repeat(9_000) }],
])('[A1] a request with %s is left to the general check', async (_, headers) => {
  expect(judge(bytesOf(await signed(headers)))).toBe('general');
});

test('[A2] [A3] [A5] every byte of a signed request counts', async () => {
  const bytes = bytesOf(await signed());
  expect(judge(bytes)).toBe('plain');
  for (let at = BEFORE.length; at < bytes.length; at++) {
    const changed = Buffer.from(bytes);
    changed[at] = bytes.readUint8(at) ^ 1;
    expect(judge(changed), changed.toString()).toMatch(/refused|not plain/);
    changed[at] = bytes.readUint8(at) ^ 0x20;
    judge(changed);
  }
});

test('[A2] a known signer that signs no target cannot have one added', async () => {
  const untargeted = { ...requestOf('Scan'), headers: { host: 'node', 'content-length': '2' } };
  const request = await signerOf(KEY).sign(untargeted, { signingDate: new Date(NOW) });
  expect(judge(bytesOf(request))).toBe('plain');
  expect(judge(bytesOf(request, { 'x-amz-target': 'DynamoDB_20120810.Scan' }))).toBe('refused');
});

test.each([
  ['20260102T002000Z', 'plain'],
  ['20260102T002001Z', 'refused'],
  ['20260101T000500Z', 'refused'],
  ['20260101T235959Z', 'refused'],
  ['20260102T000460Z', 'refused'],
  ['20260102T00050:Z', 'refused'],
  ['20260102T0005/0Z', 'refused'],
  ['20260102t000500Z', 'refused'],
  ['20260102T000500z', 'refused'],
])('[A4] a right signature of the time %s: %s', async (time, expected) => {
  const request = await signed();
  judge(bytesOf(request));
  const { authorization = '', ...headers }: Request['headers'] = {
    ...request.headers,
    'x-amz-date': time,
  };
  const text = canonicalRequest(
    {
      method: 'POST',
      path: '/',
      query: '',
      headerValues: (name) => headers[name],
    },
    new HeaderList(Object.keys(headers).sort()),
    hash('sha256', '{}'),
  );
  const key = new SigningKey(KEY.secretAccessKey, '20260102/eu-west-1/dynamodb/aws4_request');
  const changed = { ...headers, authorization: authorization.slice(0, -64) + key.sign(time, text) };
  expect(judge(bytesOf(request, changed))).toBe(expected);
});

test('[H1] only printable bytes are plain, at each place of a word', () => {
  for (let byte = 0; byte < 256; byte++) {
    for (let at = 1; at <= 8; at++) {
      const host = `${'~'.repeat(at)}${String.fromCharCode(byte)}   !`;
      const bytes = bytesOf(requestOf('Scan', {}, { host, 'content-length': '2' }));
      expect(PARSER.parse(dataViewOf(bytes), BEFORE.length) === OTHER).toBe(
        byte < 0x20 || byte > 0x7e,
      );
    }
  }
});
