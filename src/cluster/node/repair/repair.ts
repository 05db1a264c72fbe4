import type { GroupId, NodeName } from '../../../state/controller/index.ts';
import type { StateDigest } from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';
import type { NodeStatus } from '../status/status.ts';
import { BrokenReplicas, brokenText } from './broken-replicas.ts';
import { OwnFaults, type OwnFaultsOptions } from './own-faults.ts';
import { type Difference, StateComparison } from './state-comparison.ts';

export interface RepairOptions extends Omit<OwnFaultsOptions, 'comparison'> {
  readonly services: {
    askForStatus(node: NodeName, tables: []): Promise<NodeStatus | undefined>;
    askForDigests(node: NodeName, group: GroupId): Promise<readonly StateDigest[] | undefined>;
    tellDifference(node: NodeName, difference: Difference): void;
  };
}

/** Assembles the parts that find replicas which cannot be trusted, on this node and on others. */
export class Repair {
  readonly broken: BrokenReplicas;
  readonly comparison: StateComparison;
  readonly faults: OwnFaults;
  readonly #options: RepairOptions;

  constructor(options: RepairOptions) {
    const { self, replicas, services } = options;
    const { clock, fatal } = options.node;
    this.#options = options;
    this.broken = new BrokenReplicas({
      self,
      replicas,
      clock,
      ask: (node) => services.askForStatus(node, []),
      fatal,
    });
    this.comparison = new StateComparison({
      self,
      replicas,
      clock,
      ask: (node, group) => services.askForDigests(node, group),
      tell: (node, difference) => services.tellDifference(node, difference),
    });
    this.faults = new OwnFaults({ ...options, comparison: this.comparison });
  }

  tick(): void {
    this.comparison.tick();
    this.broken.tick();
  }

  /** A replica of this node has stopped by itself (V7). */
  onBroken(replica: Replica, error: unknown): void {
    const { replicas, node } = this.#options;
    const text = brokenText(replica, error instanceof Error ? error.message : String(error));
    replicas.onBroken(replica, text);
    node.notice(text);
    node.onBroken?.(error);
  }
}
