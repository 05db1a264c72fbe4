import { Semaphore } from '../../base/budgets/index.ts';
import { MissingKeyError } from '../../base/ports/index.ts';
import type { ArchivePointer } from '../../state/controller/index.ts';
import { DamagedError, Folder, type StoreAccess } from './folder.ts';
import type { BackupHeader, Head, Manifest } from './format.ts';
import {
  ARCHIVES,
  archiveFolder,
  BACKUPS,
  backupsFolder,
  CATALOGUE,
  folderOf,
  headsFolder,
  isId,
  isStoreId,
  numberOfName,
} from './format.ts';

export interface NamedHead extends Head {
  /** The name of the archive, and that of the file. */
  readonly archive: string;
  readonly file: string;
  /** The reason why each newer head was skipped. */
  readonly skipped?: readonly string[];
}

/**
 * A root in the folder of a backup that is written after its manifest, and deleted before it. It distinguishes a manifest that the store
 * has lost from one that was deleted or never written (P20).
 */
const COMPLETE = 'complete';
/** The maximum number of manifests that are read concurrently. */
const READS_MAX = 8;
/** Each damaged head takes half a second, since it is read three times, and a request has 25 s. */
const DAMAGED_HEADS_MAX = 20;

/** Finds the backups and archives in a store, whichever cluster wrote them. It needs nothing but the store. */
export class Catalogue {
  readonly access: StoreAccess;
  readonly #folder: Folder;
  /** Manifests and heads never change. */
  #cache: { readonly manifests: Map<string, Manifest>; head?: NamedHead } = {
    manifests: new Map(),
  };

  constructor(access: StoreAccess) {
    this.access = access;
    this.#folder = new Folder(access, CATALOGUE);
  }

  /** A view of this catalogue through another guard of the same store. It shares what has been read. */
  through(store: StoreAccess['store']): Catalogue {
    const view = new Catalogue({ ...this.access, store });
    view.#cache = this.#cache;
    return view;
  }

  /** All complete backups, oldest first, and the errors of the manifests that cannot be read or are lost. */
  async backups(): Promise<{
    readonly manifests: readonly Manifest[];
    readonly damaged: readonly DamagedError[];
    /** These may belong to a cluster with other master keys. */
    readonly locked: readonly MissingKeyError[];
    /** The subset of the damaged entries that are missing. */
    readonly lost: readonly DamagedError[];
  }> {
    const { listed: ids, lost } = await this.ids();
    const cached = this.#cache.manifests;
    for (const id of cached.keys()) if (!ids.has(id)) cached.delete(id);
    const damaged: DamagedError[] = [];
    const locked: MissingKeyError[] = [];
    const turns = new Semaphore(READS_MAX);
    const read = (id: string) =>
      this.manifest(id).catch((error: unknown): undefined => {
        if (error instanceof DamagedError) damaged.push(error);
        else if (error instanceof MissingKeyError) locked.push(error);
        else throw error;
      });
    // A concurrent call with an older listing may drop entries from the cache meanwhile.
    const manifests = await Promise.all(
      [...ids].map(async (id) => cached.get(id) ?? turns.run(() => read(id))),
    );
    const missing = lost.map((name) =>
      this.#folder.damaged({ name }, 'is missing, but the other files of its backup are there'),
    );
    return {
      manifests: inSequence(manifests.flatMap((one) => one ?? [])),
      damaged: [...damaged, ...missing],
      locked,
      lost: missing,
    };
  }

  /** The ids of all complete backups: those whose manifests are `listed`, and those whose manifests the store has `lost`. */
  async ids(): Promise<{ readonly listed: ReadonlySet<string>; readonly lost: readonly string[] }> {
    const listed = new Set((await this.#folder.sortedNames()).filter(isId));
    const lost: string[] = [];
    for (const clusterId of await this.#clusters()) {
      for (const id of await new Folder(this.access, backupsFolder(clusterId)).sortedNames()) {
        if (!isId(id) || listed.has(id)) continue;
        const folder = new Folder(this.access, folderOf({ clusterId, id }));
        const isMarked = () => folder.has(COMPLETE);
        // The backup may be completed or deleted between any two of these reads.
        if (!(await isMarked()) || (await this.#folder.has(id)) || !(await isMarked())) continue;
        // A backup that was deleted just as it completed leaves only its completion mark.
        if ((await folder.sortedNames()).length > 1) lost.push(id);
      }
    }
    return { listed, lost };
  }

  async #clusters(): Promise<string[]> {
    return (await new Folder(this.access, BACKUPS).sortedNames()).filter(isStoreId);
  }

  /** Undefined: there is no complete backup with this id. */
  async manifest(id: string): Promise<Manifest | undefined> {
    const manifest = await this.#folder.findRoot<Manifest>(id);
    if (manifest && manifest.id !== id)
      throw this.#folder.damaged({ name: id }, `is the manifest of ${manifest.id}`);
    if (manifest) this.#cache.manifests.set(id, manifest);
    return manifest;
  }

  /** The newest backup with this name of each cluster that has one. */
  async newestOfEachCluster(name: string): Promise<Manifest[]> {
    const named = (await this.backups()).manifests.filter((manifest) => manifest.name === name);
    return [...new Map(named.map((manifest) => [manifest.clusterId, manifest])).values()];
  }

  /**
   * The backup with this id, or the newest one with this name, of one cluster or of any. Rejects if a newer manifest cannot be read, since it
   * may have the name (P4).
   */
  async named(name: string, clusterId?: string): Promise<Manifest | undefined> {
    if (isId(name)) return this.manifest(name);
    const { manifests, damaged, locked, lost } = await this.backups();
    const found = manifests.findLast(
      (one) => one.name === name && one.clusterId === (clusterId ?? one.clusterId),
    );
    const isNewer = ({ file }: { readonly file: string }) =>
      file > `${CATALOGUE}/${found?.id ?? ''}`;
    const unread = locked.find(isNewer);
    if (unread && (await this.#mayBeOf(clusterId, locked.filter(isNewer)))) throw unread;
    const newerLost = lost.filter(isNewer);
    const mayBeLost = newerLost.length > 0 && (await this.#mayBeOf(clusterId, newerLost));
    const newer = damaged.find((one) => isNewer(one) && (mayBeLost || !lost.includes(one)));
    if (!newer) return found;
    const problem = newer.message.slice(newer.file.length + 1);
    throw new DamagedError(
      newer.file,
      `${problem}; it may be the newest backup named ${name}, so give an id instead`,
    );
  }

  /** Folder names identify the owning cluster, even without the master key or the manifest. */
  async #mayBeOf(
    clusterId: string | undefined,
    unread: readonly { readonly file: string }[],
  ): Promise<boolean> {
    if (clusterId === undefined) return true;
    const ids = await new Folder(this.access, backupsFolder(clusterId)).sortedNames();
    return unread.some(({ file }) => ids.includes(file.slice(CATALOGUE.length + 1)));
  }

  header(backup: Pick<Manifest, 'clusterId' | 'id' | 'header'>): Promise<BackupHeader> {
    return new Folder(this.access, folderOf(backup)).getDocument(backup.header);
  }

  async add(manifest: Manifest): Promise<void> {
    await this.#folder.putRoot(manifest.id, manifest);
    await new Folder(this.access, folderOf(manifest)).putRoot(COMPLETE, {});
  }

  /** Marks the backups of a cluster that were added without the mark. */
  async markAll(clusterId: string): Promise<void> {
    const listed = new Set(await this.#folder.sortedNames());
    for (const id of await new Folder(this.access, backupsFolder(clusterId)).sortedNames()) {
      if (!isId(id) || !listed.has(id)) continue;
      const folder = new Folder(this.access, folderOf({ clusterId, id }));
      if (await folder.has(COMPLETE)) continue;
      await folder.putRoot(COMPLETE, {});
      // The backup may have been deleted meanwhile.
      if (!(await this.#folder.has(id))) await folder.delete(COMPLETE);
    }
  }

  /** The backup is gone when this resolves. Its other files are still to be deleted. Without `clusterId`, it may be of any cluster. */
  async remove(id: string, clusterId?: string): Promise<void> {
    const clusters = clusterId === undefined ? await this.#clusters() : [clusterId];
    const folders = clusters.map(
      (one) => new Folder(this.access, folderOf({ clusterId: one, id })),
    );
    for (const folder of folders) await folder.delete(COMPLETE);
    await this.#folder.delete(id);
    // `markAll` may have written the mark again between these steps. If it stays, the backup is reported as lost and can be deleted again.
    await Promise.allSettled(folders.map((folder) => folder.delete(COMPLETE)));
  }

  /** The names of the archives, oldest first. */
  async archives(): Promise<string[]> {
    return (await new Folder(this.access, ARCHIVES).sortedNames()).filter(isId);
  }

  async head({ name, head: file }: ArchivePointer): Promise<NamedHead> {
    const known = this.knownHead(name);
    if (known?.file === file) return known;
    const head = await new Folder(this.access, headsFolder(name)).getRoot<Head>(file);
    const named = { ...head, archive: name, file };
    this.#cache.head = named;
    return named;
  }

  /**
   * The highest number of a head in the archive. A round whose head was not committed leaves one number more than the map has, and only
   * another cluster with the same past leaves a higher one (P19).
   */
  async highestHead(name: string): Promise<number> {
    const names = await new Folder(this.access, headsFolder(name)).sortedNames();
    return names.flatMap((one) => numberOfName(one) ?? []).at(-1) ?? 0;
  }

  /** The head that was read last, if it belongs to this archive. It may be outdated. */
  knownHead(name: string | undefined): NamedHead | undefined {
    const { head } = this.#cache;
    return head?.archive === name ? head : undefined;
  }

  /**
   * The newest head that can be read, up to the one that is known to be `committed`. A head is written after all files that it names, so
   * that it is complete even if its cluster has never learned of it. Rejects if there are only damaged ones.
   */
  async newestHead(name: string, committed?: string): Promise<NamedHead | undefined> {
    const damaged: DamagedError[] = [];
    for await (const head of this.#headsOf(name, committed)) {
      try {
        const found = await this.head({ name, head });
        const skipped = damaged.map(({ message }) => message);
        return skipped.length > 0 ? { ...found, skipped } : found;
      } catch (error) {
        if (!(error instanceof DamagedError)) throw error;
        if (damaged.push(error) === DAMAGED_HEADS_MAX) break;
      }
    }
    if (damaged[0]) throw damaged[0];
    return undefined;
  }

  /** Newest first. */
  async *#headsOf(name: string, committed: string | undefined): AsyncIterable<string> {
    if (committed !== undefined) yield committed;
    const names = await new Folder(this.access, headsFolder(name)).sortedNames();
    yield* names
      .filter(
        (one) => numberOfName(one) !== undefined && (committed === undefined || one < committed),
      )
      .reverse();
  }
}

/**
 * Ids begin with a time, which may come from a wrong clock. Each cluster's backups are therefore reordered by sequence number,
 * within the positions that they occupy.
 */
function inSequence(byId: readonly Manifest[]): Manifest[] {
  const sorted = byId.toSorted((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0));
  const ofClusters = Map.groupBy(sorted, ({ clusterId }) => clusterId);
  return byId.flatMap(({ clusterId }) => ofClusters.get(clusterId)?.shift() ?? []);
}

/** Deletes an archive that no cluster writes to. Its heads go first, oldest first, so that it never shows an earlier state. */
export async function deleteArchive(access: StoreAccess, name: string): Promise<void> {
  const heads = new Folder(access, headsFolder(name));
  for (const head of await heads.sortedNames()) await heads.delete(head);
  await new Folder(access, archiveFolder(name)).deleteAll();
}
