import type { FeatureLevel } from '../base/levels/index.ts';
import { type Buggify, NEVER } from '../base/ports/index.ts';
import type { NodeLimits, PeerAddress } from '../cluster/node/index.ts';
import {
  type ClusterMap,
  nodeOfProcess,
  THRESHOLDS,
  type Thresholds,
} from '../state/controller/index.ts';
import { Chronicle, type Happening } from './chronicle.ts';
import { Checks } from './invariants/checks.ts';
import { type Backup, type Exit, Machine, type MachineOptions } from './machine.ts';
import { SimNetwork } from './network.ts';
import { ParsedMessages } from './parsed-messages.ts';
import { PRESENT, type Software } from './software.ts';
import type { SimStore } from './store/sim-store.ts';
import { type Host, VirtualTime } from './virtual-time.ts';

export interface WorldOptions
  extends Pick<MachineOptions, 'replaceAfterMs' | 'released' | 'onBroken' | 'thresholds'> {
  readonly seed: number;
  readonly host: Host;
  /** The number of machines, which are named n1, n2 and so on. The default is 3. */
  readonly nodes?: number;
  /** The duration of one disk call, in milliseconds. The default is 0.1 to 0.4. */
  readonly diskLatencyMs?: readonly [min: number, max: number];
  /** The latency of one chunk, in milliseconds. The default is 0.1 to 1. */
  readonly networkLatencyMs?: readonly [min: number, max: number];
  /** By default, segments have 1 MiB, since filling them with zeros takes real time. */
  readonly limits?: NodeLimits;
  /** The forced rare events of all nodes and routers. */
  readonly buggify?: Buggify;
  /** The number of data groups in the new cluster. The default is one for each node. */
  readonly groups?: number;
  /** The number of replicas of each group in the new cluster. The default is 3. */
  readonly replicas?: 3 | 5 | undefined;
  /** The rate of each machine's clock. By default, all are correct. */
  readonly clockRates?: readonly number[];
  /** The number of machines that form the cluster. The others join it when they are started. By default, all form it. */
  readonly firstNodes?: number;
  /** Whether all machines start at once, and for life have the list of the first nodes, the addresses of all hosts, and `--replace-self`. */
  readonly replacesSelf?: boolean | undefined;
  /** The number of nodes on the host of each machine, by default 1. The further ones are named n1.2, n1.3 and so on, and join the cluster. */
  readonly processes?: readonly number[] | undefined;
  /** The zone of each machine. */
  readonly zones?: readonly string[] | undefined;
  /** The least latency between machines of different zones, in milliseconds each way. The default is 0. */
  readonly zoneLatencyMs?: number;
  /** The build of all machines, by default the present one. With an older build, the world shows how that one behaves. */
  readonly software?: Software | undefined;
  /** Whether the first machines start with the build of the option `released`. */
  readonly beginsOld?: boolean;
  /** The backup store of all nodes. By default they have none. */
  readonly store?: SimStore | undefined;
  /** The error that the wall clocks of all machines have without any fault, in milliseconds. The default is 0. */
  readonly wallErrorMs?: number;
  /** Whether a failed check ends the run with an error. By default it is only kept in `checks.violation`. */
  readonly isStrict?: boolean;
  /** Whether nodes that get the same message with a map share its records. A world of hundreds of nodes needs that to fit into memory. */
  readonly sharesMaps?: boolean;
  /** Called for each entry of the chronicle. */
  readonly onHappening?: ((happening: Happening) => void) | undefined;
  /** The time of the worlds of other regions, and the transport to them. By default the world is alone. */
  readonly region?: { readonly time: VirtualTime; readonly regions: MachineOptions['regions'] };
}

/** The time after which an operation is considered to hang, in milliseconds of virtual time. */
const TIMEOUT_MS = 60_000;

const LIMITS: NodeLimits = { logSegmentBytes: 1024 * 1024, diskReserveBytes: 0 };

/** A whole cluster: machines in one network and one virtual time. The same seed gives the same run, event by event. */
export class World {
  readonly time: VirtualTime;
  readonly network: SimNetwork;
  readonly chronicle: Chronicle;
  readonly checks: Checks;
  /** See `WorldOptions`. */
  readonly wallErrorMs: number;
  readonly list: readonly PeerAddress[];
  /** The limits at which shards are split and merged. */
  readonly thresholds: Thresholds;
  readonly buggify: Buggify;
  readonly store: SimStore | undefined;
  /** The level that the cluster reaches when no machine is old. */
  readonly newestLevel: FeatureLevel;
  readonly #groups: number | undefined;
  readonly #replacesSelf: boolean;
  readonly #replicas: WorldOptions['replicas'];
  readonly #newMachine: (
    options: Pick<MachineOptions, 'name' | 'place' | 'clockRate' | 'zone' | 'processOf'> & {
      seed?: number;
    },
  ) => Machine;
  readonly #clockRates: readonly number[];
  #machines: readonly Machine[] = [];
  #gone: readonly Machine[] = [];
  /** The machines that have been asked for by name. */
  readonly #byName = new Map<string, Machine>();

  constructor(options: WorldOptions) {
    const { seed, nodes = 3, networkLatencyMs, diskLatencyMs = [0.1, 0.4] } = options;
    const limits = { ...LIMITS, ...options.limits };
    const time = options.region?.time ?? new VirtualTime(options.host);
    this.time = time;
    this.wallErrorMs = options.wallErrorMs ?? 0;
    this.chronicle = new Chronicle(
      () => ({ event: time.events, at: time.now }),
      options.onHappening,
    );
    this.checks = new Checks(this, this.chronicle, {
      uncommittedBytesMax: limits.replica?.uncommittedBytesMax,
      isStrict: options.isStrict ?? false,
    });
    this.network = new SimNetwork(time, {
      seed,
      ...(networkLatencyMs && { latencyMs: networkLatencyMs }),
    });
    const { network } = this;
    const { zoneLatencyMs } = options;
    const zoneOf = (name: string) => this.allMachines.find((one) => one.name === name)?.zone;
    if (zoneLatencyMs)
      network.distanceMs = (from, to) => (zoneOf(from) === zoneOf(to) ? 0 : zoneLatencyMs);
    const { replaceAfterMs, onBroken, firstNodes = nodes, buggify = NEVER } = options;
    this.buggify = buggify;
    this.store = options.store;
    this.newestLevel = (options.software ?? PRESENT).level;
    const thresholds = { ...options.thresholds };
    this.thresholds = { ...THRESHOLDS, ...thresholds };
    this.#clockRates = options.clockRates ?? [];
    const parsed = options.sharesMaps ? new ParsedMessages() : undefined;
    this.#newMachine = (own) => {
      const machine = new Machine({
        seed,
        time,
        network,
        diskLatencyMs,
        limits,
        buggify,
        ...(replaceAfterMs !== undefined && { replaceAfterMs }),
        thresholds,
        ...(onBroken && { onBroken }),
        software: options.software,
        released: options.released,
        store: options.store,
        regions: options.region?.regions,
        parsed,
        ...own,
      });
      machine.wallErrorMs = this.wallErrorMs;
      return machine;
    };
    for (let i = 0; i < nodes; i++) {
      this.add(options.zones?.[i]).isOld = options.beginsOld ?? false;
    }
    this.#groups = options.groups;
    this.#replacesSelf = options.replacesSelf ?? false;
    this.#replicas = options.replicas;
    this.list = this.machines.slice(0, firstNodes).map(({ peer }) => peer);
    const further = this.machines.flatMap(({ name: processOf }, i) =>
      Array.from({ length: (options.processes?.[i] ?? 1) - 1 }, (_, k) =>
        this.#newMachine({
          name: nodeOfProcess(processOf, k + 2),
          clockRate: this.#clockRates[i] ?? 1,
          zone: options.zones?.[i] ?? '',
          processOf,
        }),
      ),
    );
    this.#machines = [...this.#machines, ...further];
  }

  /** The present machines, in the order in which they were added. */
  get machines(): readonly Machine[] {
    return this.#machines;
  }

  /** All machines, including those that were taken away. */
  get allMachines(): readonly Machine[] {
    return [...this.#machines, ...this.#gone];
  }

  /** Adds a machine with an empty disk and a new name. Nothing runs on it yet. */
  add(zone = ''): Machine {
    const number = this.allMachines.filter(({ name, first }) => name === first).length;
    const clockRate = this.#clockRates[number] ?? 1;
    const machine = this.#newMachine({ name: `n${number + 1}`, clockRate, zone });
    this.#machines = [...this.#machines, machine];
    return machine;
  }

  /** Adds a host with this many nodes, each on a machine with an empty disk. Nothing runs on them yet. */
  addHost(processes: number, zone = ''): Machine[] {
    const first = this.add(zone);
    const further = Array.from({ length: processes - 1 }, (_, k) =>
      this.#newMachine({ name: nodeOfProcess(first.name, k + 2), zone, processOf: first.name }),
    );
    this.#machines = [...this.#machines, ...further];
    return [first, ...further];
  }

  /** Returns another machine with a copy of a disk. It runs as the same node (F28) and is not part of the world. */
  twinOf(name: string, backup: Backup): Machine {
    const machine = this.machine(name);
    const twin = this.#newMachine({
      name,
      place: `${name} again`,
      processOf: machine.first === name ? undefined : machine.first,
    });
    twin.restore(backup);
    const peers = this.machines.map((other) => (other === machine ? twin : other).peer);
    twin.start(peers).catch(() => {});
    return twin;
  }

  /** Returns another machine with an empty disk and another address, for a second process of this name. It is not part of the world. */
  strayOf(name: string): Machine {
    // With the seed of the world, it would draw the incarnation of the member.
    const stray = this.#newMachine({ name, place: `${name} astray`, seed: this.time.events });
    stray.host = `stray-${name}`;
    this.network.hosts.set(stray.host, `${name} astray`);
    return stray;
  }

  /** Removes a machine permanently, with its disk. */
  takeAway(name: string): void {
    const machine = this.machine(name);
    if (machine.isRunning) machine.powerOff();
    this.#machines = this.#machines.filter((other) => other !== machine);
    this.#gone = [...this.#gone, machine];
  }

  /** Returns a machine, also one that was taken away. */
  machine(name: string): Machine {
    const machine = this.#byName.get(name) ?? this.allMachines.find((one) => one.name === name);
    if (!machine) throw new RangeError(`no machine ${name}`);
    this.#byName.set(name, machine);
    return machine;
  }

  /** Returns the names of the present machines that belong to the same host as this one, which is among them. */
  hostMates(name: string): string[] {
    const { first } = this.machine(name);
    return this.machines.filter((other) => other.first === first).map((other) => other.name);
  }

  /** Returns the names of the other machines. */
  others(name: string): string[] {
    return this.machines.map((machine) => machine.name).filter((other) => other !== name);
  }

  /**
   * Starts processes on these machines, and waits until their nodes run. By default, it starts all first nodes that have no
   * process, and the further nodes of their hosts.
   */
  async start(...names: readonly string[]): Promise<void> {
    await this.settle(this.#launch(names));
  }

  /** Starts processes without letting time pass, since a start may not succeed. */
  launch(...names: readonly string[]): void {
    this.#launch(names).catch(() => {});
  }

  #launch(names: readonly string[]): Promise<unknown> {
    const first = this.list.map(({ name }) => name);
    const further = this.machines.filter(
      (one) => one.first !== one.name && first.includes(one.first),
    );
    const all = this.#replacesSelf
      ? this.machines.map(({ name }) => name)
      : [...first, ...further.map(({ name }) => name)];
    const chosen = (names.length > 0 ? names : all).map((name) => this.machine(name));
    const starts = chosen
      .filter(({ isRunning }) => !isRunning)
      .map((machine) => {
        const isFirst = first.includes(machine.name);
        if (!isFirst && !this.#replacesSelf) return this.#join(machine);
        // The list names the nodes that were started first, with their present addresses.
        const list = this.list.map((entry) => this.machine(entry.name).peer);
        return machine.start(list, {
          initialGroups: this.#groups,
          initialReplicas: this.#replicas,
          ...(this.#replacesSelf && {
            join: this.machines.flatMap((one) => (one.first === one.name ? one.peer.address : [])),
            replaceSelf: true,
            processes: this.hostMates(machine.name).length,
          }),
        });
      });
    return Promise.all(starts);
  }

  /** Starts processes that join the cluster of the others. */
  async join(...names: readonly string[]): Promise<void> {
    await this.settle(Promise.all(names.map((name) => this.#join(this.machine(name)))));
  }

  #join(machine: Machine): Promise<void> {
    const others = this.machines.filter((other) => other !== machine);
    return machine.start([], { join: others.map(({ peer }) => peer.address) });
  }

  /** The newest map of all nodes; undefined if no node has one. */
  get map(): ClusterMap | undefined {
    let newest: ClusterMap | undefined;
    for (const { node } of this.#machines) {
      if (node && node.map.number > (newest?.number ?? 0)) newest = node.map;
    }
    return newest;
  }

  /** Whether every running node knows the map and every group has a leader that can answer. */
  get isReady(): boolean {
    const nodes = this.machines.filter(({ isRunning }) => isRunning).map(({ node }) => node);
    if (nodes.length === 0 || nodes.some((node) => !node || node.map.number === 0)) return false;
    const groups = nodes[0]?.map.groups ?? [];
    const led = new Set<number>();
    for (const node of nodes) {
      for (const replica of node?.replicas.all() ?? []) {
        if (replica.isCurrent) led.add(replica.group);
      }
    }
    return led.size === groups.length;
  }

  /** The machine whose node leads a group, if exactly one claims to. */
  leader(group: number): Machine | undefined {
    const leaders = this.machines.filter(
      ({ isRunning, node }) => isRunning && node?.replicas.get(group)?.isLeader,
    );
    return leaders.length === 1 ? leaders[0] : undefined;
  }

  run(durationMs: number): Promise<void> {
    return this.time.pass(durationMs);
  }

  /** Lets time pass until the condition is true. Rejects if it does not become true. */
  async until(condition: () => boolean, limitMs = TIMEOUT_MS): Promise<void> {
    if (await this.time.runUntil(condition, limitMs)) return;
    throw new Error(`it did not come to pass within ${limitMs} ms: ${condition}`);
  }

  settle<T>(promise: Promise<T>, limitMs = TIMEOUT_MS): Promise<T> {
    return this.time.settle(promise, limitMs);
  }

  kill(name: string): void {
    this.machine(name).kill();
  }

  powerOff(...names: readonly string[]): void {
    for (const name of names) this.machine(name).powerOff();
  }

  pause(name: string): void {
    this.machine(name).process?.pause();
  }

  /** Suspends a machine until {@link resume}. It is cut off from the network until {@link heal}. */
  suspend(name: string): void {
    this.isolate(name);
    this.machine(name).process?.suspend();
  }

  resume(name: string): void {
    this.machine(name).process?.resume();
  }

  stop(name: string): Promise<void> {
    return this.settle(this.machine(name).stop());
  }

  /** Swaps the host names of two machines when both have started again. */
  swapHosts(a: string, b: string): void {
    const [one, other] = [this.machine(a), this.machine(b)];
    [one.host, other.host] = [other.host, one.host];
    this.network.hosts.set(one.host, a).set(other.host, b);
  }

  /** Cuts one machine off from all others in both directions. */
  isolate(name: string): void {
    this.network.partition([name], this.others(name));
  }

  partition(...sets: readonly (readonly string[])[]): void {
    this.network.partition(...sets);
  }

  heal(): void {
    this.network.heal();
  }

  /** The processes that exited because of a broken invariant or a failed disk. There must be none. */
  get failures(): readonly Exit[] {
    return this.allMachines.flatMap(({ exits }) => exits).filter(({ kind }) => kind === 'failed');
  }

  /** The hash of all events so far. */
  get trace(): string {
    return this.time.trace.hash;
  }
}
