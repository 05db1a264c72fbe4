import type { Hash64 } from '../../base/bytes/index.ts';
import type { GroupId } from '../../state/controller/index.ts';
import type { StoragePlace } from '../../state/item/index.ts';
import type { Cluster } from './cluster.ts';

/**
 * The number of slots that the partition keys of a group share, 16 KB for each group. Must be a
 * power of two.
 */
const PLACES = 2_048;

/** The acknowledged writes of one group. All times are the group's session time. */
interface OfGroup {
  /** For each slot, the time of its last acknowledged write; 0 if there was none. */
  readonly times: Float64Array;
  /** The highest time in `times`. */
  latest: number;
  /** The node that acknowledged the latest write. Its replica has everything up to `reached`. */
  answerer: string;
  reached: number;
  /** The replica of this node has everything up to this time, as its leader has confirmed. */
  confirmed: number;
  /** The confirmed time for the replica that this node reads because it is in its zone. */
  near?: { readonly node: string; readonly confirmed: number };
}

/**
 * Knows which replicas have the writes that this router has acknowledged, so that no read through
 * this router is older than them (D2). A replica has a write if it answered it, if it has applied
 * an entry of a later session time, or if it has answered a consistent read since. Any other
 * replica is asked for a consistent read, which costs one message to the leader.
 */
export class OwnWrites {
  readonly #cluster: Cluster;
  readonly #groups = new Map<GroupId, OfGroup>();
  /** The items of acknowledged transactions that may still be locked: their number for each slot, and in all. */
  readonly #expected = new Uint32Array(PLACES);
  #expectedCount = 0;
  /** Counts the times at which global indexes were found to have applied writes of this router (D3). */
  #deliveries = 0;
  /** For each group and node, the deliveries before the last consistent read that the replica has answered. */
  readonly #withDeliveries = new Map<GroupId, Map<string, number>>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Records a write that was acknowledged by `node` and applied at `time`. */
  acknowledged(group: GroupId, { low }: Hash64, node: string, time: number): void {
    let known = this.#groups.get(group);
    if (!known) {
      const times = new Float64Array(PLACES);
      known = { times, latest: 0, answerer: node, reached: 0, confirmed: 0 };
      this.#groups.set(group, known);
    }
    let at = time;
    if (time > known.latest) known.answerer = node;
    // Two leaders may each have applied an entry at the same time. Only a later entry shows that a
    // replica has both.
    else if (node !== known.answerer) at += 0.5;
    if (node === known.answerer) known.reached = Math.max(known.reached, time);
    known.latest = Math.max(known.latest, at);
    const place = low & (PLACES - 1);
    known.times[place] = Math.max(known.times[place] as number, at);
  }

  /**
   * Records a transaction that is acknowledged before its items have changed. No replica counts as
   * having them until the result is called, so that reads wait for the locks (T4).
   */
  expect(places: readonly StoragePlace[]): () => void {
    const count = (step: number) => {
      this.#expectedCount += step * places.length;
      for (const { hash } of places) {
        const slot = hash.low & (PLACES - 1);
        this.#expected[slot] = (this.#expected[slot] as number) + step;
      }
    };
    count(1);
    return () => count(-1);
  }

  /**
   * Whether the replica on `node` has all acknowledged writes of this hash, or of the whole group
   * if `hash` is undefined.
   */
  isIn(node: string, group: GroupId, hash: Hash64 | undefined): boolean {
    if (this.#expectedCount > 0 && (!hash || this.#expected[hash.low & (PLACES - 1)])) return false;
    const known = this.#groups.get(group);
    if (!known) return true;
    const time = hash ? (known.times[hash.low & (PLACES - 1)] as number) : known.latest;
    if (time === 0 || (node === known.answerer && time <= known.reached)) return true;
    if (node !== this.#cluster.self)
      return node === known.near?.node && time <= known.near.confirmed;
    return time <= known.confirmed || time < (this.#cluster.sessionTime(group) ?? 0);
  }

  /** The time that a consistent read reaches if it begins now. {@link confirm} needs it. */
  latest(group: GroupId): number {
    return this.#groups.get(group)?.latest ?? 0;
  }

  /** Records that a node answered a consistent read that began at `latest`. */
  confirm(node: string, group: GroupId, latest: number, isNear = false): void {
    const known = this.#groups.get(group);
    if (!known) return;
    if (node === this.#cluster.self) known.confirmed = Math.max(known.confirmed, latest);
    else if (node === known.answerer) known.reached = Math.max(known.reached, latest);
    if (isNear) known.near = { node, confirmed: latest };
  }

  /** Records that the groups of global indexes have committed the entries of some writes. Returns the number of this delivery. */
  delivered(): number {
    return ++this.#deliveries;
  }

  /** The deliveries that a consistent read sees if it begins now. */
  get deliveries(): number {
    return this.#deliveries;
  }

  /** Records that a node answered a consistent read that began after this many deliveries. */
  confirmDeliveries(node: string, group: GroupId, deliveries: number): void {
    if (this.hasDelivery(node, group, deliveries)) return;
    const nodes = this.#withDeliveries.get(group) ?? new Map<string, number>();
    this.#withDeliveries.set(group, nodes.set(node, deliveries));
  }

  /** Whether the replica on `node` is known to have applied the entries of this delivery and all before. */
  hasDelivery(node: string, group: GroupId, delivery: number): boolean {
    return delivery <= (this.#withDeliveries.get(group)?.get(node) ?? 0);
  }

  /**
   * Forgets the writes of a group that has been without a leader for long, because its replicas
   * cannot be compared with one.
   */
  forget(group: GroupId): void {
    this.#groups.delete(group);
  }
}
