import type { Timers } from '../client/index.ts';
import type { SdkConfig } from './sdk.ts';

/** A node refuses a signature at 15 minutes. The SDK corrects its own offset from this difference on. */
const SKEW_MS = 4 * 60_000;

/**
 * The time with which requests are signed for each node (FO3). The SDK has one offset for all endpoints and takes it from every response, so
 * that one node with a wrong clock would make the others refuse its signatures, too.
 */
export class NodeClocks {
  readonly #timers: Timers;
  readonly #initialMs: number;
  /** Keyed by the URLs of the pool's members, so that an entry ends with its member. */
  readonly #offsets = new WeakMap<URL, number>();
  #isDisabled = false;

  constructor(config: SdkConfig, timers: Timers) {
    this.#timers = timers;
    this.#initialMs = config.systemClockOffset ?? 0;
    config.disableClockSkewCorrection?.().then(
      (isDisabled) => {
        this.#isDisabled = isDisabled;
      },
      // The SDK reports this error with each call.
      () => {},
    );
  }

  dateFor(endpoint: URL): Date {
    return new Date(this.#timers.wall() + (this.#offsets.get(endpoint) ?? this.#initialMs));
  }

  /** Returns whether the request was refused while its date was far from the node's, so that it is worth signing again. */
  correct(endpoint: URL, signedAt: Date, status: number, dateHeader = ''): boolean {
    if (this.#isDisabled || status < 400 || status >= 500) return false;
    const shown = Date.parse(dateHeader);
    const now = this.#timers.wall();
    const isEarly = shown < signedAt.getTime() - SKEW_MS;
    // A response that has waited for a suspended process shows an old time, which the next refusal corrects.
    if (!isEarly && !(shown > signedAt.getTime() + SKEW_MS)) return false;
    this.#offsets.set(endpoint, shown - now);
    return true;
  }
}
