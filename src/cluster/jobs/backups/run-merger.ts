import { invariant } from '../../../base/invariant/index.ts';
import type { DataFile } from '../../../state/controller/index.ts';
import { ALL_HASHES } from '../../../state/item/index.ts';
import {
  archiveFolder,
  chainsOf,
  DamagedError,
  DraftFolder,
  filesOf,
  joinedRun,
  listOf,
  piecesOfMerge,
  type Run,
  type RunPiece,
  randomHex,
  runsToMerge,
} from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import type { MaintenanceResult } from './archive-round.ts';
import type { ArchiveSnapshot } from './archive-snapshot.ts';
import { allEnded, type Destination, type TaskDispatcher } from './task-dispatcher.ts';
import { MERGES_MAX } from './task-worker.ts';

interface Merge {
  /** The name of the cluster's archive, and the id of the table's. */
  readonly name: string;
  readonly archive: number;
  readonly inputs: readonly Run[];
}

interface Begun extends Merge {
  /** The owners of the files of all its attempts. */
  readonly owners: string[];
  result?: MaintenanceResult;
}

/** Merges the small runs of archives between the rounds. Each round adds a run to every table that has changed, and commits all merges that are done. */
export class RunMerger extends JobBase {
  #due: Merge[] = [];
  /** The merges that have begun and are not committed yet. */
  readonly #begun = new Set<Begun>();
  readonly #dispatcher: TaskDispatcher;

  constructor(node: LocalNode, context: JobContext, dispatcher: TaskDispatcher) {
    super(node, context);
    this.#dispatcher = dispatcher;
  }

  /** The owners whose files must not be garbage-collected. */
  get owners(): Iterable<string> {
    return [...this.#begun].flatMap(({ owners }) => owners);
  }

  get results(): MaintenanceResult[] {
    return [...this.#begun].flatMap(({ result }) => result ?? []);
  }

  /** Must be called with each head that is committed, and with the results that its round was given. */
  committed({ name, indexes }: ArchiveSnapshot, results: readonly MaintenanceResult[]): void {
    const taken = new Set<MaintenanceResult | undefined>(results);
    for (const merge of this.#begun) if (taken.has(merge.result)) this.#begun.delete(merge);
    const busy = new Set([...this.#begun].flatMap(({ inputs }) => inputs));
    // The tables with the most runs are at the end, and are merged first.
    this.#due = [...indexes]
      .sort(([, a], [, b]) => a.runs.length - b.runs.length)
      .flatMap(([archive, { bases, runs }]) =>
        runsToMerge({ bases, runs: runs.filter((run) => !busy.has(run)) }).map((inputs) => ({
          name,
          archive,
          inputs,
        })),
      );
    const mergesMax = Math.max(MERGES_MAX, this.#dispatcher.nodes);
    for (let i = 0; i < mergesMax && this.#due.length > 0; i++)
      this.context.runner.begin(`merges ${i}`, () => this.#work());
  }

  async #work(): Promise<void> {
    for (let due = this.#due.pop(); due && this.node.leadsController; due = this.#due.pop())
      await this.#merge(due);
  }

  async #merge(due: Merge): Promise<void> {
    const { name, archive, inputs } = due;
    const { backups, client } = this.context;
    const folder = new DraftFolder(backups.catalogue.access, archiveFolder(name));
    const merge: Begun = { ...due, owners: [] };
    const newOwner = (kind: string) => {
      const owner = `${kind}-${randomHex(client.random, 8)}`;
      merge.owners.push(owner);
      return owner;
    };
    this.#begun.add(merge);
    const lists: (readonly DataFile[])[] = [];
    try {
      for (const { files } of inputs) lists.push(await filesOf(folder, files));
      const bytes = inputs.reduce((sum, run) => sum + run.bytes, 0);
      const output = await (this.#dispatcher.shares(bytes)
        ? this.#together(lists, bytes, { folder, newOwner })
        : this.#alone(lists, { folder, newOwner }));
      merge.result = { archive, inputs, output };
      folder.keep();
    } catch (error) {
      if (!this.node.leadsController) return;
      // Only what this node has read itself counts as damaged.
      const damaged =
        error instanceof DamagedError &&
        inputs.find(
          ({ owner }, i) =>
            error.file.includes(owner) || lists[i]?.some((file) => error.file.endsWith(file.name)),
        );
      if (damaged) merge.result = { archive, damaged: damaged.owner, problem: error.message };
      throw error;
    } finally {
      if (!merge.result) this.#begun.delete(merge);
      await folder.discard();
    }
  }

  async #alone(
    inputs: readonly (readonly DataFile[])[],
    { folder, newOwner }: Destination,
  ): Promise<Run> {
    const owner = newOwner('run');
    const task = { kind: 'merge', inputs, range: ALL_HASHES } as const;
    const isWanted = () => this.node.leadsController;
    const [piece] = (await this.#dispatcher.worker.perform(task, folder, owner, isWanted)).pieces;
    invariant(piece !== undefined, 'a merge has no result');
    return { owner, ...piece, files: await listOf(folder, owner, piece.files) };
  }

  /** `bytes` is the size of the records, and the lists have only that of the compressed files. */
  async #together(
    inputs: readonly (readonly DataFile[])[],
    bytes: number,
    destination: Destination,
  ): Promise<Run> {
    const expansion = bytes / inputs.flat().reduce((sum, file) => sum + file.bytes, 0);
    const nodes = this.#dispatcher.nodes / (this.#begun.size + this.#due.length);
    const left = piecesOfMerge(inputs, this.context.thresholds.backupFileBytes / expansion, nodes);
    const written: RunPiece[] = [];
    const work = async () => {
      try {
        for (let next = left.pop(); next; next = left.pop()) {
          const task = { kind: 'merge', inputs: next.inputs, range: next.range } as const;
          // It reads and writes each record.
          const assignment = { task, bytes: 2 * expansion * next.bytes };
          written.push(...(await this.#dispatcher.run(assignment, destination)).pieces);
        }
      } finally {
        left.length = 0;
      }
    };
    await allEnded(Array.from({ length: Math.min(left.length, this.#dispatcher.nodes) }, work));
    const [chain, ...others] = chainsOf(written);
    invariant(chain !== undefined && others.length === 0, 'the pieces of a merge overlap');
    return joinedRun(destination.folder, destination.newOwner('run'), chain);
  }
}
