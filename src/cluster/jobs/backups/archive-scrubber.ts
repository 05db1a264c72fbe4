import { archiveFolder, Folder, ownerOf } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import type { MaintenanceResult } from './archive-round.ts';
import type { ArchiveSnapshot } from './archive-snapshot.ts';
import { type FileSet, StoreScrubber } from './store-scrubber.ts';
import type { TaskDispatcher } from './task-dispatcher.ts';

/** Checks the files of the committed head between the rounds. The next round drops what is damaged, or writes it again (P20). */
export class ArchiveScrubber extends JobBase {
  /** The findings that no committed round has processed yet. */
  findings: readonly MaintenanceResult[] = [];
  readonly #scrubber = new StoreScrubber(this.context);

  constructor(node: LocalNode, context: JobContext, dispatcher: TaskDispatcher) {
    super(node, context);
    this.#scrubber.checkElsewhere = (folder, file) => dispatcher.check(folder, file);
  }

  get isDue(): boolean {
    return this.#scrubber.isDue && this.findings.length === 0;
  }

  async pass({ name, head, indexes }: ArchiveSnapshot): Promise<void> {
    if (!head) return;
    const { backups, claim } = this.context;
    const folder = new Folder(backups.catalogue.access, archiveFolder(name));
    const sets: (FileSet & { readonly archive: number })[] = [
      { archive: 0, key: ownerOf(head.settings.name), folder, documents: [head.settings] },
    ];
    for (const { id: archive, index: file } of head.tables) {
      const { bases = [], runs = [] } = indexes.get(archive) ?? {};
      sets.push({ archive, key: ownerOf(file.name), folder, documents: [file] });
      for (const base of bases) sets.push({ archive, key: base.owner, folder, bases: [base] });
      for (const run of runs) sets.push({ archive, key: run.owner, folder, lists: [run.files] });
    }
    await claim.check();
    const damage = await this.#scrubber.pass(sets, () => this.node.leadsController);
    this.findings = sets.flatMap(({ archive, key }) => {
      const error = damage.get(key);
      return error ? { archive, damaged: key, problem: error.message } : [];
    });
  }

  /** Must be called with the findings that a committed round was given. */
  settle(taken: readonly MaintenanceResult[]): void {
    this.findings = this.findings.filter((finding) => !taken.includes(finding));
  }
}
