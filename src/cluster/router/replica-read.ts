import type { Hash64 } from '../../base/bytes/index.ts';
import type { NodeName, ShardRecord } from '../../state/controller/index.ts';
import type { GroupReply } from '../../state/store/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import type { IndexWait } from './indexes/index-waits.ts';
import type { OwnWrites } from './own-writes.ts';
import type { RetryState } from './retry-state.ts';
import type { RouterMemory } from './shard-request.ts';

/**
 * An eventually consistent read waits this long for a replica that has the writes of this node, in milliseconds. Then it accepts any
 * replica.
 */
const INSISTS_MS = 1_000;

type Preference = 'nearest' | 'leader';

/**
 * The state of one read: which replica is asked next, and whether that replica must ask its leader
 * first. An eventually consistent read needs this only if the replica may lack a write that this
 * node has acknowledged (D2), or the entries that such a write has in a global index (D3).
 */
export class ReplicaRead {
  readonly #client: ClusterClient;
  readonly #writes: OwnWrites;
  readonly #isConsistent: boolean;
  readonly #wait: IndexWait | undefined;
  readonly #prefers: Preference;
  #group = 0;
  #replica: NodeName | undefined;
  /** Whether the replica was chosen by its zone or its lane. */
  #isInLane = false;
  #near: NodeName | undefined;
  #confirms = false;
  #latest = 0;
  #deliveries = 0;
  /** A replica has waited for a lock, so that its group has a leader. */
  #wasLocked = false;

  constructor(
    { client, ownWrites }: RouterMemory,
    isConsistent: boolean,
    wait?: IndexWait,
    prefers: Preference = 'nearest',
  ) {
    this.#prefers = prefers;
    this.#client = client;
    this.#writes = ownWrites;
    this.#isConsistent = isConsistent;
    this.#wait = wait;
  }

  /**
   * Chooses the replica for the next attempt. `hash` is undefined if the read covers more than one
   * partition key.
   */
  turnTo(
    { group, movingTo }: Pick<ShardRecord, 'group' | 'movingTo'>,
    hash: Hash64 | undefined,
    attempts: RetryState,
  ): void {
    this.#group = group;
    const inLane = this.#inLane(movingTo !== 0, hash, attempts);
    this.#isInLane = inLane !== undefined;
    if (inLane !== undefined) attempts.redirect(inLane);
    const client = this.#client;
    this.#replica =
      this.#prefers === 'leader'
        ? client.leaders.next(group, client.routing.replicas(group), attempts)
        : client.nextReplica(group, attempts);
    this.#confirms =
      this.#isConsistent || !this.#hasAll(movingTo !== 0, hash, attempts) || !this.#hasEntries();
    this.#latest = this.#writes.latest(group);
    this.#deliveries = this.#writes.deliveries;
  }

  get group(): number {
    return this.#group;
  }

  get replica(): NodeName | undefined {
    return this.#replica;
  }

  /** Whether the replica must ask its leader before it answers. */
  get consistent(): boolean {
    return this.#confirms;
  }

  hear(reply: GroupReply, attempts: RetryState): void {
    // A replica that is behind, for example because it is new, names the leader.
    if (reply.kind === 'not-leader' && reply.leader !== '') {
      this.#client.leaders.learn(this.#group, reply, attempts);
    }
    if (reply.kind === 'locked') this.#wasLocked = true;
    const isAnswer =
      reply.kind === 'item' ||
      reply.kind === 'page' ||
      reply.kind === 'records' ||
      reply.kind === 'hits';
    if (this.#isInLane && !isAnswer && reply.kind !== 'locked')
      this.#client.lanes.avoid(this.#group);
    if (!isAnswer || !this.#confirms || this.#replica === undefined) return;
    this.#writes.confirm(this.#replica, this.#group, this.#latest, this.#replica === this.#near);
    this.#writes.confirmDeliveries(this.#replica, this.#group, this.#deliveries);
  }

  /**
   * The replica for a first attempt, if it is not the usual one. A read is not sent to that of the lane if this would make it a consistent
   * one. The replica in this zone is worth it, since the leader may be far away, and the next reads then need not ask it.
   */
  #inLane(isMoving: boolean, hash: Hash64 | undefined, attempts: RetryState): NodeName | undefined {
    const { cluster, routing, lanes } = this.#client;
    const group = this.#group;
    if (this.#prefers === 'leader' || isMoving || attempts.asked !== undefined) return undefined;
    if (routing.replicas(group).includes(cluster.self)) return undefined;
    this.#near = lanes.inZone(group);
    if (this.#near !== undefined) return this.#near;
    const node = lanes.choose(group);
    if (node === undefined || this.#isConsistent) return node;
    return this.#writes.isIn(node, group, hash) ? node : undefined;
  }

  #hasEntries(): boolean {
    const wait = this.#wait;
    if (!wait || this.#replica === undefined) return true;
    return this.#writes.hasDelivery(this.#replica, this.#group, wait.delivery) || wait.givesUp();
  }

  #hasAll(isMoving: boolean, hash: Hash64 | undefined, attempts: RetryState): boolean {
    if (this.#replica === undefined) return true;
    // While a shard moves, its next group may have acknowledged writes that this group never
    // receives.
    if (!isMoving && this.#writes.isIn(this.#replica, this.#group, hash)) return true;
    if (attempts.ageMs < INSISTS_MS) return false;
    if (!this.#wasLocked) this.#writes.forget(this.#group);
    return true;
  }
}
