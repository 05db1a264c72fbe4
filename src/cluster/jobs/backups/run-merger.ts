import { ALL_HASHES } from '../../../state/item/index.ts';
import {
  archiveFolder,
  DamagedError,
  DraftFolder,
  merged,
  type Run,
  RunWriter,
  randomHex,
  readRun,
  runsToMerge,
} from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { Finding } from './archive-round.ts';
import type { ArchiveSnapshot } from './archive-snapshot.ts';

/** The maximum number of concurrent merges, which is enough to keep up with the rounds. Each has one file of each of its inputs in memory. */
const MERGES_MAX = 3;

interface Merge {
  /** The name of the cluster's archive, and the id of the table's. */
  readonly name: string;
  readonly archive: number;
  readonly inputs: readonly Run[];
}

/** Merges the small runs of archives between the rounds. Each round adds a run to every table that has changed, and commits all merges that are done. */
export class RunMerger extends JobBase {
  #due: Merge[] = [];
  /** The merges that have begun and are not committed yet, by the owners of their files. */
  readonly #begun = new Map<string, Merge & { result?: Finding }>();

  /** The owners whose files must not be garbage-collected. */
  get owners(): Iterable<string> {
    return this.#begun.keys();
  }

  get results(): Finding[] {
    return [...this.#begun.values()].flatMap(({ result }) => result ?? []);
  }

  /** Must be called with each head that is committed, and with the results that its round was given. */
  committed({ name, indexes }: ArchiveSnapshot, results: readonly Finding[]): void {
    const taken = new Set<Finding | undefined>(results);
    for (const [owner, { result }] of this.#begun) if (taken.has(result)) this.#begun.delete(owner);
    const busy = new Set([...this.#begun.values()].flatMap(({ inputs }) => inputs));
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
    for (let i = 0; i < MERGES_MAX && this.#due.length > 0; i++)
      this.context.runner.begin(`merges ${i}`, () => this.#work());
  }

  async #work(): Promise<void> {
    for (let due = this.#due.pop(); due && this.node.leadsController; due = this.#due.pop())
      await this.#merge(due);
  }

  async #merge(due: Merge): Promise<void> {
    const { name, archive, inputs } = due;
    const { backups, client, thresholds, runner } = this.context;
    const folder = new DraftFolder(backups.catalogue.access, archiveFolder(name));
    const owner = `run-${randomHex(client.random, 8)}`;
    const merge: Merge & { result?: Finding } = { ...due };
    this.#begun.set(owner, merge);
    try {
      const writer = new RunWriter(folder, owner, thresholds.backupFileBytes);
      for await (const records of merged(
        inputs.map(({ files }) => readRun(folder, [files], ALL_HASHES)),
      )) {
        if (!this.node.leadsController) return;
        await writer.add(records);
        await runner.spend(
          'bulk',
          records.reduce((sum, { key, item }) => sum + key.length + item.length, 0),
        );
      }
      merge.result = { archive, inputs, output: await writer.run() };
      folder.keep();
    } catch (error) {
      const damaged =
        error instanceof DamagedError && inputs.find((run) => error.file.includes(run.owner));
      if (damaged) merge.result = { archive, damaged: damaged.owner, problem: error.message };
      throw error;
    } finally {
      if (!merge.result) this.#begun.delete(owner);
      await folder.discard();
    }
  }
}
