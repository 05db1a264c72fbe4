import { Semaphore } from '../../../base/budgets/index.ts';
import { StoreError } from '../../../base/ports/index.ts';
import { WorkerLostError } from '../../../base/workers/index.ts';
import type { FileRef } from '../../../state/controller/index.ts';
import {
  callsOf,
  DraftFolder,
  type Folder,
  isBackupFailure,
  type KeyVersion,
  type RunPiece,
  RunWriter,
  type StoreAccess,
} from '../../backups/index.ts';
import {
  type ArchiveTask,
  type ArchiveWorker,
  type SurveyRequest,
  type SurveyResponse,
  TASK_POLL_MS,
  type TaskRequest,
  type TaskState,
} from '../../node/index.ts';
import { JobBase } from '../job-base.ts';
import { EXPANSION } from '../routine-kit.ts';
import { surveyLed } from './group-survey.ts';
import { type DrainResult, drainJournals } from './journal-drain.ts';
import { mergeRoutine } from './merge-routine.ts';
import { STALLED_MS } from './store-waits.ts';

/** The maximum number of tasks that a node runs concurrently. A drain has one run in memory, and a merge one file of each input. */
export const DRAINS_MAX = 4;
export const MERGES_MAX = 3;
/** A task ends if the controller's leader has not asked about it for this long. */
const LEASE_MS = 4 * STALLED_MS;

/** The result of a task. A merge has only pieces. */
export interface TaskResult {
  readonly pieces: readonly RunPiece[];
  readonly drained?: DrainResult | undefined;
}

interface Lease {
  readonly folder: WatchedFolder;
  state: TaskState;
  renewedAt: number;
  /** Set once a response has named the receipt. A head may name the files from then on. */
  isReported: boolean;
  /** Ends the wait of the request that is in progress. */
  wake?: () => void;
}

/**
 * On every node: does the tasks of the archiver. It commits nothing, and deletes only files that it has written and never reported. Whatever
 * it does late therefore costs only the work, and leaves at most files that the sweep of the controller's leader finds unused.
 */
export class TaskWorker extends JobBase implements ArchiveWorker {
  readonly #turns = { drain: new Semaphore(DRAINS_MAX), merge: new Semaphore(MERGES_MAX) };
  /** Keyed by the owners of their files. */
  readonly #leases = new Map<string, Lease>();

  /** Ends the tasks that nobody asks about any more. */
  expire(): void {
    const { clock, runner } = this.context;
    for (const [owner, { state, renewedAt, isReported, folder }] of this.#leases) {
      if (clock.monotonic() - renewedAt < LEASE_MS) continue;
      this.#leases.delete(owner);
      if (state !== 'running' && !isReported) runner.begin(`end ${owner}`, () => folder.discard());
    }
  }

  async work({ owner, order }: TaskRequest): Promise<TaskState> {
    const { backups, clock } = this.context;
    if (!backups.hasStore) return { failure: 'it runs without --backup-store' };
    const lease = this.#leases.get(owner) ?? (order && this.#begin(owner, order));
    if (!lease) return { failure: 'it has lost the task' };
    lease.renewedAt = clock.monotonic();
    if (lease.state === 'running')
      await new Promise<void>((resolve) => {
        lease.wake = resolve;
        clock.after(TASK_POLL_MS, resolve);
      });
    if (this.#leases.get(owner) !== lease) return { failure: 'its lease has ended' };
    if (lease.state !== 'running') lease.isReported = true;
    else if (lease.folder.isStalled)
      return { failure: `the backup store has not answered it for ${STALLED_MS / 1000} s` };
    return lease.state;
  }

  survey(request: SurveyRequest): Promise<SurveyResponse> {
    return surveyLed(this.context.client, request);
  }

  /** Runs a task on this node. Rejects with `StoreError` once it is not wanted any more. */
  perform(
    task: ArchiveTask,
    folder: Folder,
    owner: string,
    isWanted: () => boolean,
  ): Promise<TaskResult> {
    const { thresholds, runner } = this.context;
    const fileBytes = thresholds.backupFileBytes;
    const assertWanted = () => {
      if (!isWanted()) throw new StoreError('another node has taken over this work');
    };
    return this.#turns[task.kind].run(async () => {
      if (task.kind === 'drain') {
        const pieces: RunPiece[] = [];
        const allowance = { bytes: task.allowance };
        const write = async (records: readonly KeyVersion[]) => {
          assertWanted();
          const writer = new RunWriter(folder, owner, fileBytes);
          await writer.add(records);
          pieces.push(await writer.piece());
        };
        const drained = await drainJournals(this.context, task.segments, write, allowance);
        return { pieces, drained };
      }
      const { inputs, range } = task;
      const pace = (bytes: number): Promise<void> => {
        merger.progressed(bytes);
        return runner.spend('bulk', bytes).then(assertWanted);
      };
      const merger = runner.open(
        mergeRoutine,
        { path: folder.path, owner, fileBytes, inputs, range },
        { ...callsOf(folder), pace },
        inputs.flat().reduce((sum, file) => sum + EXPANSION * file.bytes, 0),
      );
      return { pieces: [await merger.call('run').finally(merger.close)] };
    });
  }

  /** Runs a drain of the archiver on this node within the same bound on memory. */
  inTurn<T>(drain: () => Promise<T>): Promise<T> {
    return this.#turns.drain.run(drain);
  }

  #begin(owner: string, { folder: path, task }: NonNullable<TaskRequest['order']>): Lease {
    const { backups, clock, runner, buggify } = this.context;
    const folder = new WatchedFolder(backups.catalogue.access, path, () => clock.monotonic());
    const lease: Lease = { folder, state: 'running', renewedAt: 0, isReported: false };
    this.#leases.set(owner, lease);
    const isWanted = () => this.#leases.get(owner) === lease;
    runner.begin(owner, async () => {
      try {
        if (buggify('jobs: a task of the archive is late'))
          await folder.watched(runner.pause(2 * STALLED_MS));
        if (task.kind === 'check') {
          await runner.spend('bulk', task.file.bytes);
          await folder.get(task.file);
          lease.state = {};
        } else {
          const receipt = await this.perform(task, folder, owner, isWanted);
          lease.state = { receipt: await folder.putDocument(owner, receipt) };
        }
      } catch (error) {
        lease.state = { failure: error instanceof Error ? error.message : String(error) };
        // The controller's leader logs it, and has the task done elsewhere.
        if (!isBackupFailure(error) && !(error instanceof WorkerLostError)) throw error;
      } finally {
        lease.wake?.();
      }
      if ('failure' in lease.state || !isWanted()) await folder.discard();
    });
    return lease;
  }
}

/** A folder that knows for how long its oldest call has been waiting. */
class WatchedFolder extends DraftFolder {
  readonly #now: () => number;
  readonly #calls = new Set<{ readonly beganAt: number }>();

  constructor(access: StoreAccess, path: string, now: () => number) {
    super(access, path);
    this.#now = now;
  }

  get isStalled(): boolean {
    const [oldest] = this.#calls;
    return oldest !== undefined && this.#now() - oldest.beganAt >= STALLED_MS;
  }

  override putNamed(name: string, bytes: Uint8Array): Promise<void> {
    return this.watched(super.putNamed(name, bytes));
  }

  override get(file: FileRef): Promise<Uint8Array> {
    return this.watched(super.get(file));
  }

  watched<T>(result: Promise<T>): Promise<T> {
    const call = { beganAt: this.#now() };
    this.#calls.add(call);
    return result.finally(() => this.#calls.delete(call));
  }
}
