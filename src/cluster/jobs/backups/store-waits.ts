import type { StoreWait } from '../../../base/monitor/index.ts';
import { type Clock, MissingKeyError, StoreError } from '../../../base/ports/index.ts';
import { WorkerLostError } from '../../../base/workers/index.ts';
import type { LocalNode } from '../local-node.ts';

/** A call to a store or a bucket that takes this long is reported, and no longer counts as a sign of life. */
export const STALLED_MS = 5_000;

/** A piece of work that needs the store or a bucket. */
export interface Waiter extends Omit<StoreWait, 'reason'> {
  /** Distinguishes it from the other work of its job. */
  readonly key: string;
  /** False once the work has ended, or has passed to another node. */
  isWanted(): boolean;
}

/** Tells `flotilla status` what the work of one job waits for on this node (P21). */
export class StoreWaits {
  readonly #clock: Clock;
  readonly #waits = new Map<string, { readonly waiter: Waiter; readonly reason: string }>();

  constructor({ monitor }: LocalNode, clock: Clock) {
    this.#clock = clock;
    monitor.backups.waitSources.push(() => this.#reports());
  }

  /** Reports the calls while they take long, and after they have failed, until the next ones succeed. */
  async during<T>(waiter: Waiter, calls: Promise<T>): Promise<T> {
    const timer = this.#clock.after(STALLED_MS, () => {
      if (!this.#waits.has(waiter.key))
        this.note(
          waiter,
          `the backup store or the bucket has not answered for over ${STALLED_MS / 1000} s`,
        );
    });
    try {
      const result = await calls;
      this.end(waiter);
      return result;
    } catch (error) {
      this.failed(waiter, error);
      throw error;
    } finally {
      timer.cancel();
    }
  }

  /** Reports a call to a worker if it fails. Its duration says nothing about the store. */
  ofWorker<T>(waiter: Waiter, call: Promise<T>): Promise<T> {
    call.catch((error: unknown) => {
      if (error instanceof WorkerLostError) this.failed(waiter, error);
    });
    return call;
  }

  failed(waiter: Waiter, error: unknown): void {
    const hasDied = error instanceof WorkerLostError && !error.hasStarved;
    if (hasDied || error instanceof StoreError || error instanceof MissingKeyError)
      this.note(waiter, error.message);
  }

  note(waiter: Waiter, reason: string): void {
    if (!this.#waits.has(waiter.key)) this.#dropUnwanted();
    this.#waits.set(waiter.key, { waiter, reason });
  }

  end({ key }: Waiter): void {
    this.#waits.delete(key);
  }

  /** The shards of a table have one report. */
  #reports(): StoreWait[] {
    this.#dropUnwanted();
    const reports = new Map<string, StoreWait>();
    for (const {
      waiter: { kind, table },
      reason,
    } of this.#waits.values())
      reports.set(`${kind} ${table}`, { kind, table, reason });
    return [...reports.values()];
  }

  #dropUnwanted(): void {
    for (const [key, { waiter }] of this.#waits) if (!waiter.isWanted()) this.#waits.delete(key);
  }
}
