import type { Hole } from '../../cluster/node/index.ts';
import { SEES_ALL } from '../../cluster/node/index.ts';
import {
  CONTROLLER_GROUP,
  type ControllerOutcome,
  replicaNodesOf,
} from '../../state/controller/index.ts';
import { RecoveryCheck } from '../check/recovery.ts';
import { increment } from '../counts.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { Activity } from './activity.ts';
import type { Operator } from './operator.ts';

/** All times are in milliseconds. The pauses between changes are such that the loss meets every phase of the last ones. */
const FILL_MS = 2_000;
const PAUSES_MS = [5, 30, 200, 1_000];
const CHANGES_MAX = 8;
/** After this time, no node reaches the lost ones any more. */
const SILENCE_MS = 8_000;
const CRASH_AFTER_MS = [0, 250] as const;
const RETRY_MS = 1_000;
const ATTEMPTS_MAX = 20;
const SERVED_MS_MAX = 120_000;

/** These refusals are right where the loss was too small or too large for a recovery. */
const NO_NEED = /^every group has its majority/;
const NO_CONTROLLER = /of the controller (nothing is left|is damaged)/;
const WAS_DONE = /^there is no node/;

export interface RecoveryOutcome {
  /** False if the cluster cannot converge, since `nodes forget` was rightly refused. */
  readonly isRecovered: boolean;
  readonly wrong: readonly string[];
}

/**
 * The loss of a majority, and `nodes forget` (C10, C11). One node is cut off while the map changes. Then other machines are lost permanently,
 * some of those that are left restart, and the operator gives up the lost ones and reopens the holes. The world must be at rest before.
 */
export class Disaster {
  readonly counts = new Map<string, number>();
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #operator: Operator;
  readonly #check: RecoveryCheck;
  readonly #activity: Activity;

  constructor(world: World, random: SimRandom, operator: Operator) {
    this.#world = world;
    this.#random = random;
    this.#operator = operator;
    this.#check = new RecoveryCheck(world);
    this.#activity = new Activity(world, random, operator, (table) => this.#check.spare(table));
  }

  async strike(): Promise<RecoveryOutcome> {
    const lost = await this.#lose();
    this.#check.beforeRecovery();
    const { outcome, isRepeated } = await this.#forget(lost);
    this.#activity.stop();
    const reason = outcome?.kind === 'refused' ? outcome.reason : 'no answer';
    if (NO_NEED.test(reason) || NO_CONTROLLER.test(reason))
      return { isRecovered: false, wrong: [] };
    if (outcome?.kind !== 'done' && !(isRepeated && WAS_DONE.test(reason))) {
      return { isRecovered: false, wrong: [`[C10] nodes forget does not succeed: ${reason}`] };
    }
    const named = outcome?.kind === 'done' ? (outcome.findings ?? []).join('\n') : undefined;
    this.#world.chronicle.tell(`${lost.join(', ')} are forgotten: ${named}`);
    increment(this.counts, 'nodes were forgotten');
    if (named?.includes('older copy')) increment(this.counts, 'a range went back to an older copy');
    if (named?.includes('is kept as')) increment(this.counts, 'a table without a name was kept');
    const holes = await this.#holes(lost);
    const wrong = this.#check.faults(holes, named);
    for (const { shard } of holes) {
      increment(this.counts, 'a hole was reopened');
      this.#operator.reopen(shard);
    }
    return { isRecovered: true, wrong };
  }

  /** Must be called when the world has converged again. Every range must take writes. */
  async afterwards(): Promise<readonly string[]> {
    const failed = await this.#world.settle(this.#activity.writeAll());
    return [
      ...failed.map((text) => `[C10] a write fails after the recovery: ${text}`),
      ...this.#check.faults([], undefined),
    ];
  }

  /** Returns the names of the machines that are lost. */
  async #lose(): Promise<readonly string[]> {
    const world = this.#world;
    const random = this.#random;
    this.#activity.start();
    await world.run(FILL_MS);
    const away = random.pick(world.machines).name;
    const changes = 1 + random.below(CHANGES_MAX);
    const missed = random.below(changes);
    if (random.once(4)) this.#operator.bring();
    for (let change = 0; change < changes; change++) {
      if (change === missed) {
        this.#world.chronicle.tell(`${away} is cut off`);
        this.#activity.avoided = [away];
        world.isolate(away);
      }
      this.#world.chronicle.tell(`before the disaster: ${this.#activity.change()}`);
      await world.run(random.between(0, 2 * random.pick(PAUSES_MS)));
    }
    const lost = this.#victims(away);
    this.#check.beforeLoss(lost);
    for (const name of lost) world.takeAway(name);
    // A node that restarts has only the map of its own replica of the controller, if it has one.
    const restarted = random.once(2) ? world.machines.filter(() => !random.once(4)) : [];
    for (const machine of restarted) if (machine.isRunning) machine.powerOff();
    this.#world.chronicle.tell(`${lost.join(', ')} are lost; ${restarted.length} others restart`);
    this.#activity.avoided = [];
    world.heal();
    await world.run(SILENCE_MS);
    return lost;
  }

  /** Most replicas of some group, and sometimes another machine. One replica of the controller stays. */
  #victims(away: string): readonly string[] {
    const random = this.#random;
    const groups = this.#world.map?.groups ?? [];
    const controllers = groups.filter(({ id }) => id === CONTROLLER_GROUP).flatMap(replicaNodesOf);
    const keeper = controllers.includes(away) ? away : random.pick(controllers);
    const mayGo = (name: string) => name !== away && name !== keeper;
    const hit = groups.flatMap((group) => {
      const needed = Math.max(2, Math.ceil(group.replicas.length / 2));
      const some = replicaNodesOf(group).filter(mayGo).slice(0, needed);
      return some.length === needed ? [some] : [];
    });
    const all = [...new Set(groups.flatMap(replicaNodesOf))].filter(mayGo);
    const most = hit.length > 0 ? random.pick(hit) : all;
    return [...new Set([...most, ...(all.length > 0 && random.once(4) ? [random.pick(all)] : [])])];
  }

  /** Repeats the command until it is done or cannot be. The node that carries it out may lose its power meanwhile. */
  async #forget(
    victims: readonly string[],
  ): Promise<{ readonly outcome: ControllerOutcome | undefined; readonly isRepeated: boolean }> {
    const world = this.#world;
    const random = this.#random;
    let lost = victims;
    let outcome: ControllerOutcome | undefined;
    let attempt = 0;
    for (; attempt < ATTEMPTS_MAX; attempt++) {
      // The operator asks a node that belongs to the cluster.
      const members = world.machines.filter(({ node }) => node?.replicas.roster.nodes.length);
      const machine = random.pick(members.length > 0 ? members : world.machines);
      const asked = this.#operator.forget(machine, lost);
      if (attempt === 0 && random.once(3)) {
        await world.run(random.between(...CRASH_AFTER_MS));
        const crashing = random.pick(world.machines);
        if (crashing.isRunning) crashing.powerOff();
        increment(this.counts, 'a node crashed during nodes forget');
      }
      outcome = await world.settle(asked);
      const reason = outcome?.kind === 'refused' ? outcome.reason : '';
      this.#world.chronicle.tell(`nodes forget on ${machine.name}: ${outcome?.kind} ${reason}`);
      // A node that was about to join is in the map, and cannot get in without the controller.
      for (const { name, node } of world.machines) {
        if (
          !reason.startsWith(`node ${name} does not answer`) ||
          node?.replicas.roster.nodes.length !== 0
        )
          continue;
        world.takeAway(name);
        lost = [...lost, name];
      }
      if (
        outcome?.kind === 'done' ||
        [NO_NEED, NO_CONTROLLER, WAS_DONE].some((one) => one.test(reason))
      )
        break;
      await world.run(RETRY_MS);
    }
    return { outcome, isRepeated: attempt > 0 };
  }

  /** Waits until all shards are served that can be, and returns the holes as `doctor` gets them. */
  async #holes(lost: readonly string[]): Promise<readonly Hole[]> {
    const world = this.#world;
    const isSettled = () => {
      const { map, machines } = world;
      if (!map || map.nodes.some(({ name }) => lost.includes(name))) return false;
      const shards = map.tables.flatMap((table) =>
        table.status === 'DELETING' ? [] : table.shards,
      );
      const isKnown = machines.every(({ node }) => node?.map.number === map.number);
      return isKnown && world.isReady && shards.every(({ state }) => state !== 'recovering');
    };
    await world.until(isSettled, SERVED_MS_MAX);
    const status = this.#random
      .pick(world.machines)
      .node?.status({ limit: 0, holes: true }, SEES_ALL);
    return (await (status && world.settle(status)))?.holes ?? [];
  }
}
