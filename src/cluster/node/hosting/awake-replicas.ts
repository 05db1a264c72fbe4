import { type NodeName, REPLICAS } from '../../../state/controller/index.ts';
import type { Priorities, Replica } from '../../group/index.ts';
import type { Replicas } from './replicas.ts';

/** A quiesced replica's memory and log are compacted at this interval in ticks, which is once a second. */
const TRIMMING_TICKS = 10;

/**
 * Knows which replicas of the node are awake, so that a tick only costs what these need. A replica is woken when something happens to it,
 * and when the connection changes to a node that has its leader, or a follower if it leads itself (G19).
 */
export class AwakeReplicas {
  readonly #replicas: Replicas;
  readonly #priorities: Priorities;
  readonly #isGone: (node: NodeName) => boolean;
  readonly #awake = new Set<Replica>();
  #ticks = 0;

  constructor(replicas: Replicas, priorities: Priorities, isGone: (node: NodeName) => boolean) {
    this.#isGone = isGone;
    this.#replicas = replicas;
    this.#priorities = priorities;
  }

  /** Something happened to the replica. It gets ticks until it is at rest. */
  add(replica: Replica): void {
    this.#awake.add(replica);
  }

  tick(): void {
    this.#ticks++;
    this.#priorities.tick();
    for (const replica of [...this.#awake]) {
      replica.tick();
      if (replica.isAtRest) this.#awake.delete(replica);
    }
    let number = this.#ticks;
    for (const replica of this.#replicas.all()) {
      if (number++ % TRIMMING_TICKS === 0 && !this.#awake.has(replica)) replica.tickLogTrimming();
    }
  }

  /** The connection to a node is lost, or could not be made. `refused` means that the node's process is gone (R10). */
  onDown(node: NodeName, refused: boolean): void {
    this.#eachBetween(node, (replica, there) => replica.reportUnreachable(there, refused));
    this.#skipTurns();
  }

  /** The link to a node has become suspect, so that its followers here begin an election (R11). */
  onSuspect(node: NodeName): void {
    this.#eachBetween(node, (replica) =>
      replica.isLeader ? replica.wake() : replica.forgetLeader(),
    );
    this.#skipTurns();
  }

  /** A node has become silent, or is connected again and may have forgotten everything. */
  onChange(node: NodeName): void {
    this.#eachBetween(node, (replica) => replica.wake());
  }

  /** A group of five can elect a leader although a follower is gone, too. The others must not wait for that one to campaign. */
  #skipTurns(): void {
    for (const replica of this.#replicas.all()) {
      const { incoming } = replica.raft.config;
      if (replica.leader !== 0 || replica.isClosed || incoming.length <= REPLICAS) continue;
      for (const { id } of incoming) {
        const node = this.#replicas.nodeOf(replica.group, id);
        if (node === undefined || this.#isGone(node)) replica.skipTurnOf(id);
      }
    }
  }

  /**
   * Calls `act` for each replica that leads a group with a replica on the node, or follows a leader there. `there` is the replica on that
   * node.
   */
  #eachBetween(node: NodeName, act: (replica: Replica, there: number) => void): void {
    for (const replica of this.#replicas.all()) {
      const there = this.#replicas.replicaOn(replica.group, node);
      if (there === undefined) continue;
      if (replica.isLeader || replica.leader === there) act(replica, there);
    }
  }
}
