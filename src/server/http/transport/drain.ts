/** This many connections are closed at once, since the other nodes hardly notice them. */
const BURST = 8;

/**
 * Decides which responses of a stopping node close their connection. If all did at once, the other nodes would have to accept hundreds of
 * connections in one moment, and one that has just restarted would get their load before it has compiled its code.
 */
export class Drain {
  readonly #since: number;
  readonly #ms: number;
  readonly #connections: number;
  #closed = 0;

  /** The `connections` that are open at the time `since` are closed evenly within `ms`. After that, every response closes its connection. */
  constructor(connections: number, since: number, ms: number) {
    this.#connections = connections;
    this.#since = since;
    this.#ms = ms;
  }

  /** Whether the response that is sent now is the last on its connection. It is counted if so. */
  closes(now: number): boolean {
    const elapsedMs = now - this.#since;
    const isAhead = (this.#closed - BURST) * this.#ms >= this.#connections * elapsedMs;
    if (isAhead && elapsedMs < this.#ms) return false;
    this.#closed++;
    return true;
  }
}
