/** Tokens that accrue with monotonic time. The caller gives rate and capacity at each refill, since they may change, and takes tokens itself. */
export class TokenBucket {
  tokens: number;
  filledAt: number;

  constructor(tokens: number, now: number) {
    this.tokens = tokens;
    this.filledAt = now;
  }

  /** Adds what was earned since the last refill, at `rate` tokens a second, and returns all tokens. */
  refill(now: number, rate: number, capacity = Number.POSITIVE_INFINITY): number {
    this.tokens = Math.min(capacity, this.tokens + (rate * (now - this.filledAt)) / 1000);
    this.filledAt = now;
    return this.tokens;
  }
}
