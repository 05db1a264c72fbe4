import { cachedCredentials, clusterCredentials } from '../../platform/aws/index.ts';
import type { Trigger, TriggerOptions } from '../../public-types.ts';
import { within } from '../client/index.ts';
import { partsAt } from './parts.ts';
import { checkTriggerOptions } from './public-options.ts';
import { checkedSettings, type Settings } from './settings.ts';
import { publicMembers, RunningTrigger } from './trigger.ts';

/** A call that has timed out cannot be stopped, and may never end. A reset waits this long for it, which is within the timeouts of test runners. */
const OVERDUE_MS = 3_000;

/** Includes a trigger in the resets of the cluster at this endpoint. Returns the function that ends this, or undefined if there are none. */
type DuringResets = (
  endpoint: string,
  trigger: Pick<ResettableTrigger, 'reset'>,
) => (() => void) | undefined;

/** See `startTrigger` in src/index.ts. */
export async function startResettableTrigger(
  options: TriggerOptions,
  duringResets: DuringResets,
): Promise<Trigger> {
  checkTriggerOptions(options);
  const { credentials: given, notice } = options;
  const credentials =
    typeof given === 'function'
      ? cachedCredentials(given)
      : (given ?? (await clusterCredentials(options, notice)));
  const trigger = new ResettableTrigger({ ...options, credentials }, duringResets);
  await trigger.start();
  return publicMembers(trigger);
}

/** A trigger whose cluster may run in the same process. A reset of that cluster stops it, and starts another one in its place. */
class ResettableTrigger {
  readonly #options: TriggerOptions;
  readonly #settings: Settings;
  readonly #duringResets: DuringResets;
  #current: RunningTrigger;
  #firstStream = '';
  #leave: (() => void) | undefined;
  /** Resolves when the latest reset is over. */
  #resumed = Promise.resolve();
  #isStopped = false;

  constructor(options: TriggerOptions, duringResets: DuringResets) {
    this.#options = options;
    this.#settings = checkedSettings(options);
    this.#duringResets = duringResets;
    this.#current = new RunningTrigger(this.#settings, partsAt(options));
  }

  async start(): Promise<void> {
    this.#firstStream = await this.#current.start();
    this.#leave = this.#duringResets(this.#options.endpoint, this);
    if (this.#leave) this.#settings.running = new Set();
  }

  async caughtUp(): Promise<void> {
    const resumed = this.#resumed;
    await resumed;
    await this.#current.caughtUp().catch((error: unknown) => {
      if (resumed === this.#resumed) throw error;
      return this.caughtUp();
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#current.stop();
    this.#leave?.();
  }

  /** Runs `resetTables` while the handler does not run. The records that it has not got yet are dropped with their table. */
  reset(resetTables: () => Promise<void>): Promise<void> {
    const done = this.#suspend()
      .then(resetTables)
      .finally(() => {
        if (this.#isStopped) return;
        this.#current = new RunningTrigger(this.#settings, partsAt(this.#options));
        this.#current.startAfter(this.#firstStream);
      });
    this.#resumed = done.catch(() => {});
    return done;
  }

  async #suspend(): Promise<void> {
    const { running = new Set(), table, notice } = this.#settings;
    await this.#current.stop();
    await within(OVERDUE_MS, Promise.all(running)).catch(() =>
      notice(
        `a call for ${table} has timed out and is still running: it may write after the reset`,
      ),
    );
    running.clear();
  }
}
