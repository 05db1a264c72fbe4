import type { Credentials } from '../../../src/platform/sigv4/index.ts';
import { sdkHead } from '../../load/sdk-request.ts';
import type { Work } from './load.ts';
import { RequestSigner } from './request-signer.ts';

const DIGITS = 12;
/** The placeholder of a key. Nothing else in a request looks like it. */
const PLACE = '#'.repeat(DIGITS);
const ZERO = 0x30;

export const BATCH_ITEMS = 25;

/** The bytes of a request, with placeholders for the keys. */
interface Template {
  readonly bytes: Buffer;
  /** The positions of the key of each item. A put has two, because the value of an item begins with its key. */
  readonly places: readonly (readonly number[])[];
  /** The position of the number in the invocation id. */
  readonly idAt: number;
}

/** An invocation id ends in a number that each request counts up. */
const ID_HEADER = 'amz-sdk-invocation-id: ';
const ID_PREFIX_LENGTH = 24;
/** The port in the header Host, which no node looks at. */
const ANY_PORT = 8000;

function templateOf(
  keyId: string,
  operation: string,
  body: string,
  placesOfItem: number,
): Template {
  const head = sdkHead(operation, ANY_PORT, { length: body.length });
  const bytes = Buffer.from(head.replace(/(?<=Credential=)\w+/, keyId) + body, 'latin1');
  const all: number[] = [];
  for (let at = bytes.indexOf(PLACE); at >= 0; at = bytes.indexOf(PLACE, at + DIGITS)) all.push(at);
  const places: number[][] = [];
  for (let i = 0; i < all.length; i += placesOfItem) places.push(all.slice(i, i + placesOfItem));
  const idAt = bytes.indexOf(ID_HEADER) + ID_HEADER.length + ID_PREFIX_LENGTH;
  return { bytes, places, idAt };
}

/** Writes requests into buffers of the caller. Keys are numbers, and the value of an item begins with its key. */
export class RequestMaker {
  /** The size of the longest request, in bytes. */
  readonly sizeMax: number;
  /** Without it, signatures only have the right form. */
  readonly signer: RequestSigner | undefined;
  readonly #put: Template;
  readonly #get: Template;
  readonly #batch: Template;
  readonly #batchGet: Template;
  readonly #expected = Buffer.from(`"S":"${PLACE}x`, 'latin1');

  readonly #valueBytes: number;
  #written = 0;

  constructor(table: string, valueBytes: number, work: Work, credentials?: Credentials) {
    if (valueBytes <= DIGITS)
      throw new Error(`values of ${valueBytes} bytes cannot hold their key`);
    this.signer = credentials && new RequestSigner(credentials);
    const template = templateOf.bind(undefined, credentials?.accessKeyId ?? 'bench');
    this.#valueBytes = valueBytes;
    const value = PLACE + 'x'.repeat(valueBytes - DIGITS);
    const item = `{"pk":{"S":"key-${PLACE}"},"v":{"S":"${value}"}}`;
    const one = `{"PutRequest":{"Item":${item}}}`;
    const many = Array.from({ length: BATCH_ITEMS }, () => one).join(',');
    this.#put = template('PutItem', `{"TableName":"${table}","Item":${item}}`, 2);
    this.#get = template(
      'GetItem',
      `{"TableName":"${table}","Key":{"pk":{"S":"key-${PLACE}"}},"ConsistentRead":true}`,
      1,
    );
    this.#batch = template('BatchWriteItem', `{"RequestItems":{"${table}":[${many}]}}`, 2);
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
    return this.#write(this.#get, into, at, key);
  }

  /** Writes the items from `key` to `key + BATCH_ITEMS - 1`. */
  batch(into: Buffer, at: number, key: number): number {
    return this.#writeItems(this.#batch, into, at, key);
  }

  batchGet(into: Buffer, at: number, key: number): number {
    return this.#write(this.#batchGet, into, at, key);
  }

  #write(request: Template, into: Buffer, at: number, key: number): number {
    const end = write(request, into, at, key);
    writeDigits(into, at + request.idAt, ++this.#written);
    return end;
  }

  #writeItems(items: Template, into: Buffer, at: number, key: number): number {
    const end = this.#write(items, into, at, key);
    // The key and one letter stay, by which a value is checked. The rest changes with each write, if there is room for that.
    const kept = DIGITS + 1;
    for (const [, value = 0] of items.places) {
      if (this.#valueBytes >= kept + DIGITS) writeDigits(into, at + value + kept, this.#written);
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
