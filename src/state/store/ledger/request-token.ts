import {
  type ByteReader,
  type ByteWriter,
  MalformedError,
  mix128,
  state128,
  writeU32,
} from '../../../base/bytes/index.ts';
import { READ_UNIT_BYTES } from '../../item/index.ts';
import { TOKEN_KEYS } from '../keys.ts';
import type { RetryKind } from '../retries/idempotency-store.ts';
import { type ClientAttempt, RETRY_TOKEN_BYTES, type RetryToken } from '../retries/retry-token.ts';

/** A ClientRequestToken: the transaction takes effect once, however many requests have it (T7). */
export interface RequestToken {
  /** A hash of the token and the name of the operation. */
  readonly id: RetryToken;
  /** A hash of what the parameters mean, {@link FINGERPRINT_BYTES} long. */
  readonly fingerprint: Uint8Array;
  /** The token of the client's call if the request is a retry. A commit adds it to the retried calls (S8). */
  readonly retry?: RetryToken | undefined;
}

/** The client's call that a request belongs to. */
export interface TransactionCall extends ClientAttempt {
  /**
   * The client sent no invocation id, so that the request may also be a new call. It does not prolong a cancellation, or an application that
   * keeps trying would never get through.
   */
  readonly isUnnamed?: true;
}

export const FINGERPRINT_BYTES = 8;

/** A token is remembered for at least this long after its last request, in milliseconds. */
export const TOKEN_WINDOW_MS = 600_000;

/** The tokens of committed transactions are remembered like the responses to single writes, with {@link tokenOutcome}. */
export const REQUEST_TOKENS: RetryKind = {
  keys: TOKEN_KEYS,
  rules: {
    windowMs: TOKEN_WINDOW_MS,
    units: 6,
    bytesMax: Number.POSITIVE_INFINITY,
    windowMinMs: TOKEN_WINDOW_MS,
  },
};

/**
 * What is remembered with the token of an item: the fingerprint, and from level 8 on the item's size in read units, by which a repeated
 * request is priced.
 */
export function tokenOutcome({ fingerprint }: RequestToken, itemBytes?: number): Uint8Array {
  if (itemBytes === undefined) return fingerprint;
  const outcome = new Uint8Array(fingerprint.length + 1);
  outcome.set(fingerprint);
  outcome[fingerprint.length] = Math.ceil(itemBytes / READ_UNIT_BYTES);
  return outcome;
}

/** Takes apart what {@link tokenOutcome} has made. The size is rounded up. */
export function partsOfTokenOutcome(outcome: Uint8Array) {
  const units = outcome[FINGERPRINT_BYTES];
  return {
    fingerprint: outcome.subarray(0, FINGERPRINT_BYTES),
    itemBytes: units === undefined ? undefined : units * READ_UNIT_BYTES,
  };
}

/** The token under which something is remembered with one item, so that it follows this item wherever its shard goes. */
export function itemToken(token: RetryToken, key: Uint8Array): RetryToken {
  const state = state128();
  mix128(state, token);
  mix128(state, key);
  const mixed = new Uint8Array(RETRY_TOKEN_BYTES);
  for (let i = 0; i < state.length; i++) writeU32(mixed, 4 * i, state[i] as number);
  return mixed;
}

/** The byte before a token. */
const ABSENT = 0;
const PLAIN = 1;
const WITH_RETRY = 2;

export function writeRequestToken(writer: ByteWriter, token: RequestToken | undefined): void {
  if (!token) writer.u8(ABSENT);
  else
    writer
      .u8(token.retry ? WITH_RETRY : PLAIN)
      .raw(token.id)
      .raw(token.fingerprint);
  if (token?.retry) writer.raw(token.retry);
}

/** The bytes are copies. */
export function readRequestToken(reader: ByteReader): RequestToken | undefined {
  const kind = reader.u8();
  if (kind === ABSENT) return undefined;
  if (kind > WITH_RETRY) throw new MalformedError(`a request token of kind ${kind}`);
  const id = new Uint8Array(reader.raw(RETRY_TOKEN_BYTES));
  const fingerprint = new Uint8Array(reader.raw(FINGERPRINT_BYTES));
  if (kind === PLAIN) return { id, fingerprint };
  return { id, fingerprint, retry: new Uint8Array(reader.raw(RETRY_TOKEN_BYTES)) };
}
