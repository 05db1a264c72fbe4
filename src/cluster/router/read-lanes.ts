import type { Clock } from '../../base/ports/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  type NodeName,
  REPLICAS,
  replicasWanted,
} from '../../state/controller/index.ts';
import type { Cluster } from './cluster.ts';

/** How often each node chooses its lane. More passes hardly improve the result. */
const PASSES = 4;
/** A router is busy if it sends this many reads to other nodes within the window. A single client cannot do that. */
const BUSY_READS = 32;
const WINDOW_MS = 10;
/** After a replica has failed to answer, the reads of its group go to the leader for this many milliseconds. */
const AVOID_MS = 5_000;

/**
 * Chooses the replica for the reads of a group that has none on this node: the one in the node's zone, or in a busy router's lane.
 *
 * If each read went to its group's leader, every node would exchange a few messages with every other one, and frames would cost more than
 * the reads in them. So with three replicas the nodes are divided into three lanes, such that nearly every group has a replica in each, and a node reads within
 * its lane. It then has a third of the peers, its requests share frames with its responses, and each replica gets a third of the reads.
 */
export class ReadLanes {
  readonly #cluster: Cluster;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #avoidedUntil = new Map<GroupId, number>();
  #layout: Pick<ClusterMap, 'nodes' | 'groups'> | undefined;
  #inLane: ReadonlyMap<GroupId, NodeName> | undefined;
  #inZone: ReadonlyMap<GroupId, NodeName> = new Map();
  #windowAt = Number.NEGATIVE_INFINITY;
  #reads = 0;
  #wasBusy = false;

  constructor(cluster: Cluster, clock: Pick<Clock, 'monotonic'>) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  /** Must be called once for each such read. Undefined if the read should go to the leader. */
  choose(group: GroupId): NodeName | undefined {
    if (!this.#isBusy(this.#clock.monotonic())) return undefined;
    this.#followMap();
    this.#inLane ??= replicasInLane(this.#cluster.map, this.#cluster.self);
    return this.#ifUsable(group, this.#inLane.get(group));
  }

  /** Undefined if the zone of this node has no usable replica, or if all replicas are in it. */
  inZone(group: GroupId): NodeName | undefined {
    this.#followMap();
    return this.#ifUsable(group, this.#inZone.get(group));
  }

  /** The replica that was chosen has not answered a read. */
  avoid(group: GroupId): void {
    this.#avoidedUntil.set(group, this.#clock.monotonic() + AVOID_MS);
  }

  #followMap(): void {
    const { map, self } = this.#cluster;
    const { nodes, groups } = map;
    if (this.#layout?.groups === groups && this.#layout.nodes === nodes) return;
    this.#layout = { nodes, groups };
    this.#inLane = undefined;
    this.#inZone = replicasInZone(map, self);
  }

  #ifUsable(group: GroupId, node: NodeName | undefined): NodeName | undefined {
    if (node === undefined) return undefined;
    const isAvoided =
      this.#clock.monotonic() < (this.#avoidedUntil.get(group) ?? Number.NEGATIVE_INFINITY);
    return !isAvoided && this.#cluster.isFit?.(node) ? node : undefined;
  }

  #isBusy(now: number): boolean {
    const passedMs = now - this.#windowAt;
    if (passedMs >= WINDOW_MS) {
      this.#wasBusy = this.#reads >= BUSY_READS && passedMs < 2 * WINDOW_MS;
      this.#windowAt = now;
      this.#reads = 0;
    }
    return ++this.#reads >= BUSY_READS || this.#wasBusy;
  }
}

/** A replica in the zone of this node for each group that also has some elsewhere. Groups that change their members are left out. */
function replicasInZone({ nodes, groups }: ClusterMap, self: NodeName): Map<GroupId, NodeName> {
  const own = nodes.find(({ name }) => name === self)?.zone;
  const near = new Set(nodes.filter(({ zone }) => zone === own).map(({ name }) => name));
  const chosen = new Map<GroupId, NodeName>();
  if (near.size === nodes.length) return chosen;
  // The nodes of a zone that has two replicas of a group do not all read the same one.
  const turn = [...near].indexOf(self);
  for (const { id, replicas, changing } of groups) {
    const inZone = replicas.filter(({ node }) => near.has(node));
    const replica = inZone[turn % inZone.length];
    if (replica && !changing && inZone.length < replicas.length) chosen.set(id, replica.node);
  }
  return chosen;
}

/**
 * The replica of each group that serves the lane of this node. If two replicas are in one lane, the second serves the lane that has none, so
 * that their loads stay equal. Groups that change their members are left out, since a new replica may be empty.
 */
export function replicasInLane(map: ClusterMap, self: NodeName): Map<GroupId, NodeName> {
  const all = Array.from({ length: Math.max(REPLICAS, replicasWanted(map)) }, (_, lane) => lane);
  const lanes = lanesOf(map, all.length);
  const own = lanes.get(self) ?? 0;
  const chosen = new Map<GroupId, NodeName>();
  for (const { id, replicas, changing } of map.groups) {
    if (changing) continue;
    const nodes = replicas.map(({ node }) => node);
    const seats = all.map((lane) => nodes.find((node) => lanes.get(node) === lane));
    const spare = nodes.filter((node) => !seats.includes(node));
    const node = seats.map((seat) => seat ?? spare.shift())[own];
    if (node !== undefined) chosen.set(id, node);
  }
  return chosen;
}

/**
 * There is a lane for each replica of a group. As many zones are the lanes, so that reads stay in their zone. Otherwise, each node in turn takes the lane that is least used by the
 * nodes with which it shares groups, and the smallest lane in a tie. All nodes compute the same from the same map.
 */
function lanesOf({ nodes, groups }: ClusterMap, count: number): Map<NodeName, number> {
  const zones = [...new Set(nodes.map(({ zone }) => zone))];
  if (zones.length === count) {
    return new Map(nodes.map(({ name, zone }) => [name, zones.indexOf(zone)]));
  }
  const partners = new Map<NodeName, NodeName[]>();
  for (const { id, replicas } of groups) {
    if (id === CONTROLLER_GROUP) continue;
    const names = replicas.map(({ node }) => node);
    for (const name of names) {
      partners.getOrInsert(name, []).push(...names.filter((other) => other !== name));
    }
  }
  const lanes = new Map<NodeName, number>();
  const sizes = Array.from({ length: count }, () => 0);
  for (let pass = 0; pass < PASSES; pass++) {
    for (const [name, others] of partners) {
      const before = lanes.get(name);
      if (before !== undefined) sizes[before] = (sizes[before] ?? 0) - 1;
      const ranks = sizes.map(
        (size, lane) =>
          nodes.length * others.filter((other) => lanes.get(other) === lane).length + size,
      );
      const lane = ranks.indexOf(Math.min(...ranks));
      lanes.set(name, lane);
      sizes[lane] = (sizes[lane] ?? 0) + 1;
    }
  }
  return lanes;
}
