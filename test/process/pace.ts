import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';

/** All connections of a load together send about so many requests a second while no test waits for it. */
const TRICKLE_PER_SECOND = 10;
/** A fault usually follows the end of a wait, and must meet the full load. In milliseconds. */
const AFTERMATH_MS = 300;

/**
 * The pace of a load in the background. It runs at full speed while the test waits for it, and otherwise only trickles. A load that never
 * rests would take the processors from the nodes that start meanwhile, and from other tests.
 */
export class Pace {
  readonly #pauseMs: number;
  #waits = 0;
  #fullUntil = 0;
  #wake = new AbortController();

  constructor(connections: number) {
    this.#pauseMs = (1000 * connections) / TRICKLE_PER_SECOND;
  }

  /** A connection awaits this between two requests. The pauses differ, so that the connections do not send in step. */
  async turn(): Promise<void> {
    if (this.#waits > 0 || performance.now() < this.#fullUntil) return;
    const { signal } = this.#wake;
    setMaxListeners(0, signal);
    await pause(2 * Math.random() * this.#pauseMs, undefined, { signal }).catch(() => {});
  }

  /** The load runs at full speed until `event` has settled. */
  async fullUntil<T>(event: Promise<T>): Promise<T> {
    this.#waits++;
    this.#wake.abort();
    this.#wake = new AbortController();
    try {
      return await event;
    } finally {
      this.#waits--;
      this.#fullUntil = performance.now() + AFTERMATH_MS;
    }
  }
}
