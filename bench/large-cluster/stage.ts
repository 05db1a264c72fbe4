import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type { Machine, World } from '../../src/sim/index.ts';
import type { ClusterMap, ControllerCommand } from '../../src/state/controller/index.ts';
import type { Built } from '../harness/built.ts';

const ZONES = ['a', 'b', 'c'];
/** Conditions that look at all nodes or groups are examined at this interval of virtual time. */
const POLL_MS = 250;
const PHASE_MS_MAX = 10 * 60_000;
/** It is longer than a zone stays away, and short enough to be simulated. */
export const REPLACE_AFTER_MS = 15_000;
const GROUPS_PER_COMMAND = 500;

/** A simulated cluster of hosts in three zones, and what an operator does with it. */
export class Stage {
  readonly world: World;
  readonly #processes: number;

  constructor(sim: Built, hosts: number, processes: number, seed: number) {
    this.#processes = processes;
    this.world = new sim.World({
      seed,
      host: sim.nodeHost(),
      isStrict: true,
      sharesMaps: true,
      nodes: hosts,
      processes: new Array(hosts).fill(processes),
      zones: Array.from({ length: hosts }, (_, i) => ZONES[i % ZONES.length] as string),
      store: new sim.SimStore(seed),
      replaceAfterMs: REPLACE_AFTER_MS,
    });
  }

  get map(): ClusterMap {
    const { map } = this.world;
    if (!map) throw new Error('no node has a map');
    return map;
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const { world } = this;
    for (const end = world.time.now + PHASE_MS_MAX; !isDone(); await world.run(POLL_MS)) {
      const [failure] = world.failures;
      if (failure) throw failure.error;
      if (world.time.now > end) throw new Error(`timed out waiting until ${what}`);
    }
  }

  /** Waits until all groups have leaders, and the map has stayed the same for longer than the controller's leader needs for its next plan. */
  async rest(): Promise<void> {
    let [known, since] = [undefined as ClusterMap | undefined, 0];
    await this.until('the cluster rests', () => {
      const { map, time } = this.world;
      if (map?.groups !== known?.groups || map?.tables !== known?.tables) since = time.now;
      known = map;
      return (
        time.now - since >= 4 * POLL_MS &&
        map?.level === NEWEST_LEVEL &&
        map.groups.every(({ changing }) => !changing) &&
        map.tables.every(({ status, copies }) => status === 'ACTIVE' && !copies) &&
        map.tables.every(({ shards }) => shards.every(({ movingTo }) => movingTo === 0)) &&
        this.world.isReady
      );
    });
  }

  async form(): Promise<void> {
    this.world.launch();
    await this.#untilMembers();
    await this.rest();
  }

  async #untilMembers(): Promise<void> {
    const { machines } = this.world;
    await this.until('all nodes have joined', () =>
      machines.every(({ node }) => node?.map.nodes.some(({ name }) => name === node.self)),
    );
  }

  /** Adds groups up to this number, as the growth of the data would. Each has one replica in each zone, and the nodes take turns. */
  async addGroups(upTo: number): Promise<void> {
    const { nodes, groups } = this.map;
    const zones = ZONES.map((zone) => nodes.filter((node) => node.zone === zone));
    const first = (groups.at(-1)?.id ?? 0) + 1;
    const added = Array.from({ length: Math.max(0, upTo - (groups.length - 1)) }, (_, i) => {
      // With each pass through a zone, its nodes get other partners.
      const names = zones.map((own, k) => own[(i + k * Math.floor(i / own.length)) % own.length]);
      const leader = Math.floor(i / (zones[0]?.length ?? 1)) % ZONES.length;
      const turned = [...names.slice(leader), ...names.slice(0, leader)];
      return { id: first + i, nodes: turned.flatMap((node) => node?.name ?? []) };
    });
    for (let at = 0; at < added.length; at += GROUPS_PER_COMMAND)
      await this.command({ kind: 'join', groups: added.slice(at, at + GROUPS_PER_COMMAND) });
    await this.rest();
  }

  /** Repeats the command until the controller has carried it out. */
  async command(command: ControllerCommand): Promise<void> {
    for (;;) {
      await this.until('the controller has a leader', () => !!this.world.leader(0)?.node);
      const { node } = this.world.leader(0) as Machine;
      const asked = node?.askController(node.self, { kind: 'command', command }, PHASE_MS_MAX);
      const reply = asked && (await this.world.settle(asked));
      if (reply?.kind !== 'outcome') await this.world.run(POLL_MS);
      else if (reply.outcome.kind === 'refused') throw new Error(reply.outcome.reason);
      else return;
    }
  }

  /** The number of replicas that these nodes have or are losing. */
  replicasOn(names: readonly string[]): number {
    const among = new Set(names);
    const all = this.map.groups.flatMap(({ replicas, leaving }) => [...replicas, ...leaving]);
    return all.filter(({ node }) => among.has(node)).length;
  }

  /** Waits until other nodes have all replicas of a host, and removes it. */
  async remove(host: string): Promise<void> {
    const names = this.world.hostMates(host);
    await this.until(`${host} has no replicas`, () => this.replicasOn(names) === 0);
    for (const name of names) this.world.takeAway(name);
    await this.command({ kind: 'remove-node', node: host });
    await this.rest();
  }

  /** Resolves with the names of the nodes of the new host. */
  async addHost(zone: string): Promise<string[]> {
    const names = this.world.addHost(this.#processes, zone).map(({ name }) => name);
    this.world.launch(...names);
    await this.#untilMembers();
    await this.rest();
    return names;
  }

  async restart(names: readonly string[]): Promise<void> {
    this.world.launch(...names);
    await this.#untilMembers();
    await this.rest();
  }
}
