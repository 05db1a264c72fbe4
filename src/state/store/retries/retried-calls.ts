import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import { RETRIED_KEYS } from '../keys.ts';
import { IdempotencyStore, UNIT_MS } from './idempotency-store.ts';
import type { PlacedToken } from './retry-generation.ts';
import type { RetryToken } from './retry-token.ts';

const HOUR_MS = 3_600_000;
export const RETRIED_WINDOW_MS = 24 * HOUR_MS;
/** A token takes 16 bytes of memory, so that a group has room for more than 400 000 even just after it has evicted a generation. */
const BYTES_MAX = 8 * 1024 * 1024;

const NO_RESPONSE = new Uint8Array(0);
const NONE: readonly boolean[] = [];

/**
 * The tokens of the calls for which a retry has got a response (S8). An earlier attempt of such a call may still wait in a proxy or a socket,
 * long after that response is forgotten. Retries are rare, and only their tokens are kept, so that a day of them fits into memory.
 *
 * Routers mark retries only from level 6 on. Until then the store is empty, and has no record in the state.
 */
export class RetriedCalls extends IdempotencyStore {
  constructor(blockBytes?: number, bytesMax = BYTES_MAX) {
    super(blockBytes, {
      keys: RETRIED_KEYS,
      rules: {
        windowMs: RETRIED_WINDOW_MS,
        // Every write looks into every generation, so that a day has only eight of them.
        units: (3 * HOUR_MS) / UNIT_MS,
        bytesMax,
        windowMinMs: Number.NEGATIVE_INFINITY,
        generationBytesMax: bytesMax / 8,
      },
    });
  }

  has(token: RetryToken, place: StoragePlace, state: Reader): boolean {
    return !this.isEmpty && this.peek(token, place, state) !== undefined;
  }

  /** The result is true at the position of each known token. An entry must look for all its tokens before it adds one. */
  hasEach(tokens: readonly PlacedToken[], state: Reader): readonly boolean[] {
    return this.isEmpty ? NONE : this.findAll(tokens, state).map((found) => found !== undefined);
  }

  add(token: RetryToken, { table, hash }: StoragePlace, writes: Write[]): void {
    this.remember({ token, table, hash, outcome: NO_RESPONSE }, writes, false);
  }
}
