import type { ByteBudget } from './byte-budget.ts';
import { Collector } from './collector.ts';

/**
 * The beginning of a request whose rest has not arrived. Only the bytes that have arrived are
 * counted, and not the declared length (B2).
 */
export class PartialRequest {
  /** The time of its first byte in milliseconds, on the clock of the sweep. */
  readonly since: number;
  /** The length of the whole request in bytes; 0 until its head is complete. */
  wanted = 0;
  /** The bytes of a refused request that are still to come. They are dropped instead of appended. */
  toSkip = 0;
  readonly #budget: ByteBudget;
  readonly #collector = new Collector();
  #pieces = 0;
  #charge = 0;

  constructor(budget: ByteBudget, since: number) {
    this.#budget = budget;
    this.since = since;
  }

  get pieces(): number {
    return this.#pieces;
  }

  get length(): number {
    return this.#collector.length;
  }

  bytes(): Buffer {
    return this.#collector.bytes();
  }

  append(piece: Uint8Array): void {
    this.#collector.append(piece);
    this.#pieces++;
  }

  /** Takes the appended bytes from the budget. Returns false if there is no room. */
  charge(): boolean {
    const more = this.#collector.length - this.#charge;
    if (!this.#budget.take(more)) return false;
    this.#charge += more;
    return true;
  }

  /** Releases all bytes. It is idempotent. */
  end(): void {
    this.#budget.give(this.#charge);
    this.#charge = 0;
  }
}
