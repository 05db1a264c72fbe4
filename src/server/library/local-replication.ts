import type { RegionFailure, Regions } from '../../base/ports/index.ts';
import { nodeClock } from '../../platform/system/index.ts';
import { pause } from '../../tools/client/index.ts';

/** A message waits for this many milliseconds for the end of a pause, and then fails as if the region were unreachable. */
const PAUSED_MS = 1_000;
const PAUSED: RegionFailure = { kind: 'unreachable', reason: 'replication is paused' };

/** Delays and pauses the messages between the regions of a local cluster. */
export class LocalReplication {
  readonly #regions: readonly string[];
  readonly #firstDelayMs: number;
  readonly #paused = new Set<string>();
  /** Ends the waits of all messages. */
  #changed = new AbortController();
  #delayMs = 0;
  #isClosed = false;

  constructor(regions: readonly string[], delayMs = 0) {
    this.#regions = regions;
    this.#firstDelayMs = delayMs;
    this.setDelay(delayMs);
  }

  get paused(): readonly string[] {
    return [...this.#paused];
  }

  get delayMs(): number {
    return this.#delayMs;
  }

  pause(region?: string): void {
    for (const name of this.#named(region)) this.#paused.add(name);
  }

  resume(region?: string): void {
    for (const name of this.#named(region)) this.#paused.delete(name);
    this.#wake();
  }

  setDelay(ms: number): void {
    if (typeof ms !== 'number' || !(ms >= 0 && ms <= 3_600_000))
      throw new RangeError(`the delay of replication must be 0 to 3600000 milliseconds, not ${ms}`);
    this.#delayMs = ms;
    this.#wake();
  }

  reset(delayMs = this.#firstDelayMs): void {
    this.resume();
    this.setDelay(delayMs);
  }

  /** No message waits or keeps the process alive from now on. */
  close(): void {
    this.#isClosed = true;
    this.#wake();
  }

  wrap(regions: Regions): Regions {
    const { own, peers } = regions;
    const send: Regions['send'] = async (region, message) => {
      const began = nodeClock.monotonic();
      for (;;) {
        const isPaused = this.#isClosed || this.#paused.has(own) || this.#paused.has(region);
        const leftMs = began + (isPaused ? PAUSED_MS : this.#delayMs) - nodeClock.monotonic();
        if (leftMs <= 0 || this.#isClosed) return isPaused ? PAUSED : regions.send(region, message);
        await pause(leftMs, this.#changed.signal);
      }
    };
    return { own, peers, send, local: this };
  }

  #wake(): void {
    this.#changed.abort();
    this.#changed = new AbortController();
  }

  #named(region: string | undefined): readonly string[] {
    if (region === undefined) return this.#regions;
    if (!this.#regions.includes(region))
      throw new RangeError(
        `there is no region ${region}: the cluster has ${this.#regions.join(', ')}`,
      );
    return [region];
  }
}
