import { JUMP_HOLD_MS } from '../../cluster/node/index.ts';
import { increment } from '../counts.ts';
import type { Machine } from '../machine.ts';
import type { VirtualTime } from '../virtual-time.ts';
import type { World } from '../world.ts';
import { PENDING_WORK, type PendingWork } from './pending-work.ts';

type Feature = keyof typeof PENDING_WORK;

/** The age that work may reach after the faults have ended, in milliseconds. A job whose store has failed backs off for up to a minute. */
const AGE_MS_MAX: Readonly<Record<Feature, number>> = {
  indexes: 30_000,
  expiry: 30_000,
  streams: 30_000,
  archives: 90_000,
  regions: 60_000,
};
const FEATURES = Object.keys(AGE_MS_MAX) as readonly Feature[];
/**
 * The earliest start of each round after the end of the faults, in milliseconds. The first has what the faults have left. The second has what
 * came or moved during the recovery, in which nodes return and take their groups back.
 */
const ROUNDS_AT_MS = [0, 4_000];
const READY_MS_MAX = 120_000;
const POLL_MS = 250;

/**
 * Checks progress under load (Q3). The faults must have ended, and the clients must keep running. Once every group has a leader, all
 * pending background work must be done within a bounded time, however much new work comes.
 */
export class Progress {
  /** How often work of each feature was pending, and was done in time. */
  readonly counts = new Map<string, number>();
  readonly #time: VirtualTime;
  readonly #worlds: readonly World[];

  constructor(time: VirtualTime, worlds: readonly World[]) {
    this.#time = time;
    this.#worlds = worlds;
  }

  /** Lets time pass. Resolves with the work that has become too old, in words. */
  async overdue(): Promise<string[]> {
    const healedAt = this.#time.now;
    for (const atMs of ROUNDS_AT_MS) {
      await this.#time.run(healedAt + atMs);
      const overdue = await this.#round();
      if (overdue.length > 0) return overdue.map((what) => `[Q3] ${what}`);
    }
    return [];
  }

  async #round(): Promise<string[]> {
    const time = this.#time;
    const readyBy = time.now + READY_MS_MAX;
    while (!this.#worlds.every(({ isReady }) => isReady)) {
      if (time.now >= readyBy) return ['not every group has a leader under load'];
      await time.pass(POLL_MS);
    }
    const since = time.now;
    const agesMs = { ...AGE_MS_MAX };
    const all = FEATURES.flatMap((feature) =>
      this.#pendingOf(feature).map((work) => ({ feature, work })),
    );
    for (let left = all; left.length > 0; left = left.filter(({ work }) => !work.isDone())) {
      // The nodes need a moment to notice that their clocks were corrected.
      agesMs.expiry = Math.max(agesMs.expiry, AGE_MS_MAX.expiry + this.#clockLagMs());
      const overdue = left.filter(({ feature }) => time.now - since >= agesMs[feature]);
      if (overdue.length > 0)
        return overdue.map(
          ({ feature, work }) => `after ${agesMs[feature]} ms under load, ${work.what}`,
        );
      await time.pass(POLL_MS);
    }
    for (const { feature } of all) increment(this.counts, `progress under load: ${feature}`);
    for (const { chronicle } of this.#worlds)
      chronicle.tell(`the pending work was done after ${Math.round(time.now - since)} ms`);
    return [];
  }

  /** If most clocks were behind and have been corrected, the cluster follows them only after a while (X1). No item expires early for that. */
  #clockLagMs(): number {
    const isHolding = ({ node }: Machine) =>
      node?.clusterClock.isCertain === false && node.clusterClock.lag !== undefined;
    return this.#worlds.some(({ machines }) => machines.some(isHolding)) ? JUMP_HOLD_MS : 0;
  }

  #pendingOf(feature: Feature): PendingWork[] {
    return this.#worlds
      .flatMap((world): readonly PendingWork[] => PENDING_WORK[feature](world))
      .filter((work) => !work.isDone());
  }
}
