import type { Clock } from '../../base/ports/index.ts';
import { LEADERLESS_MS, PROBATION_MS } from '../../base/timing/index.ts';
import type { ClusterMap, NodeName } from '../../state/controller/index.ts';
import type { Peers } from '../wire/index.ts';
import type { Health } from './hosting/health.ts';
import type { Replicas } from './hosting/replicas.ts';
import { hostFinder } from './lists/node-lists.ts';
import { ReplicaHolders } from './members/replica-holders.ts';

/** A link that loses packets fails again and again. The peer's last report counts for this long, in milliseconds. */
const REPORT_LIFE_MS = PROBATION_MS / 2;

export interface ReadinessOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly peers: Pick<Peers, 'isUp' | 'isSuspect' | 'canLead'>;
  readonly replicas: Replicas;
  readonly health: Pick<Health, 'verdict' | 'isLost'>;
  readonly map: () => ClusterMap;
  /** See `NodeOptions.testSettings`. */
  readonly isLocal: boolean;
}

/**
 * Decides whether requests would succeed through this node (O1). A few groups without a leader do not count against it. They fail
 * through every node alike, and a balancer that ejected all nodes would make the other groups unavailable, too. For the same reason,
 * an unhealthy node rejects clients only while the healthy ones are a majority.
 */
export class Readiness {
  readonly #options: ReadinessOptions;
  #ledAt = Number.NEGATIVE_INFINITY;
  /** When any of its data groups last had a leader. It lies in the future until the first one has. */
  #anyLedAt = Number.POSITIVE_INFINITY;
  #isCutOff = false;
  #sickness: string | undefined;
  /** When each peer was last seen to be healthy, while this node is not. */
  readonly #healthyAt = new Map<NodeName, number>();
  /** Those of the map, which may be older than the roster. */
  readonly #holdings: ReplicaHolders;
  #hosts:
    | {
        readonly nodes: object;
        readonly holders: object;
        readonly byHost: readonly (readonly NodeName[])[];
      }
    | undefined;

  constructor(options: ReadinessOptions) {
    this.#options = options;
    this.#holdings = new ReplicaHolders(options.self);
  }

  get isReady(): boolean {
    this.tick();
    const isLed = this.#options.clock.monotonic() - this.#ledAt < LEADERLESS_MS;
    return (
      isLed && this.#reachesMajority && !this.#options.health.isLost && this.#sickness === undefined
    );
  }

  /** Whether the node has lost the majority and all leaders for longer than an election takes, as of the last tick. */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /** Why the node leaves clients to the others although it could serve them, as of the last tick. */
  get sickness(): string | undefined {
    return this.#sickness;
  }

  /**
   * Records whether at least half of the data groups on this node have a leader. Must be called regularly once the replicas are
   * open.
   */
  tick(): void {
    const { replicas, clock, health, isLocal } = this.#options;
    const now = clock.monotonic();
    let balance = 0;
    for (const { replica } of replicas.allData()) {
      // A replica that has yet to be added to its group knows nothing of it.
      if (replica.raft.config.incoming.length > 0) balance += replica.leader === 0 ? -1 : 1;
      if (replica.leader !== 0) this.#anyLedAt = now;
    }
    if (balance >= 0) this.#ledAt = now;
    if (isLocal) return;
    this.#isCutOff = now - this.#anyLedAt >= LEADERLESS_MS && !this.#reachesMajority;
    const { verdict } = health;
    if (!verdict) this.#healthyAt.clear();
    const isSpared = verdict && this.#mostHostsHave((name) => this.#isHealthy(name, now));
    this.#sickness = isSpared && verdict.isSick ? verdict.reason : undefined;
  }

  /** Must be called when no process listens at the address of a peer. */
  onExit(name: NodeName): void {
    this.#healthyAt.delete(name);
  }

  #isHealthy(name: NodeName, now: number): boolean {
    const { peers } = this.#options;
    if (peers.canLead(name)) this.#healthyAt.set(name, now);
    else if (peers.isUp(name) && !peers.isSuspect(name)) this.#healthyAt.delete(name);
    return now - (this.#healthyAt.get(name) ?? Number.NEGATIVE_INFINITY) < REPORT_LIFE_MS;
  }

  get #reachesMajority(): boolean {
    const { self, peers } = this.#options;
    return this.#mostHostsHave((name) => name === self || peers.isUp(name));
  }

  /** Only the hosts with replicas count. Drained and replaced hosts are ignored. */
  #mostHostsHave(matches: (node: NodeName) => boolean): boolean {
    const { nodes, groups } = this.#options.map();
    this.#holdings.follow(groups);
    const { holders } = this.#holdings;
    if (this.#hosts?.nodes !== nodes || this.#hosts.holders !== holders) {
      const byHost = Map.groupBy(holders, hostFinder(nodes));
      this.#hosts = { nodes, holders, byHost: [...byHost.values()] };
    }
    const { byHost } = this.#hosts;
    return 2 * byHost.filter((names) => names.some(matches)).length > byHost.length;
  }
}
