import { InvariantError } from '../../../base/invariant/index.ts';

/**
 * Counts the bytes of requests and responses that are held in memory, over all connections (H2, B2). They are counted as they
 * arrive. A declared length costs nothing, so that no client can take the budget by announcing large bodies.
 */
export class ByteBudget {
  readonly #limit: number;
  #used = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get used(): number {
    return this.#used;
  }

  /** Negative if more was forced than there is room for. */
  get free(): number {
    return this.#limit - this.#used;
  }

  /** Whether more than half of the budget is taken. */
  get isTight(): boolean {
    return this.#used > this.#limit / 2;
  }

  /** Takes the bytes if there is room. Otherwise it returns false and takes nothing. */
  take(bytes: number): boolean {
    if (this.#used + bytes > this.#limit) return false;
    this.#used += bytes;
    return true;
  }

  /**
   * Takes bytes that are in memory already, whether there is room or not. Later requests are
   * refused instead.
   */
  force(bytes: number): void {
    this.#used += bytes;
  }

  give(bytes: number): void {
    this.#used -= bytes;
    if (this.#used < 0)
      throw new InvariantError(`${-this.#used} bytes more were given back than taken`);
  }
}

/** The bytes that one request has taken from the budget, and from that of its connection. */
export class ByteLease {
  readonly #budget: ByteBudget;
  readonly #connection: ByteBudget;
  #bytes = 0;
  #isEnded = false;

  constructor(budget: ByteBudget, connection: ByteBudget) {
    this.#budget = budget;
    this.#connection = connection;
  }

  take(bytes: number): boolean {
    if (this.#isEnded || !this.#budget.take(bytes)) return false;
    this.#connection.force(bytes);
    this.#bytes += bytes;
    return true;
  }

  /**
   * Like `ByteBudget.force`. It takes nothing after the end of the lease, since the client may go
   * while its response is made.
   */
  force(bytes: number): void {
    if (this.#isEnded) return;
    this.#budget.force(bytes);
    this.#connection.force(bytes);
    this.#bytes += bytes;
  }

  /** Releases all bytes. None can be acquired afterwards. */
  end(): void {
    this.#isEnded = true;
    this.#budget.give(this.#bytes);
    this.#connection.give(this.#bytes);
    this.#bytes = 0;
  }
}
