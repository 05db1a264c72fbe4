import { backoffMs } from '../../../base/budgets/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import { StoreError } from '../../../base/ports/index.ts';
import type { FileRef, NodeName } from '../../../state/controller/index.ts';
import { type DraftFolder, type Folder, isBackupFailure, randomHex } from '../../backups/index.ts';
import type { ArchiveTask, TaskRequest } from '../../node/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import type { TaskResult, TaskWorker } from './task-worker.ts';

/** The controller's leader does a task itself when this many other nodes have failed at it. */
const ATTEMPTS_MAX = 2;
/** A node that has failed gets no task for this many intervals of the archive. The time doubles with each failure in a row. */
const REST_INTERVALS = { min: 6, max: 60 };
/** Work below this share of a data file is never worth a task. */
const SMALLEST_SHARE = 1 / 32;

export interface Assignment {
  readonly task: ArchiveTask;
  /** About the size of its records. */
  readonly bytes: number;
  /** The node that has the records, and gets the task unless it has had much more work than others. */
  readonly preferred?: NodeName | undefined;
  /** How long another node may take, even if it makes progress. */
  readonly timeoutMs?: number | undefined;
}

/** Where the files of a task go. */
export interface Destination {
  /** It adopts the files of the attempt that counts. */
  readonly folder: DraftFolder;
  /** Returns a name prefix whose files are not garbage-collected until the work is committed or given up. */
  readonly newOwner: (kind: string) => string;
}

/**
 * On the controller's leader: spreads the tasks of the archives over the nodes. Each attempt has files of its own, and only those of the one
 * whose receipt this node has read from the store can enter a head (P22). A node that fails or is slow holds a task up for seconds, and
 * is then left out for a while. The last resort is this node, so that the archive needs no other one.
 */
export class TaskDispatcher extends JobBase {
  readonly worker: TaskWorker;
  /** The bytes that each node has been given. A node that was left out continues from `#floor`, the lowest number among the others. */
  readonly #given = new Map<NodeName, number>();
  #floor = 0;
  readonly #resting = new Map<NodeName, { readonly until: number; readonly failures: number }>();
  /** The bytes of the work that this node has kept to itself since the round began. */
  #kept = 0;

  constructor(node: LocalNode, context: JobContext, worker: TaskWorker) {
    super(node, context);
    this.worker = worker;
  }

  /** The number of nodes that can share the work. */
  get nodes(): number {
    return this.node.map.nodes.length;
  }

  beginRound(): void {
    this.#kept = 0;
  }

  /** Whether work of this size is to be shared. In each round, this node keeps as much as fills one data file, so that a quiet cluster writes no further file. */
  shares(bytes: number): boolean {
    if (this.nodes === 1 || bytes === 0) return false;
    const { thresholds, buggify } = this.context;
    const fileBytes = thresholds.backupFileBytes;
    const isWorth = this.#kept + bytes > fileBytes && bytes >= SMALLEST_SHARE * fileBytes;
    if (isWorth || buggify('jobs: all work of the archive is shared')) return true;
    this.#kept += bytes;
    this.#charge(bytes);
    return false;
  }

  #charge(bytes: number, node = this.node.record.name): void {
    this.#given.set(node, this.#givenTo(node) + bytes);
  }

  /** Rejects only if the task fails on this node, too, or if this node no longer leads. */
  async run(assignment: Assignment, destination: Destination): Promise<TaskResult> {
    const { folder, newOwner } = destination;
    const failed: NodeName[] = [];
    while (failed.length < ATTEMPTS_MAX) {
      const node = this.#choose(assignment);
      if (node === this.node.record.name) break;
      const result = await this.#delegate(node, assignment, destination);
      if (typeof result === 'object') return result;
      this.#rest(node, result);
      failed.push(node);
    }
    const isWanted = () => this.node.leadsController;
    try {
      return await this.worker.perform(assignment.task, folder, newOwner('run'), isWanted);
    } catch (error) {
      // The fault lies with the store or with the files, and all nodes are needed once it is gone.
      for (const node of failed) this.#resting.delete(node);
      throw error;
    }
  }

  /** Resolves with true if another node has found the file intact. Otherwise this one has to read it, and only its own finding counts. */
  async check(folder: Folder, file: FileRef): Promise<boolean> {
    const { thresholds, client } = this.context;
    const isWorth = this.nodes > 1 && file.bytes >= SMALLEST_SHARE * thresholds.backupFileBytes;
    if (!isWorth) {
      this.#charge(file.bytes);
      return false;
    }
    const node = this.#choose({ bytes: file.bytes });
    if (node === this.node.record.name) return false;
    const owner = `check-${randomHex(client.random, 8)}`;
    const order = { folder: folder.path, task: { kind: 'check', file } as const };
    // Like a merge, it waits for the node's budget for background work, however long that takes.
    const result = await this.#follow(node, { owner, order });
    if (typeof result === 'string') this.#rest(node, result);
    return typeof result === 'object';
  }

  /** Begins a task on a node, and resolves with its last state, or with the reason why it has failed. */
  async #follow(
    node: NodeName,
    request: TaskRequest,
    timeoutMs = Number.POSITIVE_INFINITY,
  ): Promise<{ readonly receipt?: FileRef } | string> {
    const { clock } = this.context;
    const { archiveTasks } = this.node;
    const until = clock.monotonic() + timeoutMs;
    let state = await archiveTasks.ask(node, request);
    while (state === 'running' && this.node.leadsController && clock.monotonic() < until)
      state = await archiveTasks.ask(node, { owner: request.owner });
    if (!this.node.leadsController) throw new StoreError('another node leads the controller now');
    if (state === undefined) return 'it does not answer';
    if (state === 'running') return 'it is too slow';
    return 'failure' in state ? state.failure : state;
  }

  /** Resolves with the receipt, or with the reason why there is none. */
  async #delegate(
    node: NodeName,
    { task, timeoutMs }: Assignment,
    { folder, newOwner }: Destination,
  ): Promise<TaskResult | string> {
    const request = { owner: newOwner('run'), order: { folder: folder.path, task } };
    const state = await this.#follow(node, request, timeoutMs);
    if (typeof state === 'string') return state;
    invariant(state.receipt !== undefined, `the ${task.kind} on ${node} has no receipt`);
    try {
      // The receipt was written last. If this node finds it, both have the same store (P21).
      const receipt = await folder.getDocument<TaskResult>(state.receipt);
      folder.adopt([...receipt.pieces.flatMap(({ files }) => files), state.receipt]);
      if (!this.#isBackingOff(node)) this.#resting.delete(node);
      return receipt;
    } catch (error) {
      if (!isBackupFailure(error)) throw error;
      return `the controller's leader cannot read what it has written: ${error.message}`;
    }
  }

  #choose({ bytes, preferred }: Omit<Assignment, 'task'>): NodeName {
    const { map, record } = this.node;
    const isAble = (name: NodeName) =>
      name === record.name ||
      (!this.#isBackingOff(name) && this.context.client.cluster.isFit?.(name) === true);
    let least = record.name;
    for (const { name } of map.nodes)
      if (this.#givenTo(name) <= this.#givenTo(least) && isAble(name)) least = name;
    this.#floor = this.#givenTo(least);
    const isPreferred =
      preferred !== undefined &&
      isAble(preferred) &&
      this.#givenTo(preferred) <= this.#floor + bytes;
    const node = isPreferred ? preferred : least;
    this.#charge(bytes, node);
    return node;
  }

  #givenTo(node: NodeName): number {
    return Math.max(this.#floor, this.#given.get(node) ?? 0);
  }

  #isBackingOff(node: NodeName): boolean {
    return this.context.clock.monotonic() < (this.#resting.get(node)?.until ?? 0);
  }

  #rest(node: NodeName, reason: string): void {
    if (this.#isBackingOff(node)) return;
    const { clock, thresholds, events } = this.context;
    const failures = this.#resting.get(node)?.failures ?? 0;
    const { min, max } = REST_INTERVALS;
    const restMs = backoffMs(failures, min * thresholds.archiveMs, max * thresholds.archiveMs);
    this.#resting.set(node, { until: clock.monotonic() + restMs, failures: failures + 1 });
    events.record('archive-reassigned', `other nodes do the work of ${node} for the archive`, {
      detail: reason,
      subject: `archive on ${node}`,
    });
  }
}

/** Waits for all of them even if one rejects, since no upload may outlast the work that protects its files. */
export async function allEnded<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(tasks);
  return Promise.all(tasks);
}
