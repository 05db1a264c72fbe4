import { FLOOR_LEVEL } from '../../base/levels/index.ts';
import { type Node, quorumsNeeding, SEES_ALL, toleranceOf } from '../../cluster/node/index.ts';
import { CatchUpCheck } from '../../cluster/service/index.ts';
import {
  CONTROLLER_GROUP,
  encodeControllerCommand,
  type GroupId,
  type HostName,
  REPLICAS,
} from '../../state/controller/index.ts';
import { encodeCommand } from '../../state/store/index.ts';
import { increment } from '../counts.ts';
import type { Machine } from '../machine.ts';
import type { SimRandom } from '../random.ts';
import { PRESENT } from '../software.ts';
import type { World } from '../world.ts';
import { isUp } from './process-faults.ts';

/** No report can know of a fault at once. The operator looks when the last one is this old, in milliseconds. */
const NOTICE_MS = 4_000;
/** A group serves before a step if it commits within the first time, and afterwards within the second, which outlasts all slowness. */
const BEFORE_MS = 1_000;
const AFTER_MS = 90_000;
const POLL_MS = 250;

/** Commands without an effect. */
const OF_CONTROLLER = encodeControllerCommand({
  kind: 'raise-level',
  level: FLOOR_LEVEL,
  incarnations: [],
});
const OF_DATA = encodeCommand({ kind: 'release-responses', session: undefined });

/** The product's word that a host may stop: that of the doctor, of `kubernetes await-turn`, or of `/readyz?caught-up` on all hosts. */
export interface Permission {
  readonly by: 'redundancy' | 'await-turn' | 'caught-up';
  readonly host: HostName;
}

interface Probe {
  readonly check: CatchUpCheck;
  /** The machines of the host that did not run when the check began, with their starts until then. */
  readonly absent: ReadonlyMap<Machine, number>;
}

/**
 * An operator who believes the product, and the oracle for what it says (O8, O9): after a step that the product has allowed, every group that
 * served must still commit. The faults must stand still meanwhile. The operator lets time pass itself.
 */
export class TrustingOperator {
  readonly counts = new Map<string, number>();
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #checks = new WeakMap<Node, Probe>();

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  /** Stops one of the hosts that may stop, if there is any. Resolves with the broken promise, if there is one. */
  async stopHost(
    isChosen: (permission: Permission) => boolean = () => true,
  ): Promise<string | undefined> {
    const world = this.#world;
    if (!world.map) return undefined;
    const before = this.#processes();
    await this.probe(NOTICE_MS);
    const served = await this.serving();
    const plans = this.#plans();
    const permissions = (await this.permissions()).filter(isChosen);
    increment(
      this.counts,
      permissions.length > 0 ? 'a host was allowed to stop' : 'no host was allowed to stop',
    );
    if (permissions.length === 0 || this.#processes() !== before || this.#plans() !== plans)
      return undefined;
    const { by, host } = this.#random.pick(permissions);
    world.chronicle.tell(`${host} stops, as ${by} allows`);
    increment(this.counts, `a host stopped on the word of ${by}`);
    const isPower = this.#random.once(2);
    for (const machine of this.#machinesOf(host).filter(({ isRunning }) => isRunning))
      machine[isPower ? 'powerOff' : 'kill']();
    return this.verify(served, `${by} allowed ${host} to stop`);
  }

  /** Asks `/readyz?caught-up` of all nodes for some time, as a kubelet does. */
  async probe(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= POLL_MS) {
      for (const machine of this.#world.machines) this.hasCaughtUp(machine);
      await this.#world.run(POLL_MS);
    }
  }

  hasCaughtUp(machine: Machine): boolean {
    const { node, backups } = machine;
    if (!node || !backups || !isUp(machine) || machine.runs !== PRESENT) return false;
    const stopped = this.#machinesOf(machine.first).filter(({ isRunning }) => !isRunning);
    const { check, absent } = this.#checks.get(node) ?? {
      check: new CatchUpCheck(node, backups.client, () => {}),
      absent: new Map(stopped.map((one) => [one, one.starts])),
    };
    this.#checks.set(node, { check, absent });
    // A host never takes its word back, so that it says nothing about a process that has ended since (O9).
    const isOutdated = stopped.some((one) => absent.get(one) !== one.starts);
    return check.obstacle() === undefined && node.isReady && !isOutdated;
  }

  async permissions(): Promise<readonly Permission[]> {
    const { machines, map } = this.#world;
    const running = machines.filter((one) => isUp(one) && one.node?.map.number);
    const asked = running.length > 0 ? this.#random.pick(running) : undefined;
    const status =
      asked?.node && (await this.#within(2 * BEFORE_MS, asked.node.status({ limit: 0 }, SEES_ALL)));
    if (!status || !map) return [];
    const hosts = [...new Set(running.map(({ first }) => first))];
    const isSpared = (host: HostName) =>
      status.groups.every(({ leader }) => leader !== '') &&
      quorumsNeeding(
        status,
        this.#machinesOf(host).map(({ name }) => name),
      ).length === 0;
    // The probe of a host speaks for the processes that it runs, and for neither links nor hosts that are away.
    const isRolled =
      map.nodes.every(({ name, host = name }) => hosts.includes(host)) &&
      map.groups.every(({ replicas }) => replicas.length >= REPLICAS) &&
      !this.#world.network.hasCuts &&
      machines.every((one) => !one.isRunning || this.hasCaughtUp(one));
    const allowed = (by: Permission['by'], some: readonly HostName[]) =>
      some.map((host) => ({ by, host }));
    return [
      ...allowed('redundancy', toleranceOf(status).hosts > 0 ? hosts : []),
      ...allowed('await-turn', hosts.filter(isSpared)),
      ...allowed('caught-up', isRolled ? hosts : []),
    ];
  }

  /** The groups that commit a new entry now. */
  async serving(): Promise<readonly GroupId[]> {
    const all = (this.#world.map?.groups ?? []).map(({ id }) => id);
    const stopped = await this.#stoppedAmong(all, BEFORE_MS);
    return all.filter((id) => !stopped.includes(id));
  }

  /** Resolves with the broken promise if one of these groups has stopped. It is excused if a further process begins or ends meanwhile. */
  async verify(served: readonly GroupId[], step: string): Promise<string | undefined> {
    const before = this.#processes();
    const isExcused = () => this.#processes() !== before;
    const stopped = await this.#stoppedAmong(served, AFTER_MS, isExcused);
    if (stopped.length === 0 || isExcused()) return undefined;
    return `[O8] ${step}, and then these groups committed nothing: ${stopped.join(', ')}`;
  }

  async #stoppedAmong(
    ids: readonly GroupId[],
    ms: number,
    isOver = () => false,
  ): Promise<GroupId[]> {
    const world = this.#world;
    const left = new Set(ids);
    for (let waited = 0; waited < ms && left.size > 0 && !isOver(); waited += POLL_MS) {
      for (const id of left) {
        if (world.map?.groups.every((group) => group.id !== id)) left.delete(id);
        for (const { node, process } of world.machines) {
          const replica = node?.replicas.get(id);
          if (!replica?.isLeader) continue;
          const command = id === CONTROLLER_GROUP ? OF_CONTROLLER : OF_DATA;
          process?.schedule('io', 0, () =>
            replica.propose(command, ({ kind }) => kind === 'applied' && left.delete(id), true),
          );
        }
      }
      await world.run(POLL_MS);
    }
    return [...left];
  }

  /** The process that was asked may end without an answer. */
  async #within<Result>(ms: number, promise: Promise<Result>): Promise<Result | undefined> {
    let result: Result | undefined;
    void promise.then((value) => {
      result = value;
    });
    await this.#world.time.runUntil(() => result !== undefined, ms);
    return result;
  }

  #machinesOf(host: HostName): readonly Machine[] {
    return this.#world.machines.filter(({ first }) => first === host);
  }

  #processes(): string {
    return this.#world.machines
      .map(({ name, starts, isRunning }) => [name, starts, isRunning])
      .join();
  }

  #plans(): string {
    return `${this.#world.map?.groups.map(({ plan }) => plan)}`;
  }
}
