import { invariant } from '../../../base/invariant/index.ts';
import type { NodeRecord } from '../../../state/controller/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import { NO_CLUSTER, type Peers } from '../../wire/index.ts';
import type { ControllerRequests } from '../controller/controller-requests.ts';
import type { Replicas } from '../hosting/replicas.ts';
import { addressesIn, nodesByName } from '../lists/node-lists.ts';
import type { NodeOptions } from '../options.ts';
import { refusingFullDisk } from '../records/identity.ts';
import { type Roster, rosterOf, writeRoster } from '../records/roster.ts';
import { addressesToJoin } from './cluster-discovery.ts';
import { type Formation, removedText } from './formation.ts';
import { joinCluster } from './joining.ts';
import { ReplicaHolders } from './replica-holders.ts';

export interface MembershipOptions {
  readonly node: Pick<
    NodeOptions,
    'initialCluster' | 'join' | 'peer' | 'clock' | 'disk' | 'refuse' | 'notice' | 'warn'
  >;
  readonly self: NodeRecord;
  readonly peers: Peers;
  readonly askController: ControllerRequests['ask'];
  readonly formation: Formation;
  readonly replicas: Replicas;
  readonly log: Pick<WriteAheadLog, 'isPrepared'>;
}

/** Connects this node to the nodes of the newest map, and stops it if it does not belong to them any more. */
export class Membership {
  readonly #holdings: ReplicaHolders;
  readonly #options: MembershipOptions;
  #stopped = false;
  /** The members by which the connections were last checked. */
  #nodes: Roster['nodes'] | undefined;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#holdings = new ReplicaHolders(options.self.name);
  }

  /** The node belongs to a cluster. Must be called once. */
  know(roster: Roster): void {
    this.#options.replicas.know(roster);
    this.follow();
  }

  /** Connects to the nodes of the newest map. A node that was removed stops (F26). */
  follow(): void {
    const { self, peers, formation, node, replicas } = this.#options;
    const { nodes, removed, groups } = replicas.roster;
    if (removed.some(({ incarnation }) => incarnation === self.incarnation)) {
      node.refuse(removedText(self, formation.record?.clusterId ?? NO_CLUSTER, nodes), true);
    }
    peers.follow(addressesIn(nodes));
    if (nodes !== this.#nodes) {
      this.#nodes = nodes;
      // The peer was accepted before it was replaced, or while this node was empty and could not judge it.
      peers.dropRefused(({ name, incarnation }) =>
        (nodesByName(nodes).get(name)?.incarnation ?? incarnation) === incarnation
          ? undefined
          : { reason: `node ${name} has another data directory`, isFinal: false },
      );
    }
    if (this.#holdings.follow(groups)) peers.keep(this.#holdings.interests);
  }

  /** Adds an empty node to a running cluster, however long that takes. */
  async join(): Promise<void> {
    const { self, peers, askController, formation, node, log } = this.#options;
    const map = await joinCluster({
      self,
      addresses: addressesToJoin(node),
      newcomer: formation.newcomer,
      clock: node.clock,
      peers,
      ask: askController,
      // One of the first nodes may get the record of the cluster meanwhile.
      isStopped: () => this.#stopped || formation.isDecided,
      isPrepared: () => log.isPrepared,
      refuse: node.refuse,
      notice: node.notice,
      warn: node.warn,
    });
    if (!map || this.#stopped || formation.isDecided) return;
    const isAdded = map.nodes.some(({ incarnation }) => incarnation === self.incarnation);
    invariant(isAdded, '[C7] a node joins by a map that does not have it');
    // The roster is written first, because the record of the cluster does not say which nodes have the controller.
    await formation.join({ clusterId: map.clusterId, nodes: map.nodes }, async () => {
      await refusingFullDisk(() => writeRoster(node.disk, rosterOf(map)));
      this.know(rosterOf(map));
    });
  }

  stop(): void {
    this.#stopped = true;
  }
}
