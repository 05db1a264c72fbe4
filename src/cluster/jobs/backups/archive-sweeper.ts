import {
  type ArchiveIndex,
  archiveFolder,
  Folder,
  filesOf,
  headsFolder,
  ownerOf,
  ownerOfCopy,
  referencedOwners,
  sourcesIn,
} from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import type { ArchiveSnapshot } from './archive-snapshot.ts';
import { GarbageTracker } from './garbage.ts';

/** The state of the archiver, which may change during a sweep. */
export interface ArchiveWriter {
  committed(): ArchiveSnapshot | undefined;
  /** The owners of the files that are being written. */
  owners(): Iterable<string>;
}

/** Deletes the other heads, and the files that neither the committed head nor a restore or an export in progress needs. */
export class ArchiveSweeper extends JobBase {
  readonly garbage = new GarbageTracker(this.context.clock, this.context.thresholds.garbageMs);
  readonly #writer: ArchiveWriter;

  constructor(node: LocalNode, context: JobContext, writer: ArchiveWriter) {
    super(node, context);
    this.#writer = writer;
  }

  async sweep(): Promise<void> {
    const { backups, claim } = this.context;
    const name = this.#writer.committed()?.name ?? '';
    const [heads, files] = [headsFolder(name), archiveFolder(name)].map(
      (path) => new Folder(backups.catalogue.access, path),
    ) as [Folder, Folder];
    const oldHeads = await heads.sortedNames();
    const map = await claim.check();
    const { head, indexes, pointer } = this.#writer.committed() ?? {};
    if (!head || !indexes || pointer?.name !== name || pointer.head !== map.backups?.archive?.head)
      return;
    const used = new Set([
      ...[head.settings, ...head.tables.map(({ index }) => index)].map((file) =>
        ownerOf(file.name),
      ),
      ...map.tables.flatMap(({ copies = [] }) => copies.map(ownerOfCopy)),
      ...this.#writer.owners(),
    ]);
    const inUse = [...indexes.values()];
    // Restores and exports may have begun with any earlier head.
    for (const source of sourcesIn(map, files.path)) {
      if (!('index' in source)) continue;
      used.add(ownerOf(source.index.name));
      inUse.push(await files.getDocument<ArchiveIndex>(source.index));
    }
    for (const owner of inUse.flatMap(referencedOwners)) used.add(owner);
    const joined = await joinedFilesOf(files, inUse);
    // A head that was never committed may sort after the committed one, and must not outlive its files.
    const unused = oldHeads
      .filter((one) => one !== pointer.head)
      .map((one) => `${heads.path}/${one}`);
    for await (const file of files.names())
      if (!used.has(ownerOf(file)) && !joined.has(file)) unused.push(`${files.path}/${file}`);
    for (const path of this.garbage.ripe(unused)) {
      if (!this.node.leadsController) return;
      await backups.catalogue.access.store.delete(path);
    }
  }
}

/** The names of the data files of joined runs. Other files of the same owners are receipts, or come from attempts that were given up (P22). */
async function joinedFilesOf(
  folder: Folder,
  indexes: readonly ArchiveIndex[],
): Promise<ReadonlySet<string>> {
  const runs = indexes.flatMap((index) => index.runs.filter(({ isJoined }) => isJoined));
  const names = new Set<string>();
  for (const { files } of new Map(runs.map((run) => [run.owner, run])).values())
    for (const { name } of await filesOf(folder, files)) names.add(name);
  return names;
}
