import type { Semaphore } from '../../../base/budgets/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { Command, TransferJob } from '../../../state/controller/index.ts';
import { hasShareFor } from '../../../state/controller/index.ts';
import { TransferError } from '../../backups/index.ts';
import type { StoreWaits } from '../backups/store-waits.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import { ReachabilityProbe } from './reachability-probe.ts';
import { RENEWAL_MS } from './share-leases.ts';
import { ShareTask } from './share-task.ts';
import { workOnExport } from './shared-export.ts';
import { workOnShare } from './shared-import.ts';
import { TransferFailures } from './transfer-failures.ts';
import { jobIn, Superseded, TransferTask, waiterOf } from './transfer-task.ts';

const PAUSE_MS = 100;

/**
 * On every node: works on shares of imports and exports, one at a time for each job. A node that cannot use the bucket or the store
 * gives its share back, and never fails the job by itself. It takes and renews a lease only while both answer.
 */
export class ShareWorker extends JobBase {
  readonly #turns: Semaphore;
  readonly #waits: StoreWaits;
  readonly #failures = new TransferFailures(this.node, this.context);
  readonly #active = new Map<ShareTask, ReachabilityProbe>();

  constructor(node: LocalNode, context: JobContext, turns: Semaphore, waits: StoreWaits) {
    super(node, context);
    this.#turns = turns;
    this.#waits = waits;
  }

  run(jobs: readonly TransferJob[]): void {
    const { runner, clock } = this.context;
    this.#failures.keepOnly(jobs);
    for (const job of jobs)
      if (hasShareFor(job, this.node.record.name))
        runner.begin(`shares ${job.id}`, () => this.#turns.run(() => this.#work(job.id)));
    // Renewals do not wait for the work, so that a slow store or a low budget does not pass a share from node to node for ever.
    for (const [task, contact] of this.#active) {
      if (clock.monotonic() - task.renewedAt < RENEWAL_MS || contact.isLost) continue;
      task.renewedAt = clock.monotonic();
      runner.begin(`renewal ${task.job.id}`, () => this.#take(task.job.id));
      runner.begin(`contact ${task.job.id}`, () => contact.test());
    }
  }

  async #work(id: string): Promise<void> {
    const { backups, runner } = this.context;
    for (;;) {
      const job = jobIn(this.node.map, id);
      if (!job || !hasShareFor(job, this.node.record.name)) return;
      if (!backups.hasStore)
        return this.#decline(
          job,
          new TransferError('S3Unavailable', 'A node runs without --backup-store'),
        );
      if (!(await this.#read(job))) await runner.pause(PAUSE_MS);
    }
  }

  async #begin(id: string): Promise<ShareTask | undefined> {
    await this.#take(id);
    const map = await this.context.client.refreshMap();
    const job = jobIn(map, id);
    const index =
      job?.sharing?.shares.findIndex(({ node }) => node === this.node.record.name) ?? -1;
    if (!map || !job || job.end || index < 0) return undefined;
    return new ShareTask(this.node, this.context, this.#waits, map, job, index);
  }

  /** Resolves with true if a share is done. Rejects if this node should try again later. */
  async #read(job: TransferJob): Promise<boolean> {
    const contact = new ReachabilityProbe(
      new TransferTask(this.node, this.context, this.#waits, job),
    );
    let task: ShareTask | undefined;
    try {
      const plan = await contact.test();
      invariant(plan.kind !== 'bulk-put', 'a bulk put has shares');
      task = await this.#begin(job.id);
      if (!task) return false;
      this.#active.set(task, contact);
      await (plan.kind === 'import' ? workOnShare(task, plan) : workOnExport(task, plan));
      return true;
    } catch (error) {
      if (task) this.#active.delete(task);
      if (!(error instanceof Superseded)) await this.#giveBack(job, task, error);
      return false;
    } finally {
      if (task) this.#active.delete(task);
    }
  }

  async #giveBack(job: TransferJob, task: ShareTask | undefined, error: unknown): Promise<void> {
    const { map, record, isStopped } = this.node;
    const failure = this.#failures.finalErrorOf(jobIn(map, job.id) ?? job, error);
    const at = task && { share: task.index, from: task.share.checkpoint?.name };
    if (failure) return this.#decline(job, failure, at);
    this.#waits.failed(waiterOf(this.node, job), error);
    // A lease may also be left from before a restart.
    const hasLease =
      task !== undefined || job.sharing?.shares.some(({ node }) => node === record.name);
    if (hasLease && !isStopped)
      await this.context.controller.command({
        kind: 'release-share',
        id: job.id,
        node: record.name,
      });
    throw error;
  }

  async #decline(
    { id, kind, tableName }: TransferJob,
    { code, message, cause }: TransferError,
    at?: Command<'decline-import'>['at'],
  ): Promise<void> {
    const { controller, events } = this.context;
    const node = this.node.record.name;
    const failure = { code, message };
    const outcome = await controller.command({ kind: 'decline-import', id, node, failure, at });
    if (outcome?.kind === 'refused') return;
    invariant(kind !== 'bulk-put', 'a bulk put has shares');
    events.record(
      `${kind}-declined`,
      `this node leaves the ${kind} ${id} of table ${tableName} to the others`,
      {
        fields: { error: code },
        detail: cause instanceof Error ? cause.message : message,
      },
    );
  }

  #take(id: string): Promise<unknown> {
    return this.context.controller.command({
      kind: 'take-share',
      id,
      node: this.node.record.name,
    });
  }
}
