import type { TransferRequest } from '../../backups/index.ts';
import { STALLED_MS } from '../backups/store-waits.ts';
import { findMark } from './export-writer.ts';
import type { TransferTask } from './transfer-task.ts';

/** Tests whether the backup store and the bucket of a job answer this node. A node that gets no answers must not keep its share (P8). */
export class ReachabilityProbe {
  readonly #task: TransferTask;
  /** When the test in progress began. */
  #askedAt: number | undefined;
  /** A store that is slow for all nodes must not pass a share around for ever, so it may take twice as long as it has before. */
  #timeoutMs = STALLED_MS;

  constructor(task: TransferTask) {
    this.#task = task;
  }

  /** Whether a test has been waiting for too long. */
  get isLost(): boolean {
    const now = this.#task.context.clock.monotonic();
    return now - (this.#askedAt ?? now) >= this.#timeoutMs;
  }

  /** Resolves with the plan of the job once both have answered. */
  async test(): Promise<TransferRequest['plan']> {
    const { clock } = this.#task.context;
    const beganAt = clock.monotonic();
    this.#askedAt = beganAt;
    try {
      const plan = await this.#task.watched(this.#ask());
      this.#timeoutMs = Math.max(STALLED_MS, 2 * (clock.monotonic() - beganAt));
      return plan;
    } finally {
      this.#askedAt = undefined;
    }
  }

  async #ask(): Promise<TransferRequest['plan']> {
    const { folder, job } = this.#task;
    const { plan } = await folder.getDocument<TransferRequest>(job.request);
    if (plan.kind === 'export') await findMark(this.#task, plan);
    else await this.#task.bucket(plan).objects(plan.prefix, 1);
    return plan;
  }
}
