import { randomBytes, randomUUID } from 'node:crypto';
import type { Work } from './load.ts';

/** The headers that an SDK sends, without a real signature. */
const HEADERS =
  'Host: 127.0.0.1\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Date: 20260101T000000Z\r\n' +
  'Authorization: AWS4-HMAC-SHA256 Credential=bench/20260101/local/dynamodb/aws4_request, ' +
  `SignedHeaders=host;x-amz-date;x-amz-target, Signature=${'0'.repeat(64)}\r\n`;

const DIGITS = 12;
/** The placeholder of a key. Nothing else in a request looks like it. */
const PLACE = '#'.repeat(DIGITS);
const ZERO = 0x30;

/** Random values are taken from so many bytes, which is more than the window of any compression. */
const NOISE_BYTES = 32 * 1024 * 1024;

export const BATCH_ITEMS = 25;

/** The bytes of a request, with placeholders for the keys. */
interface Template {
  readonly bytes: Buffer;
  /** The positions of the key of each item. A put has two, because the value of an item begins with its key. */
  readonly places: readonly (readonly number[])[];
  /** The position of the number in the invocation id, if the request has one. */
  readonly idAt: number | undefined;
}

/** An invocation id ends in a number that each request counts up. */
const ID_HEADER = 'amz-sdk-invocation-id: ';
const ID_PREFIX_LENGTH = 24;

function template(operation: string, body: string, placesOfItem: number, hasId = false): Template {
  const id = hasId ? `${ID_HEADER}${randomUUID()}\r\namz-sdk-request: attempt=1; max=3\r\n` : '';
  const bytes = Buffer.from(
    `POST / HTTP/1.1\r\n${HEADERS}${id}X-Amz-Target: DynamoDB_20120810.${operation}\r\n` +
      `Content-Length: ${body.length}\r\n\r\n${body}`,
    'latin1',
  );
  const all: number[] = [];
  for (let at = bytes.indexOf(PLACE); at >= 0; at = bytes.indexOf(PLACE, at + DIGITS)) all.push(at);
  const places: number[][] = [];
  for (let i = 0; i < all.length; i += placesOfItem) places.push(all.slice(i, i + placesOfItem));
  const idAt = hasId ? bytes.indexOf(ID_HEADER) + ID_HEADER.length + ID_PREFIX_LENGTH : undefined;
  return { bytes, places, idAt };
}

/** Writes requests into buffers of the caller. Keys are numbers, and the value of an item begins with its key. */
export class RequestMaker {
  /** The size of the longest request, in bytes. */
  readonly sizeMax: number;
  readonly #put: Template;
  readonly #get: Template;
  readonly #batch: Template;
  readonly #batchGet: Template;
  readonly #expected = Buffer.from(`"S":"${PLACE}x`, 'latin1');

  readonly #valueBytes: number;
  readonly #noise: Buffer | undefined;
  #written = 0;

  constructor(table: string, valueBytes: number, work: Work, isRealistic = false) {
    if (valueBytes <= DIGITS)
      throw new Error(`values of ${valueBytes} bytes cannot hold their key`);
    this.#valueBytes = valueBytes;
    if (isRealistic && work !== 'get' && work !== 'batchGet') {
      this.#noise = Buffer.from(randomBytes(NOISE_BYTES + valueBytes).toString('base64'), 'latin1');
    }
    const value = PLACE + 'x'.repeat(valueBytes - DIGITS);
    const item = `{"pk":{"S":"key-${PLACE}"},"v":{"S":"${value}"}}`;
    const one = `{"PutRequest":{"Item":${item}}}`;
    const many = Array.from({ length: BATCH_ITEMS }, () => one).join(',');
    this.#put = template('PutItem', `{"TableName":"${table}","Item":${item}}`, 2, isRealistic);
    this.#get = template(
      'GetItem',
      `{"TableName":"${table}","Key":{"pk":{"S":"key-${PLACE}"}},"ConsistentRead":true}`,
      1,
    );
    this.#batch = template(
      'BatchWriteItem',
      `{"RequestItems":{"${table}":[${many}]}}`,
      2,
      isRealistic,
    );
    const keys = Array.from({ length: BATCH_ITEMS }, () => `{"pk":{"S":"key-${PLACE}"}}`).join(',');
    this.#batchGet = template(
      'BatchGetItem',
      `{"RequestItems":{"${table}":{"Keys":[${keys}],"ConsistentRead":true}}}`,
      1,
    );
    const used = {
      put: this.#put,
      mix: this.#put,
      get: this.#get,
      batch: this.#batch,
      batchGet: this.#batchGet,
    }[work];
    this.sizeMax = Math.max(used.bytes.length, this.#get.bytes.length);
  }

  /** Writes a request, and returns the position of its end. */
  put(into: Buffer, at: number, key: number): number {
    return this.#writeItems(this.#put, into, at, key);
  }

  get(into: Buffer, at: number, key: number): number {
    return write(this.#get, into, at, key);
  }

  /** Writes the items from `key` to `key + BATCH_ITEMS - 1`. */
  batch(into: Buffer, at: number, key: number): number {
    return this.#writeItems(this.#batch, into, at, key);
  }

  batchGet(into: Buffer, at: number, key: number): number {
    return write(this.#batchGet, into, at, key);
  }

  #writeItems(items: Template, into: Buffer, at: number, key: number): number {
    const end = write(items, into, at, key);
    if (items.idAt !== undefined) writeDigits(into, at + items.idAt, this.#written++);
    if (!this.#noise) return end;
    // The key and one letter stay, by which a value is checked.
    const kept = DIGITS + 1;
    for (const [, value = 0] of items.places) {
      const from = Math.floor(Math.random() * NOISE_BYTES);
      this.#noise.copy(into, at + value + kept, from, from + this.#valueBytes - kept);
    }
    return end;
  }

  /** Whether the body of a response to {@link get} has the right value for the key. */
  isValueOf(body: Buffer, key: number): boolean {
    writeDigits(this.#expected, '"S":"'.length, key);
    return body.includes(this.#expected);
  }
}

function write({ bytes, places }: Template, into: Buffer, at: number, key: number): number {
  into.set(bytes, at);
  for (let item = 0; item < places.length; item++) {
    for (const place of places[item] as readonly number[])
      writeDigits(into, at + place, key + item);
  }
  return at + bytes.length;
}

function writeDigits(into: Buffer, at: number, key: number): void {
  let rest = key;
  for (let i = DIGITS - 1; i >= 0; i--) {
    const higher = Math.floor(rest / 10);
    into[at + i] = ZERO + rest - 10 * higher;
    rest = higher;
  }
}
