import { invariant } from '../../../base/invariant/index.ts';
import type { ImportPlan, TransferRequest } from '../../backups/index.ts';
import { STALLED_MS } from '../backups/store-waits.ts';
import type { TransferTask } from './transfer-task.ts';

/** Tests whether the backup store and the bucket of an import answer this node. A reader that gets no answers must not keep its share (P8). */
export class Contact {
  readonly #task: TransferTask;
  /** When the test in progress began. */
  #askedAt: number | undefined;
  /** A store that is slow for all nodes must not pass a share around for ever, so it may take twice as long as it has before. */
  #patienceMs = STALLED_MS;

  constructor(task: TransferTask) {
    this.#task = task;
  }

  /** Whether a test has been waiting for too long. */
  get isLost(): boolean {
    const now = this.#task.context.clock.monotonic();
    return now - (this.#askedAt ?? now) >= this.#patienceMs;
  }

  /** Resolves with the plan of the import once both have answered. */
  async test(): Promise<ImportPlan> {
    const { clock } = this.#task.context;
    const beganAt = clock.monotonic();
    this.#askedAt = beganAt;
    try {
      const plan = await this.#task.watched(this.#ask());
      this.#patienceMs = Math.max(STALLED_MS, 2 * (clock.monotonic() - beganAt));
      return plan;
    } finally {
      this.#askedAt = undefined;
    }
  }

  async #ask(): Promise<ImportPlan> {
    const { folder, job } = this.#task;
    const { plan } = await folder.getDocument<TransferRequest>(job.request);
    invariant(plan.kind === 'import', `the export ${job.id} has shares`);
    await this.#task.bucket(plan.bucket).objects(plan.prefix, 1);
    return plan;
  }
}
