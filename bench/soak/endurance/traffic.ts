import { sleep } from '../../harness/proc.ts';
import { openLoop } from '../../load/paced.ts';
import { until } from '../../systems/system.ts';
import { Histogram } from '../load/histogram.ts';
import type { Output } from './output.ts';
import type { Shop } from './shop/shop.ts';

const WARM_UP_CALLS = 100;
const SLOW_MS = 1_000;

/** The calls of one period. */
export class Tally {
  readonly latency = new Histogram();
  failed = 0;
  /** The calls that did not succeed within a second, the failed ones included. */
  late = 0;

  add(ms: number, hasFailed: boolean): void {
    this.latency.add(1000 * ms);
    if (hasFailed) this.failed += 1;
    if (hasFailed || ms > SLOW_MS) this.late += 1;
  }
}

/** Stops an open loop, and waits for its calls. The loop then continues at the rate that `meanwhile` returns. */
export type Pause = (meanwhile: () => Promise<number>) => Promise<void>;

/** Sends the calls of the shop and counts their outcomes, in constant memory. */
export class Traffic {
  /** The calls that all loops have sent, and those of the open loops. */
  calls = 0;
  pacedCalls = 0;
  readonly #shop: Shop;
  readonly #output: Output;
  #recent = new Tally();

  constructor(shop: Shop, output: Output) {
    this.#shop = shop;
    this.#output = output;
  }

  /** Returns the paced calls that have ended since it was last called. */
  takeRecent(): Tally {
    const recent = this.#recent;
    this.#recent = new Tally();
    return recent;
  }

  /** Sends calls one by one, so that the SDK has loaded its code and opened connections before any is measured. */
  async warmUp(): Promise<void> {
    for (let i = 0; i < WARM_UP_CALLS; i++) await this.#shop.call().response;
  }

  /** Keeps up a closed loop during `work`. Its calls are counted only in the tally that `work` gets. */
  async saturating<T>(clients: number, work: (tally: Tally) => Promise<T>): Promise<T> {
    const tally = new Tally();
    let isOver = false;
    const client = async () => {
      while (!isOver) {
        const began = performance.now();
        const hasFailed = await this.#call().response.then(
          () => false,
          () => true,
        );
        tally.add(performance.now() - began, hasFailed);
        if (hasFailed) await sleep(100);
      }
    };
    const loops = Array.from({ length: clients }, client);
    return work(tally).finally(() => {
      isOver = true;
      return Promise.all(loops);
    });
  }

  /** Keeps up an open loop during `work`. A call's latency counts from when it was due, and includes the SDK's retries. */
  async during(perSecond: number, work: (pause: Pause) => Promise<unknown>): Promise<Tally> {
    const tally = new Tally();
    let sent = 0;
    const send = (dueAt: number) => {
      const { name, response } = this.#call();
      const end = (error?: string) => {
        const ms = performance.now() - dueAt;
        for (const one of [tally, this.#recent]) one.add(ms, error !== undefined);
        if (error !== undefined || ms > SLOW_MS)
          this.#output.log('calls.log', `${name}: ${ms.toFixed(0)} ms, ${error ?? 'succeeded'}`);
      };
      sent += 1;
      this.pacedCalls += 1;
      response.then(
        () => end(),
        (error: Error & { commandName?: string }) =>
          end(`${error.commandName ?? 'a check'} failed with ${error}`),
      );
    };
    let stops = 0;
    const start = (rate: number) => {
      const before = stops;
      void openLoop(rate, () => stops === before, send);
    };
    const stop = () => {
      stops += 1;
      return until('all calls have ended', async () => tally.latency.total === sent, {
        pauseMs: 200,
      });
    };
    start(perSecond);
    await work(async (meanwhile) => {
      await stop();
      start(await meanwhile());
    }).finally(stop);
    return tally;
  }

  #call(): ReturnType<Shop['call']> {
    this.calls += 1;
    return this.#shop.call();
  }
}
