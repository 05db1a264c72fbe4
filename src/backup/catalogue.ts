import { Turns } from '../budgets/index.ts';
import type { ArchivePointer } from '../controller/index.ts';
import type { StoreAccess } from './folder.ts';
import { DamagedError, Folder } from './folder.ts';
import type { BackupHeader, Head, Manifest } from './format.ts';
import { ARCHIVES, archiveFolder, CATALOGUE, folderOf, headsFolder, isId } from './format.ts';

export interface NamedHead extends Head {
  /** The name of the archive, and that of the file. */
  readonly archive: string;
  readonly file: string;
}

/** So many manifests are read at a time. */
const READS_MAX = 8;
/** A folder of heads may have other files, such as one that is being written. */
const HEAD_NAME = /^\d{12}-[\da-f]{8}$/;

/** Finds the backups and archives in a store, of whichever cluster they are. It needs nothing but the store. */
export class Catalogue {
  readonly access: StoreAccess;
  readonly #folder: Folder;
  /** Manifests never change. */
  readonly #manifests = new Map<string, Manifest>();
  #head: NamedHead | undefined;

  constructor(access: StoreAccess) {
    this.access = access;
    this.#folder = new Folder(access, CATALOGUE);
  }

  /** All complete backups, oldest first, and the errors of the manifests that cannot be read. */
  async backups(): Promise<{
    readonly manifests: readonly Manifest[];
    readonly damaged: readonly DamagedError[];
  }> {
    const ids = new Set((await this.#folder.sortedNames()).filter(isId));
    for (const id of this.#manifests.keys()) if (!ids.has(id)) this.#manifests.delete(id);
    const damaged: DamagedError[] = [];
    const turns = new Turns(READS_MAX);
    const read = (id: string) =>
      this.manifest(id).catch((error: unknown) => {
        if (!(error instanceof DamagedError)) throw error;
        damaged.push(error);
      });
    await Promise.all(
      [...ids].filter((id) => !this.#manifests.has(id)).map((id) => turns.run(() => read(id))),
    );
    return { manifests: [...ids].flatMap((id) => this.#manifests.get(id) ?? []), damaged };
  }

  /** Undefined: there is no complete backup with this id. */
  async manifest(id: string): Promise<Manifest | undefined> {
    const manifest = await this.#folder.findRoot<Manifest>(id);
    if (manifest && manifest.id !== id)
      throw this.#folder.damaged({ name: id }, `is the manifest of ${manifest.id}`);
    if (manifest) this.#manifests.set(id, manifest);
    return manifest;
  }

  /** The backup with this id, or the newest one with this name. Rejects if a newer manifest is damaged, since it may have the name (P4). */
  async named(name: string): Promise<Manifest | undefined> {
    if (isId(name)) return this.manifest(name);
    const { manifests, damaged } = await this.backups();
    const found = manifests.findLast((manifest) => manifest.name === name);
    const newer = damaged.find(({ file }) => file > `${CATALOGUE}/${found?.id ?? ''}`);
    if (!newer) return found;
    const problem = newer.message.slice(newer.file.length + 1);
    throw new DamagedError(
      newer.file,
      `${problem}; it may be the newest backup named ${name}, so give an id instead`,
    );
  }

  header(backup: Pick<Manifest, 'clusterId' | 'id' | 'header'>): Promise<BackupHeader> {
    return new Folder(this.access, folderOf(backup)).getDocument(backup.header);
  }

  add(manifest: Manifest): Promise<void> {
    return this.#folder.putRoot(manifest.id, manifest);
  }

  /** The backup is gone when this resolves. Its other files are still to be deleted. */
  remove(id: string): Promise<void> {
    return this.#folder.delete(id);
  }

  /** The names of the archives, oldest first. */
  async archives(): Promise<string[]> {
    return (await new Folder(this.access, ARCHIVES).sortedNames()).filter(isId);
  }

  async head({ name, head: file }: ArchivePointer): Promise<NamedHead> {
    if (this.#head?.archive === name && this.#head.file === file) return this.#head;
    const head = await new Folder(this.access, headsFolder(name)).getRoot<Head>(file);
    const named = { ...head, archive: name, file };
    this.#head = named;
    return named;
  }

  /** The head that was read last, if it belongs to this archive. It may be outdated. */
  knownHead(name: string | undefined): NamedHead | undefined {
    return this.#head?.archive === name ? this.#head : undefined;
  }

  /** A head is written after all files that it names, so that the newest one is complete even if its cluster has never learned of it. */
  async newestHead(name: string): Promise<NamedHead | undefined> {
    const names = await new Folder(this.access, headsFolder(name)).sortedNames();
    const head = names.findLast((one) => HEAD_NAME.test(one));
    return head === undefined ? undefined : this.head({ name, head });
  }
}

/** Deletes an archive that no cluster writes to. Its heads go first, oldest first, so that it never shows an earlier state. */
export async function deleteArchive(access: StoreAccess, name: string): Promise<void> {
  const heads = new Folder(access, headsFolder(name));
  for (const head of await heads.sortedNames()) await heads.delete(head);
  await new Folder(access, archiveFolder(name)).deleteAll();
}
