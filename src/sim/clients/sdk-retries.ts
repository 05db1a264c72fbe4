// The standard retry mode of the AWS SDK for JavaScript v3 for DynamoDB: `StandardRetryStrategy` of @smithy/core, which a test compares.

const ATTEMPTS = 4;
const QUOTA = 500;
/** The pause is random, up to `baseMs`, which doubles with each attempt. A retry takes `cost` from the quota. */
const RULES = {
  throttled: { baseMs: 1_000, cost: 5 },
  transient: { baseMs: 25, cost: 14 },
};
/** The connections of one client of the SDK, by default. */
export const SDK_SOCKETS = 50;

const THROTTLING_ERRORS = [
  'ThrottlingException',
  'ProvisionedThroughputExceededException',
  'RequestLimitExceeded',
];

/** `transient`: a server error, a lost connection or a timeout. */
export type Retryable = keyof typeof RULES;

/** How an SDK classifies an error response. Undefined: it is not retried. */
export function retryableAs(status: number, error: string): Retryable | undefined {
  if (THROTTLING_ERRORS.includes(error)) return 'throttled';
  return status >= 500 || error === 'RequestTimeoutException' ? 'transient' : undefined;
}

/** The retries of one client of the SDK. All its calls share a quota, which only successes refill. */
export class SdkRetries {
  readonly #random: () => number;
  #quota = QUOTA;

  /** `random` returns numbers from 0 to below 1. */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** The pause after the failed attempt of this number, which begins at 1, in milliseconds. Undefined: the call fails. */
  pauseAfter(attempt: number, failure: Retryable): number | undefined {
    const { baseMs, cost } = RULES[failure];
    if (attempt >= ATTEMPTS || this.#quota < cost) return undefined;
    this.#quota -= cost;
    return Math.floor(this.#random() * baseMs * 2 ** (attempt - 1));
  }

  /** `lastFailure` is that of the attempt before, if there was one. */
  succeeded(lastFailure: Retryable | undefined): void {
    this.#quota = Math.min(QUOTA, this.#quota + (lastFailure ? RULES[lastFailure].cost : 1));
  }
}
