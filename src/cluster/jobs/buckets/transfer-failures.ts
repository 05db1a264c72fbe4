import { type Clock, MissingKeyError, StoreError } from '../../../base/ports/index.ts';
import type { NodeName, TransferJob } from '../../../state/controller/index.ts';
import { DamagedError, TransferError } from '../../backups/index.ts';

/** Errors of the stores are final if they keep a job from any checkpoint for this long. An export would otherwise keep old archives for ever. */
const RETRY_TIMEOUT_MS = 30 * 60_000;

/** Tells the errors of exports and imports that a retry may cure from those that are final. */
export class TransferFailures {
  readonly #node: NodeName;
  readonly #clock: Clock;
  /** For each job whose last attempt has failed: its checkpoints, and when it first failed there. */
  readonly #stuck = new Map<string, { readonly at: string; readonly since: number }>();

  constructor(node: NodeName, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  keepOnly(jobs: readonly TransferJob[]): void {
    for (const id of this.#stuck.keys())
      if (!jobs.some((job) => job.id === id)) this.#stuck.delete(id);
  }

  /** Undefined if a retry may succeed. */
  of(job: TransferJob, error: unknown): TransferError | undefined {
    if (error instanceof TransferError) return error;
    if (error instanceof DamagedError)
      return new TransferError('BackupStoreDamaged', error.message);
    if (error instanceof MissingKeyError)
      return new TransferError('MasterKeyMissing', error.message);
    if (!(error instanceof StoreError)) return undefined;
    // A directory that rejects a call may only be unmounted, so the job keeps retrying.
    if (error.s3Code) {
      const code = error.refusal === 'no-bucket' ? 'S3NoSuchBucket' : 'S3AccessDenied';
      return new TransferError(code, `The backup store refuses: ${error.s3Code}`, error);
    }
    const now = this.#clock.monotonic();
    const at = (job.sharing?.shares ?? [job]).map(({ checkpoint }) => checkpoint?.name).join('');
    const known = this.#stuck.get(job.id);
    const since = known?.at === at ? known.since : now;
    this.#stuck.set(job.id, { at, since });
    if (now - since < RETRY_TIMEOUT_MS) return undefined;
    const message = `The bucket or the backup store could not be used for ${RETRY_TIMEOUT_MS / 60_000} minutes on the node ${this.#node}`;
    return new TransferError('S3Unavailable', message, error);
  }
}
