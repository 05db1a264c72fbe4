import { sleep } from '../harness/proc.ts';
import { percentile } from '../harness/ratios.ts';

const PER_SECOND = 100;

/** Calls `send` at even intervals as long as `goesOn` says so, and catches up after a delay. */
export async function openLoop(
  perSecond: number,
  goesOn: () => boolean,
  send: (dueAt: number) => unknown,
): Promise<void> {
  for (let dueAt = performance.now(); ; dueAt += 1000 / perSecond) {
    while (performance.now() < dueAt) await sleep(Math.max(1, dueAt - performance.now()));
    if (!goesOn()) return;
    send(dueAt);
  }
}

/** Sends requests in an open loop. A request's wait counts from when it was due. */
export class Paced {
  readonly errors: unknown[] = [];
  readonly #waits: { readonly dueAt: number; readonly ms: number }[] = [];
  readonly #sent: Promise<unknown>[] = [];
  #isOver = false;

  constructor(send: (i: number, dueAt: number) => Promise<unknown>, perSecond = PER_SECOND) {
    const goesOn = () => !this.#isOver;
    void openLoop(perSecond, goesOn, (dueAt) => {
      const ended = send(this.#sent.length, dueAt).catch((error) => this.errors.push(error));
      this.#sent.push(ended.then(() => this.#waits.push({ dueAt, ms: performance.now() - dueAt })));
    });
  }

  /** Resolves with the number of requests when all have ended. */
  async stop(): Promise<number> {
    this.#isOver = true;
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
