import { type Admission, LARGE_BYTES } from '../../../api/admission/index.ts';
import type { Authenticator } from '../../auth/index.ts';
import type { HttpRequest } from '../request.ts';
import type { Exchange } from './exchange.ts';

/** More would gain nothing, and each of them keeps a chunk of its socket in memory. */
const ARRIVALS_MAX = 64;

/**
 * The requests that the fast path has read in this turn of the event loop, and has not begun yet. All are read, then all signatures are
 * checked, and then all begin. The code of one such step fits the processor's caches, while that of a whole request does not.
 */
export class ArrivalBatch {
  readonly #admission: Admission<HttpRequest>;
  readonly #authenticator: Authenticator | undefined;
  #exchanges: Exchange[] = [];

  /** There is no authenticator if the API needs no signatures. */
  constructor(admission: Admission<HttpRequest>, authenticator: Authenticator | undefined) {
    this.#admission = admission;
    this.#authenticator = authenticator;
  }

  add(exchange: Exchange): void {
    // A large request may fill its queue, and then the next bodies need not be collected.
    const isLarge = exchange.body.length >= LARGE_BYTES;
    if (this.#exchanges.push(exchange) === ARRIVALS_MAX || isLarge) this.begin();
  }

  /** Must be called at the end of the turn. */
  begin(): void {
    const exchanges = this.#exchanges;
    this.#exchanges = [];
    // A request that waits is checked when it begins, since it may be refused (H6), or its key may be revoked meanwhile (A7).
    if (this.#authenticator && !this.#admission.hasWaiting())
      identifyAll(exchanges, this.#authenticator);
    for (const exchange of exchanges) exchange.begin(this.#admission.handle);
  }
}

function identifyAll(exchanges: readonly Exchange[], authenticator: Authenticator): void {
  try {
    authenticator.identifyAll(exchanges);
  } catch {
    // A request without a verdict is checked when it begins. The dispatcher then responds and logs the failure.
  }
}
