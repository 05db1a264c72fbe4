import { areAtHome, areCaughtUp } from '../check/contents.ts';
import { reportUnexpectedExits } from '../faults/exits.ts';
import { FAULTS, type FaultKind, Faults } from '../faults/faults.ts';
import { Operator } from '../faults/operator.ts';
import { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

/** See `NodeOptions`. */
export const REPLACE_AFTER_MS = 5_000;
/** The three regions together have one and a half times the faults of an ordinary world. */
const RATE = 1 / 2;
/** These change the error of a clock, which `WriteLedger` must know in order to decide conflicts. */
const CLOCK_FAULTS: readonly FaultKind[] = ['clock-jump', 'suspend'];
/** Every region has these, and a random part of the others. */
const CRASHES: readonly FaultKind[] = ['kill', 'power'];

/** The faults of ordinary worlds within the cluster of one region, and its operator. They begin at once. */
export class LocalFaults {
  readonly #world: World;
  readonly #operator: Operator;
  readonly #faults: Faults;

  constructor(world: World, seed: number, region: string) {
    const random = new SimRandom(seed, `faults of ${region}`);
    const isAlone = world.machines.length === 1;
    // A single node has no peers that could refuse its clone. Other regions notice nothing of a compaction.
    const excluded = [
      ...CLOCK_FAULTS,
      'compact',
      'split-key',
      'change-replicas',
      ...(isAlone ? ['double'] : []),
    ];
    const onceIn = random.pick([16, 4, 1]);
    const kinds = FAULTS.filter(
      (kind) => CRASHES.includes(kind) || (!excluded.includes(kind) && random.once(onceIn)),
    );
    this.#world = world;
    this.#operator = new Operator(world, new SimRandom(seed, `operator of ${region}`), {
      newMachines: isAlone ? 0 : 1,
      replaceAfterMs: REPLACE_AFTER_MS,
    });
    this.#faults = new Faults(world, random, kinds, this.#operator, RATE);
  }

  get counts(): ReadonlyMap<FaultKind, number> {
    return this.#faults.counts;
  }

  get isSettled(): boolean {
    const world = this.#world;
    return this.#operator.isIdle && world.isReady && areAtHome(world) && areCaughtUp(world);
  }

  heal(): void {
    this.#faults.heal();
    this.#operator.rejoin();
  }

  /** Replaces the machine whose disk has lost data, if there is one. The cluster must be settled. */
  repair(): void {
    this.#operator.tidyUp(this.#faults.damaged);
  }

  /** The ends of processes that no fault explains, in words. */
  unexpectedExits(): string[] {
    const exits: string[] = [];
    reportUnexpectedExits(this.#world, this.#faults, (_, what) => exits.push(what));
    return exits;
  }
}
