import { FLOOR_LEVEL } from '../../base/levels/index.ts';
import { wait } from '../../base/ports/index.ts';
import type { Node } from '../../cluster/node/index.ts';
import { ClusterClient, ControllerClient } from '../../cluster/router/index.ts';
import { Administration } from '../../cluster/service/index.ts';
import { majority } from '../../raft/index.ts';
import {
  type ControllerCommand,
  type ControllerOutcome,
  countHosts,
  findShard,
  type GroupId,
  type NodeName,
  nameAlone,
  type OperatorRequest,
  REPLICAS,
  type ShardId,
} from '../../state/controller/index.ts';
import { increment } from '../counts.ts';
import type { Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

/** The pause before a request is repeated, in milliseconds. */
const RETRY_MS = [100, 1_000] as const;
/** The request timeout. It exceeds the node's timeout for the controller, so it expires only if the node has exited. */
const TIMEOUT_MS = 9_000;
/** The timeout for `nodes forget`, which has several steps. */
const FORGET_TIMEOUT_MS = 45_000;
const POLL_MS = 100;
/** The time for which a machine continues to run after its node was removed, in milliseconds. */
const LINGER_MS = [0, 8_000] as const;
/** The time until a mistake is noticed, in milliseconds. */
const MISTAKE_MS = [0, 1_500] as const;

/** The tasks of an operator, as they are counted when they are complete. */
export type OperatorAction =
  | 'a node joined'
  | 'a drained node was removed'
  | 'a lost node was replaced'
  | 'a node replaced itself'
  | 'a volume was back in time';

/**
 * An operator who adds machines to a cluster and removes them, one at a time. Each request is repeated until it is done, whatever
 * else happens.
 */
export class Operator {
  readonly counts = new Map<OperatorAction, number>();
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #replaceAfterMs: number;
  #newMachines: number;
  #requests = 0;
  #tasks = 0;
  /** The number of requests to leave that may not have been answered yet. */
  #leaves = 0;
  #isReplacing = false;
  #draining: NodeName | undefined;

  /** `newMachines` is the number of machines that may be added. */
  constructor(
    world: World,
    random: SimRandom,
    options: { readonly newMachines: number; readonly replaceAfterMs: number },
  ) {
    this.#world = world;
    this.#random = random;
    this.#newMachines = options.newMachines;
    this.#replaceAfterMs = options.replaceAfterMs;
  }

  get isIdle(): boolean {
    return this.#tasks === 0;
  }

  /** Whether a machine is lost and the cluster has not removed its node yet. */
  get isReplacing(): boolean {
    return this.#isReplacing;
  }

  /** Lets a new machine join. Like the following methods, it returns false if this is not possible now. */
  bring(): boolean {
    if (!this.isIdle || this.#newMachines < 1) return false;
    this.#begin(async () => {
      const name = this.#newMachine();
      while (!this.#isMember(name)) await wait(this.#world.time, POLL_MS);
      increment(this.counts, 'a node joined');
    });
    return true;
  }

  /** Drains and removes a node, and takes its machine away. Enough hosts must remain for all replicas of a group. */
  drain(name: string, damaged: string | undefined): boolean {
    if (!this.#mayDrain(name, damaged)) return false;
    this.#draining = name;
    this.#begin(async () => {
      this.#world.chronicle.tell(`${name} is to be drained`);
      await this.#retryUntilDone(() => ({ kind: 'drain-node', node: this.#alone(name) }));
      await this.#remove(name);
      this.#draining = undefined;
      increment(this.counts, 'a drained node was removed');
      await wait(this.#world.time, this.#random.between(...LINGER_MS));
      this.#world.takeAway(name);
    });
    return true;
  }

  /** Drains a node by mistake, and cancels the drain while its replicas may be moving. */
  drainByMistake(name: string, damaged: string | undefined): boolean {
    if (!this.#mayDrain(name, damaged)) return false;
    this.#draining = name;
    this.#begin(async () => {
      this.#world.chronicle.tell(`${name} is drained by mistake`);
      await this.#retryUntilDone(() => ({ kind: 'drain-node', node: this.#alone(name) }));
      await wait(this.#world.time, this.#random.between(...MISTAKE_MS));
      await this.#retryUntilDone(() => ({ kind: 'undrain-node', node: this.#alone(name) }));
      this.#draining = undefined;
    });
    return true;
  }

  /**
   * Whether a node that is being drained needs this machine. If it were missing, draining would never end, since a group needs all
   * remaining nodes.
   */
  needs(name: string): boolean {
    return this.#draining !== undefined && !this.#enoughStay(this.#draining, name);
  }

  /** Removes a machine with its disk and adds a new one. Every group must keep its majority. */
  lose(name: string): boolean {
    if (!this.isIdle || this.#newMachines < 1 || !canDoWithout(this.#world, name)) return false;
    this.#replace(name);
    return true;
  }

  /** Runs a task, during which no machine is added or removed, and counts its result. */
  undertake(task: () => Promise<OperatorAction>): void {
    this.#begin(async () => increment(this.counts, await task()));
  }

  /** Lets groups leave for a while. The request may get lost. */
  leave(machine: Machine, groups: readonly GroupId[]): void {
    this.#leaves++;
    void this.request(machine, { kind: 'leave', groups }).finally(() => {
      this.#leaves--;
    });
  }

  /** Lets all groups join again. Without any group, shards have no home, and a node with such shards could never be drained. */
  rejoin(): void {
    this.#begin(async () => {
      // A request to leave that is still in flight could otherwise take effect after the request to join.
      while (this.#leaves > 0) await wait(this.#world.time, POLL_MS);
      // The list is made again for each attempt, since groups may have been removed.
      await this.#retryUntilDone(() => {
        const groups = (this.#world.map?.groups ?? []).filter(
          ({ id, retiring }) => id > 0 && !retiring,
        );
        return { kind: 'join', groups: groups.map(({ id }) => ({ id, nodes: [] })) };
      });
    });
  }

  /** Upgrades the nodes that still have the old build, one after the other. A cluster below the floor is killed as a whole (V5). */
  upgrade(): void {
    for (const machine of this.#world.machines) {
      if (!machine.isOld || machine.oldLevel >= FLOOR_LEVEL) continue;
      machine.isOld = false;
      if (machine.isRunning) this.#world.kill(machine.name);
    }
    this.#begin(async () => {
      for (;;) {
        const machine = this.#world.machines.find(({ isOld }) => isOld);
        if (!machine) return;
        machine.isOld = false;
        // A machine that is off starts with the new build.
        if (!machine.isRunning) continue;
        const { starts } = machine;
        if (machine.node) machine.stop().catch(() => {});
        else machine.kill();
        // The machine may have been taken away meanwhile.
        const isThere = () => this.#world.machines.includes(machine);
        while (isThere() && machine.starts === starts) await wait(this.#world.time, POLL_MS);
      }
    });
  }

  /**
   * Must be called when the world has converged. Replaces the machine whose disk has lost data, and lets groups join again that
   * left late.
   */
  tidyUp(damaged: string | undefined): void {
    if (damaged !== undefined) this.#replace(damaged);
    this.rejoin();
  }

  /** Sends a command to the controller through a node. Returns undefined if the controller gave no outcome or the node exited. */
  ask(machine: Machine, command: ControllerCommand): Promise<ControllerOutcome | undefined> {
    return this.#through(machine, TIMEOUT_MS, (controller) => controller.command(command));
  }

  /** Runs `nodes forget --lose-data --lose-groups` on a node. */
  forget(machine: Machine, lost: readonly NodeName[]): Promise<ControllerOutcome | undefined> {
    const names = lost.map((name) => this.#alone(name));
    const consent = { loseData: true, loseGroups: true };
    return this.#through(machine, FORGET_TIMEOUT_MS, (controller, node) =>
      new Administration(node, controller, this.#random).forgetNodes(names, consent),
    );
  }

  /** Has a hole served again. */
  reopen(shard: ShardId): void {
    this.#begin(async () => {
      const { machines } = this.#world;
      const isLost = ({ map }: World) => map && findShard(map, shard)?.record.state === 'lost';
      while (isLost(this.#world)) {
        await this.request(this.#random.pick(machines), { kind: 'reopen-shard', shard });
        await wait(this.#world.time, POLL_MS);
      }
    });
  }

  #through(
    { node, process, isRunning }: Machine,
    timeoutMs: number,
    run: (controller: ControllerClient, node: Node) => Promise<ControllerOutcome | undefined>,
  ): Promise<ControllerOutcome | undefined> {
    if (!node || !process || !isRunning) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const timeout = this.#world.time.after(timeoutMs, () => resolve(undefined));
      process.schedule('io', 0, () => {
        const { buggify } = this.#world;
        const client = new ClusterClient(node, process.clock, this.#random, buggify);
        run(new ControllerClient(client), node).then(
          (outcome) => {
            timeout.cancel();
            resolve(outcome);
          },
          (error: unknown) => process.fail(error),
        );
      });
    });
  }

  /** Sends a request like the administration API, with a token of its own. */
  request(machine: Machine, command: OperatorRequest): Promise<ControllerOutcome | undefined> {
    return this.ask(machine, { ...command, request: `request ${++this.#requests}` });
  }

  #begin(task: () => Promise<void>): void {
    this.#tasks++;
    void task().finally(() => {
      this.#tasks--;
    });
  }

  #replace(lost: string): void {
    this.#isReplacing = true;
    this.#world.takeAway(lost);
    this.#world.chronicle.tell(`${lost} is lost for good`);
    this.#begin(async () => {
      await wait(this.#world.time, this.#random.between(0, 2 * this.#replaceAfterMs));
      const successor = this.#newMachine();
      await this.#remove(lost, () => this.#isMember(successor) && this.#lacksHosts(lost));
      this.#isReplacing = false;
      increment(this.counts, 'a lost node was replaced');
    });
  }

  #newMachine(): string {
    this.#newMachines--;
    const { name } = this.#world.add();
    this.#world.chronicle.tell(`${name} is new, and is to join`);
    this.#world.launch(name);
    return name;
  }

  /** Removes a node. This is refused, and therefore repeated, while the node has a replica. It is drained meanwhile if that becomes necessary. */
  async #remove(name: NodeName, needsDrain = () => false): Promise<void> {
    await this.#retryUntilDone(() => {
      const node = this.#alone(name);
      if (needsDrain())
        void this.request(this.#random.pick(this.#world.machines), { kind: 'drain-node', node });
      return { kind: 'remove-node', node };
    });
    this.#world.chronicle.tell(`${name} is removed`);
  }

  /** Whether a group with five chosen replicas may already be on all other hosts, so that none can take over from this node. */
  #lacksHosts(lost: NodeName): boolean {
    const { nodes = [], replicationFactor } = this.#world.map ?? {};
    return replicationFactor === 5 && countHosts(nodes.filter(({ name }) => name !== lost)) < 5;
  }

  /** Sends the request that `command` returns to one node after the other until it is done. */
  async #retryUntilDone(command: () => OperatorRequest): Promise<void> {
    for (;;) {
      const outcome = await this.request(this.#random.pick(this.#world.machines), command());
      if (outcome?.kind === 'done') return;
      await wait(this.#world.time, this.#random.between(...RETRY_MS));
    }
  }

  #mayDrain(name: NodeName, damaged: NodeName | undefined): boolean {
    return this.isIdle && this.#isMember(name) && this.#enoughStay(name, damaged);
  }

  #enoughStay(going: NodeName, damaged: NodeName | undefined): boolean {
    const nodes = this.#world.map?.nodes ?? [];
    return countHosts(nodes.filter(({ name }) => name !== going && name !== damaged)) >= REPLICAS;
  }

  /** The name that refers to a node without the others of its host, which may be about to join. */
  #alone(name: NodeName): string {
    const further = this.#world.allMachines.filter((one) => one.first !== one.name);
    return nameAlone(
      further.map((one) => ({ name: one.name, host: one.first })),
      name,
    );
  }

  #isMember(name: NodeName): boolean {
    return this.#world.map?.nodes.some((node) => node.name === name) ?? false;
  }
}

/** Whether every group has a majority without this machine, in each configuration that any replica uses. */
export function canDoWithout({ machines, map }: World, name: string): boolean {
  const groups = map?.groups ?? [];
  return (
    groups.length > 0 &&
    groups.every(({ id }) => {
      const configs = machines.flatMap(({ created }) => {
        const replica = created?.replicas.get(id);
        if (!replica) return [];
        const lost = created?.replicas.replicaOn(id, name);
        const { incoming, outgoing } = replica.raft.config;
        return [incoming, outgoing]
          .filter((voters) => voters.length > 0)
          .map((voters) => ({ voters, rest: voters.filter((voter) => voter.id !== lost) }));
      });
      return (
        configs.length > 0 && configs.every(({ voters, rest }) => rest.length >= majority(voters))
      );
    })
  );
}
