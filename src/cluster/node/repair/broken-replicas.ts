import type { Clock } from '../../../base/ports/index.ts';
import type { ReplicaId } from '../../../raft/index.ts';
import type { GroupId, NodeName } from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { NodeStatus } from '../report/node-report.ts';

/** The interval at which the other nodes are asked how far they have applied, in milliseconds. */
const ASK_MS = 2_000;

export interface BrokenReplicasOptions {
  readonly replicas: Replicas;
  readonly clock: Clock;
  readonly self: NodeName;
  /** Undefined if the node does not answer. */
  readonly ask: (node: NodeName) => Promise<NodeStatus | undefined>;
  readonly fatal: (error: unknown) => void;
}

/**
 * Decides what happens to replicas that stopped by themselves (V7). If a majority of the group has applied more than such a replica, the
 * fault is in this replica, and it may be replaced under another id. If no majority has, the entry itself may be the cause. Then everything
 * stays as it is until an operator decides.
 */
export class BrokenReplicas {
  readonly #options: BrokenReplicasOptions;
  readonly #passed = new Set<ReplicaId>();
  #nextAt = 0;

  constructor(options: BrokenReplicasOptions) {
    this.#options = options;
  }

  /** The replicas that may be replaced. */
  *renewable(): Iterable<{ readonly group: GroupId; readonly replica: ReplicaId }> {
    for (const { replica } of this.#options.replicas.broken) {
      if (this.#passed.has(replica.id)) yield { group: replica.group, replica: replica.id };
    }
  }

  /** Must be called regularly. */
  tick(): void {
    const { replicas, clock, fatal } = this.#options;
    if (replicas.broken.length === 0 || clock.monotonic() < this.#nextAt) return;
    this.#nextAt = clock.monotonic() + ASK_MS;
    for (const { replica } of replicas.broken) {
      if (!this.#passed.has(replica.id)) this.#inspect(replica).catch(fatal);
    }
  }

  async #inspect(replica: Replica): Promise<void> {
    const { group, id, state } = replica;
    const { replicas, self, ask } = this.#options;
    const members = replicas.members(group);
    const others = members.flatMap((member) => replicas.nodeOf(group, member) ?? []);
    const said = await Promise.all(others.filter((node) => node !== self).map((node) => ask(node)));
    const leads = (status: NodeStatus | undefined) => statusIn(status, group)?.isLeader ?? false;
    if (!said.some(leads)) replica.callElection();
    const hasPassed = (status: NodeStatus | undefined) =>
      (statusIn(status, group)?.applied ?? 0) > state.appliedIndex;
    if (2 * said.filter(hasPassed).length > members.length) this.#passed.add(id);
  }
}

/** The message that explains the reason to the operator. The entry has the form that `--skip-entry` of `flotilla start` accepts. */
export function causeText({ group, unappliable }: Replica, reason: string): string {
  if (!unappliable) return reason;
  const { index, term } = unappliable;
  return `${reason} (while it applied an entry; should all replicas of the group stop there: --skip-entry ${group}:${index}:${term})`;
}

function statusIn(status: NodeStatus | undefined, group: GroupId) {
  return status?.groups.find(({ id }) => id === group);
}
