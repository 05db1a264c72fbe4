import { invariant } from '../../../base/invariant/index.ts';
import type { NodeName, TransferJob } from '../../../state/controller/index.ts';
import { JobBase } from '../job-base.ts';

/** With several shares for each node, a fast node takes more of them, and the work of a lost one is spread over the others. */
export const SHARES_PER_NODE = 4;
/** A node renews its lease on a share after this long without a checkpoint. */
export const RENEWAL_MS = 5_000;
/** A lease survives a renewal that is lost in an election. */
const LEASE_MS = 4 * RENEWAL_MS;
/** How long an import waits for the word of nodes that are away, as for a restart. */
export const ABSENCE_MS = 3 * LEASE_MS;

/**
 * Watches the nodes that have shares of imports and exports. The controller's leader ends the leases of silent nodes. The other nodes only take the time, so that
 * it does not begin again with each leader.
 */
export class ShareLeases extends JobBase {
  /** The conditions that held in the last run, and since when. */
  #since = new Map<string, number>();
  #abandoned = new Set<string>();

  run(jobs: readonly TransferJob[]): void {
    const { map, leadsController } = this.node;
    const { clock, runner } = this.context;
    const [now, known] = [clock.monotonic(), this.#since];
    [this.#since, this.#abandoned] = [new Map(), new Set()];
    const ageOf = (condition: string) => {
      const since = known.get(condition) ?? now;
      this.#since.set(condition, since);
      return now - since;
    };
    for (const job of jobs) {
      const { id, sharing, end } = job;
      if (!sharing || end) continue;
      for (const [index, { node, renewals }] of sharing.shares.entries()) {
        if (
          node !== undefined &&
          ageOf(`${id} ${index} ${renewals}`) >= LEASE_MS &&
          leadsController
        )
          runner.begin(`lease ${id} ${index}`, () => this.#expire(job, node, renewals));
      }
      if (!sharing.failure || !leadsController) continue;
      const left = map.nodes.filter(({ name }) => !sharing.declinedBy.includes(name));
      const areAway = left.every(({ name }) => this.node.levelOf(name) === undefined);
      if (left.length === 0 || (areAway && ageOf(id) >= ABSENCE_MS)) this.#abandoned.add(id);
    }
  }

  /** On the controller's leader: whether no node is left that could do the work. */
  isAbandoned({ id }: TransferJob): boolean {
    return this.#abandoned.has(id);
  }

  async #expire(
    { id, kind, tableName }: TransferJob,
    node: NodeName,
    renewals: number,
  ): Promise<void> {
    const { controller, events } = this.context;
    const outcome = await controller.command({ kind: 'release-share', id, node, renewals });
    if (outcome?.kind !== 'done') return;
    const message = `${node} is silent, and another node takes its share of the ${kind} ${id} of table ${tableName}`;
    invariant(kind !== 'bulk-put', 'a bulk put has shares');
    events.record(`${kind}-reassigned`, message);
  }
}
