import type { Clock } from '../../base/ports/index.ts';
import {
  type ClusterMap,
  holdersOf,
  hostsIn,
  type NodeName,
} from '../../state/controller/index.ts';
import type { Peers } from '../wire/index.ts';
import type { Replicas } from './hosting/replicas.ts';

/** Requests wait for an election, so that a node stays ready for this long without leaders. Milliseconds. */
const ELECTION_MS = 3_000;

/**
 * Decides whether requests would be answered through this node (O1). A few groups without a leader do not count against it. They fail
 * through every node alike, and a balancer that gave up all nodes would take the other groups away, too.
 */
export class Readiness {
  readonly #self: NodeName;
  readonly #clock: Clock;
  readonly #peers: Pick<Peers, 'isUp'>;
  readonly #replicas: Replicas;
  #ledAt = Number.NEGATIVE_INFINITY;

  constructor(self: NodeName, clock: Clock, peers: Pick<Peers, 'isUp'>, replicas: Replicas) {
    this.#self = self;
    this.#clock = clock;
    this.#peers = peers;
    this.#replicas = replicas;
  }

  isReady(map: ClusterMap): boolean {
    this.tick();
    return this.#clock.monotonic() - this.#ledAt < ELECTION_MS && this.#reachesMajority(map);
  }

  /** Takes note if at least half of the data groups on this node have a leader. Must be called regularly once the replicas are open. */
  tick(): void {
    let balance = 0;
    for (const { replica } of this.#replicas.allData()) {
      // A replica that has yet to be added to its group knows nothing of it.
      if (replica.raft.config.incoming.length > 0) balance += replica.leader === 0 ? -1 : 1;
    }
    if (balance >= 0) this.#ledAt = this.#clock.monotonic();
  }

  /** Whether the node is connected to most hosts that have replicas. Those that were drained or replaced are not missed. */
  #reachesMajority({ nodes, groups }: ClusterMap): boolean {
    const holders = [...new Set(groups.flatMap(holdersOf))];
    const reached = holders.filter((name) => name === this.#self || this.#peers.isUp(name));
    const hostOf = hostsIn(nodes);
    return 2 * new Set(reached.map(hostOf)).size > new Set(holders.map(hostOf)).size;
  }
}
