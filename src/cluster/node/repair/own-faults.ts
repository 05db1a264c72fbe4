import type { NodeName } from '../../../state/controller/index.ts';
import type { Hello, PeerRejection, Peers, Progress } from '../../wire/index.ts';
import type { Leaders } from '../hosting/leaders.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { Formation } from '../members/formation.ts';
import type { NodeOptions } from '../options.ts';
import { beginLineage } from '../records/lineage.ts';
import { isBefore, olderCopyText, type RollbackDetector } from '../records/rollback-detector.ts';
import { replicasOn } from '../records/roster.ts';
import { isOwnDifference, stopOnDivergence } from './difference.ts';
import type { Difference, StateComparison } from './state-comparison.ts';

export interface OwnFaultsOptions {
  readonly node: NodeOptions;
  readonly self: NodeName;
  readonly rollbacks: RollbackDetector;
  readonly peers: Peers;
  readonly formation: Formation;
  readonly replicas: Replicas;
  readonly leaders: Leaders;
  readonly comparison: StateComparison;
  readonly progress: () => Progress;
}

/**
 * Stops the node when its peers show that its own data cannot be trusted: its directory is an older copy of itself (F28), or its
 * replicas have other states than those of the other nodes (S3). Before that it records what the next start has to do.
 */
export class OwnFaults {
  readonly #options: OwnFaultsOptions;
  #isEnding = false;

  constructor(options: OwnFaultsOptions) {
    this.#options = options;
  }

  /** A peer is connected. Its hello says how far the logs of all nodes had come, as far as it knows. */
  onHello(hello: Hello): void {
    const { rollbacks, node, self, formation, peers } = this.#options;
    rollbacks.note(hello);
    const { witnessed = [] } = hello;
    const { incarnation } = node.identity;
    const isSuspicious = rollbacks.learn(
      witnessed.filter((one) => one.incarnation !== incarnation),
    );
    const own = witnessed.find((one) => one.incarnation === incarnation);
    const progress = this.#options.progress();
    if (own && own.run !== formation.run && isBefore(progress, own)) {
      const reason = olderCopyText(self, progress, own);
      this.onRefusal(hello.name, { reason, isFinal: false, forgot: own });
    }
    // A peer may have been accepted before this node learned that the peer's log had been longer.
    if (isSuspicious || rollbacks.checkPeer(hello))
      peers.dropRefused((other) => rollbacks.checkPeer(other));
  }

  /** A peer refuses this node. */
  onRefusal(name: NodeName, refusal: PeerRejection): void {
    const { node, self, formation, replicas } = this.#options;
    const { forgot, reason } = refusal;
    if (forgot === undefined) {
      formation.onRefusal(name, refusal);
      return;
    }
    if (this.#isEnding) return;
    this.#isEnding = true;
    const { disk, monitor, fatal } = node;
    const text = `${reason}, as ${name} remembers. What its replicas hold counts as damaged from now on`;
    monitor.events.record('node-rolled-back', text);
    const own = replicasOn(replicas.roster, self);
    beginLineage(disk, forgot, text, own).then(() => fatal(new Error(text)), fatal);
  }

  /** A leader says that a replica of this node differs from the majority. */
  onDifference(difference: Difference): void {
    const { node, comparison, replicas, leaders } = this.#options;
    // Only digests of this run count, because the replica may have been replaced since the leader asked.
    const said = comparison.digestsOf(difference.group);
    if (this.#isEnding || !isOwnDifference(difference, said, replicas)) return;
    this.#isEnding = true;
    stopOnDivergence(difference, node, () => leaders.stepAside()).then(node.fatal, node.fatal);
  }
}
