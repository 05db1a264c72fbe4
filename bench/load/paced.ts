import { percentile } from '../harness/ratios.ts';

const PER_SECOND = 100;

/** Calls `send` at even intervals until the timer is cleared, and catches up after a delay. */
export function openLoop(perSecond: number, send: (dueAt: number) => void): NodeJS.Timeout {
  let nextAt = performance.now();
  return setInterval(() => {
    for (; nextAt <= performance.now(); nextAt += 1000 / perSecond) send(nextAt);
  }, 500 / perSecond);
}

/** Sends requests in an open loop. A request's wait counts from when it was due. */
export class Paced {
  readonly errors: unknown[] = [];
  readonly #waits: { readonly dueAt: number; readonly ms: number }[] = [];
  readonly #sent: Promise<unknown>[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(send: (i: number, dueAt: number) => Promise<unknown>, perSecond = PER_SECOND) {
    this.#timer = openLoop(perSecond, (dueAt) => {
      const ended = send(this.#sent.length, dueAt).catch((error) => this.errors.push(error));
      this.#sent.push(ended.then(() => this.#waits.push({ dueAt, ms: performance.now() - dueAt })));
    });
  }

  /** Resolves with the number of requests when all have ended. */
  async stop(): Promise<number> {
    clearInterval(this.#timer);
    return (await Promise.all(this.#sent)).length;
  }

  /** A percentile of the waits of the requests that were due in this time. */
  waitMs(part: number, from: number, to = Number.POSITIVE_INFINITY): number {
    return percentile(
      this.#waits.flatMap(({ dueAt, ms }) => (dueAt >= from && dueAt < to ? ms : [])),
      part,
    );
  }
}
