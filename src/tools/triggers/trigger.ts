import { setMaxListeners } from 'node:events';
import { backoffMs } from '../../base/budgets/index.ts';
import { performance } from '../../platform/timers/index.ts';
import type { Trigger, TriggerOptions } from '../../public-types.ts';
import { errorSummary, pause } from '../client/index.ts';
import type { Start } from './checkpoints.ts';
import { firstStart, newestStream } from './first-start.ts';
import { type MakeParts, type Parts, RETRIES } from './parts.ts';
import { checkedSettings, type Settings } from './settings.ts';
import { StreamFollower } from './stream-follower.ts';

/** A standby process polls the lease at this interval. */
const STANDBY_MS = 1_000;
/** The longest pause after an error of the cluster. An error after a longer time without any counts as the first. */
const PAUSE_MS_MAX = 5_000;

/**
 * Starts a trigger. `parts` are the caller's own client and checkpoints, or those of `partsAt` for an endpoint. The values of the options
 * are checked. Options without an effect are accepted, as Lambda does in a template, unless the caller has called `checkTriggerOptions`.
 */
export async function startTriggerWith(
  options: Omit<TriggerOptions, 'endpoint'>,
  parts: Parts | MakeParts,
): Promise<Trigger> {
  const makeParts = typeof parts === 'function' ? parts : () => parts;
  const trigger = new RunningTrigger(checkedSettings(options), makeParts);
  await trigger.start();
  return publicMembers(trigger);
}

/** Hides all that is not part of the library's `Trigger`. */
export function publicMembers(trigger: Pick<Trigger, 'caughtUp' | 'stop'>): Trigger {
  return {
    caughtUp: () => trigger.caughtUp(),
    stop: () => trigger.stop(),
    [Symbol.asyncDispose]: () => trigger.stop(),
  };
}

interface Waiter {
  /** The monotonic time of the call. */
  readonly at: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Follows the stream whenever this process holds the checkpoints. After any error it begins again from them. */
export class RunningTrigger {
  readonly #settings: Settings;
  readonly #stopping = new AbortController();
  readonly #parts: Parts;
  readonly #waiters = new Set<Waiter>();
  #follower: StreamFollower | undefined;
  #afterReset: Start | undefined;
  #isStandby = false;
  #running = Promise.resolve();

  constructor(settings: Settings, makeParts: MakeParts) {
    setMaxListeners(0, this.#stopping.signal);
    this.#settings = settings;
    this.#parts = makeParts(settings, this.#stopping.signal);
  }

  /** Resolves with the ARN of the table's stream. */
  async start(): Promise<string> {
    try {
      // A wrong name must not leave a table of checkpoints behind.
      const streamArn = await newestStream(this.#parts.client, this.#settings.table);
      this.#running = this.#run(await this.#acquire());
      return streamArn;
    } catch (error) {
      await this.#close();
      throw error;
    }
  }

  /** Takes the place of `start` after a reset has deleted this stream. The trigger reads the next one from its beginning, once there is one. */
  startAfter(streamArn: string): void {
    this.#afterReset = { streamArn };
    this.#running = this.#run(undefined);
  }

  caughtUp(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stopping.signal.throwIfAborted();
      this.#waiters.add({ at: performance.now(), resolve, reject });
      this.#follower?.wake();
    });
  }

  stop(): Promise<void> {
    this.#stopping.abort(new Error('the trigger was stopped'));
    return this.#running;
  }

  async #run(first: StreamFollower | undefined): Promise<void> {
    const { signal } = this.#stopping;
    let failures = 0;
    for (let follower = first; follower || !signal.aborted; follower = undefined) {
      const began = performance.now();
      try {
        follower ??= await this.#acquire();
        await (follower ? follower.run(signal) : pause(STANDBY_MS, signal));
      } catch (error) {
        if (!signal.aborted) this.#parts.onError?.(error);
        if (signal.aborted) break;
        failures = performance.now() - began > 4 * PAUSE_MS_MAX ? 1 : failures + 1;
        this.#parts.checkpoints.health?.noteFailure(errorSummary(error));
        this.#settings.notice(`${errorSummary(error)}; trying again`);
        await pause(backoffMs(failures - 1, RETRIES.pauseMsFirst, PAUSE_MS_MAX), signal);
      }
    }
    await this.#close();
  }

  /** Undefined: another process delivers. */
  async #acquire(): Promise<StreamFollower | undefined> {
    const settings = this.#settings;
    const { client, checkpoints, onLoss, onStreamEnd } = this.#parts;
    const progress = await checkpoints.acquire();
    if (this.#isStandby !== !progress) {
      const state = progress
        ? 'takes over'
        : 'stands by, since another process holds its checkpoints';
      settings.notice(`the trigger ${settings.name} ${state}`);
    }
    this.#isStandby = !progress;
    if (!progress) return undefined;
    const start =
      progress.start ??
      this.#afterReset ??
      (await firstStart(client, settings, checkpoints, progress, onLoss));
    const onCaughtUp = (at: number) => {
      for (const waiter of this.#waiters) {
        if (waiter.at <= at && this.#waiters.delete(waiter)) waiter.resolve();
      }
    };
    const awaitedAt = () => [...this.#waiters].at(-1)?.at ?? Number.NEGATIVE_INFINITY;
    // An earlier call proves nothing, since the caller may have removed the cause meanwhile.
    const rejectWaiters = (error: unknown, calledAt: number) => {
      for (const waiter of this.#waiters) {
        if (waiter.at <= calledAt && this.#waiters.delete(waiter)) waiter.reject(error);
      }
    };
    const onStuck = this.#parts.reportsStuck ? rejectWaiters : undefined;
    const afterReset = this.#afterReset;
    const host = {
      client,
      settings,
      checkpoints,
      onCaughtUp,
      awaitedAt,
      onLoss,
      onStreamEnd,
      onStuck,
      afterReset,
    };
    this.#follower = new StreamFollower(host, start, progress.shards);
    return this.#follower;
  }

  async #close(): Promise<void> {
    void this.stop();
    // A lease that cannot be released runs out.
    await this.#parts.checkpoints.release().catch(() => {});
    this.#parts.close?.();
    for (const { reject } of this.#waiters) reject(this.#stopping.signal.reason);
    this.#waiters.clear();
  }
}
