import { Semaphore } from '../../../base/budgets/index.ts';
import { MissingKeyError, StoreError } from '../../../base/ports/index.ts';
import type { ClusterMap, Table, TransferJob } from '../../../state/controller/index.ts';
import { BAD_ROWS, recordWith, storeIdOf, transfersOf } from '../../../state/controller/index.ts';
import {
  DamagedError,
  isId,
  TRANSFER_RECORD_MS,
  TransferError,
  TransferFolders,
  type TransferRequest,
  timeOfId,
} from '../../backups/index.ts';
import { Garbage } from '../backups/garbage.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import { sourceOfExport, writeExport } from './export-writer.ts';
import { ImportReader } from './import-reader.ts';
import { Superseded, TransferTask } from './transfer-task.ts';

/** The maximum number of exports and imports that read or write files concurrently. The others wait. */
const ACTIVE_MAX = 2;
/** A job fails if errors of its stores keep it at one checkpoint for this long. An export would otherwise keep old archives for ever. */
const RETRY_TIMEOUT_MS = 30 * 60_000;
const PAUSE_MS = 100;

/**
 * On the controller's leader: writes exports, reads the files of imports, moves the records of those that have ended from the map to the
 * store, and deletes what they leave there.
 */
export class TransferReconciler {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #garbage: Garbage;
  readonly #turns = new Semaphore(ACTIVE_MAX);
  /** For each job whose last attempt has failed: its checkpoint, and when it first failed there. */
  readonly #stuck = new Map<string, { readonly at: string | undefined; readonly since: number }>();
  /** For each export that waits for the archive: the head that was too old. */
  readonly #awaited = new Map<string, string | undefined>();

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
    this.#garbage = new Garbage(context.clock, context.thresholds.garbageMs);
  }

  run(changed?: readonly Table[]): void {
    const { map, leadsController } = this.#node;
    const jobs = map.backups?.transfers?.jobs;
    if (!jobs) return;
    for (const notes of [this.#stuck, this.#awaited]) {
      for (const id of notes.keys())
        if (!leadsController || !jobs.some((job) => job.id === id)) notes.delete(id);
    }
    if (!leadsController) {
      this.#garbage.forget();
      return;
    }
    const { runner, backups } = this.#context;
    for (const job of jobs)
      if (this.#hasWork(job, map)) runner.begin(job.id, () => this.#work(job.id));
    if (!changed && backups.hasStore && this.#garbage.isDue)
      runner.begin('garbage', () => this.#sweep());
  }

  #hasWork({ id, kind, end, source, table }: TransferJob, map: ClusterMap): boolean {
    if (end || source) return true;
    if (kind === 'import') return !recordWith(map.tables, table)?.restore?.source;
    return !this.#awaited.has(id) || this.#awaited.get(id) !== map.backups?.archive?.head;
  }

  async #work(id: string): Promise<void> {
    const { client, runner } = this.#context;
    while (this.#node.leadsController) {
      const map = await client.refreshMap();
      const job = map && transfersOf(map).jobs.find((one) => one.id === id);
      if (!map || !job || !this.#hasWork(job, map)) return;
      const task = new TransferTask(this.#node, this.#context, job);
      if (job.end) return this.#record(job);
      try {
        await this.#step(task, map).catch((error: unknown) => this.#fail(task, error));
      } catch (error) {
        if (!(error instanceof Superseded)) throw error;
        await runner.pause(PAUSE_MS);
      }
    }
  }

  async #step(task: TransferTask, map: ClusterMap): Promise<void> {
    const { id, request, source } = task.job;
    if (storeIdOf(await this.#context.claim.check()) !== storeIdOf(map)) throw new Superseded();
    const { plan } = await task.folder.getDocument<TransferRequest>(request);
    const inTurn = (work: () => Promise<void>) => this.#turns.run(() => task.pause().then(work));
    if (plan.kind === 'import') return inTurn(() => new ImportReader(task, plan).run());
    if (source) return inTurn(() => writeExport(task, plan, source));
    const found = await sourceOfExport(task, plan, map);
    if (found) await task.advance({ source: found });
    else this.#awaited.set(id, map.backups?.archive?.head);
  }

  /** Fails the job, or rethrows the error if a retry may succeed. */
  async #fail(task: TransferTask, error: unknown): Promise<void> {
    const failure = this.#failureOf(task.job, error);
    if (!failure) throw error;
    const { code, message, cause } = failure;
    const time = this.#node.clusterClock.now();
    await task.advance({ end: { time, status: 'FAILED', failure: { code, message } } });
    this.#logFailure(task.job, code, cause instanceof Error ? cause.message : message);
  }

  #logFailure({ kind, id, tableName }: TransferJob, code: string, detail: string): void {
    const message = `the ${kind} ${id} of table ${tableName} has failed`;
    this.#context.events.record(`${kind}-failed`, message, { fields: { error: code }, detail });
  }

  #failureOf({ id, checkpoint }: TransferJob, error: unknown): TransferError | undefined {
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
    const now = this.#context.clock.monotonic();
    const known = this.#stuck.get(id);
    const since = known && known.at === checkpoint?.name ? known.since : now;
    this.#stuck.set(id, { at: checkpoint?.name, since });
    if (now - since < RETRY_TIMEOUT_MS) return undefined;
    const message = `The bucket or the backup store could not be used for ${RETRY_TIMEOUT_MS / 60_000} minutes`;
    return new TransferError('S3Unavailable', message, error);
  }

  async #record(job: TransferJob): Promise<void> {
    await this.#context.claim.check();
    const { folder, folders } = new TransferTask(this.#node, this.#context, job);
    const request = await folder
      .getDocument<TransferRequest>(job.request)
      .catch((error: unknown) => {
        if (error instanceof DamagedError) return undefined;
        throw error;
      });
    // The runs of an import may have left no room for its record. A node with an older map may still read the request, which is left to the sweep.
    for await (const name of folder.names())
      if (name !== job.request.name) await folder.delete(name);
    await folders.record({ job, request });
    await this.#context.controller.command({
      kind: 'transfer-recorded',
      id: job.id,
    });
    // The controller itself decides on this end. Its message quotes the bad rows, which do not belong in a log.
    if (job.end?.failure?.code !== BAD_ROWS) return;
    const { errors, items } = job.counts;
    this.#logFailure(job, BAD_ROWS, `${errors} of ${items} rows are not valid`);
  }

  /** Deletes the folders of jobs that are not in the map, and old records. */
  async #sweep(): Promise<void> {
    const { backups, claim } = this.#context;
    const folders = new TransferFolders(backups.catalogue.access, storeIdOf(await claim.check()));
    const ids = (await folders.work.sortedNames()).filter(isId);
    const { jobs } = transfersOf(await backups.map());
    for (const id of this.#garbage.ripe(ids.filter((one) => !jobs.some((job) => job.id === one))))
      await folders.workOf(id).deleteAll();
    const now = this.#node.clusterClock.confirmed() ?? 0;
    for (const { name, id } of await folders.recordNames()) {
      if (timeOfId(id) + TRANSFER_RECORD_MS > now) continue;
      await folders.errorsOf(id).deleteAll();
      await folders.records.delete(name);
    }
  }
}
