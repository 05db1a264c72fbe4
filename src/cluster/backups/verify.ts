import { MissingKeyError } from '../../base/ports/index.ts';
import type { DataFile, FileList, FileRef } from '../../state/controller/index.ts';
import { Catalogue, type NamedHead } from './catalogue.ts';
import { DamagedError, Folder, type StoreAccess } from './folder.ts';
import { type ArchiveIndex, archiveFolder, type Base, folderOf, type Manifest } from './format.ts';
import { partsOf } from './merge.ts';
import { readDataFile } from './runs.ts';

/** The result of a verification: how much was read, and one line for each faulty file. */
export interface Verification {
  files: number;
  bytes: number;
  records: number;
  readonly problems: string[];
  /** The number of files that were not checked, since their master key is missing. Nor were the files that they name. */
  locked: number;
}

/** Reads every file of a backup (P4). Rejects with `StoreError` if the store fails. */
export async function verifyBackup(access: StoreAccess, manifest: Manifest): Promise<Verification> {
  const verifier = new Verifier(new Folder(access, folderOf(manifest)));
  await verifier.document(manifest.header);
  for (const table of manifest.tables) await verifier.base(table);
  return verifier.result;
}

/**
 * Reads all bases and changes of the tables of an archive. Its cluster may replace and delete files meanwhile, so a file is damaged
 * only if the newest head still needs it.
 */
export async function verifyArchive(access: StoreAccess, first: NamedHead): Promise<Verification> {
  const verifier = new Verifier(new Folder(access, archiveFolder(first.archive)));
  const known = new Map<string, string[]>();
  const once = async (owner: string, verify: () => Promise<void>) => {
    const problems = known.get(owner) ?? (await verifier.problemsOf(verify));
    known.set(owner, problems);
    return problems;
  };
  const problemsOf = async ({ settings, tables }: NamedHead) => {
    const found = [await verifier.problemsOf(() => verifier.document(settings))];
    for (const table of tables) {
      let index: ArchiveIndex | undefined;
      found.push(
        await verifier.problemsOf(async () => {
          index = await verifier.document<ArchiveIndex>(table.index);
        }),
      );
      for (const base of index?.bases ?? [])
        found.push(await once(base.owner, () => verifier.base(base)));
      for (const run of index?.runs ?? [])
        found.push(await once(run.owner, () => verifier.list(run.files)));
    }
    return found.flat();
  };
  const catalogue = new Catalogue(access);
  let [head, problems] = [first, await problemsOf(first)];
  while (problems.length > 0) {
    const newest = await catalogue.newestHead(head.archive);
    if (!newest || newest.file === head.file) break;
    const before = new Set(problems);
    [head, problems] = [newest, await problemsOf(newest)];
    if (problems.some((problem) => before.has(problem))) break;
  }
  return { ...verifier.result, problems: [...(head.skipped ?? []), ...problems] };
}

class Verifier {
  /** The root has been read. */
  readonly result: Verification = { files: 1, bytes: 0, records: 0, problems: [], locked: 0 };
  readonly #folder: Folder;

  constructor(folder: Folder) {
    this.#folder = folder;
  }

  /** The problems that a part of the verification finds. */
  async problemsOf(verify: () => Promise<unknown>): Promise<string[]> {
    const before = this.result.problems.length;
    await verify();
    return this.result.problems.slice(before);
  }

  document<Document>(file: FileRef): Promise<Document | undefined> {
    return this.#read(file, () => this.#folder.getDocument<Document>(file));
  }

  async base({ parts: file }: Base): Promise<void> {
    for (const { files } of (await this.#read(file, () => partsOf(this.#folder, file))) ?? [])
      await this.list(files);
  }

  async list(list: FileList): Promise<void> {
    const files = 'name' in list ? await this.document<DataFile[]>(list) : list;
    for (const file of files ?? []) {
      const records = await this.#read(file, () => readDataFile(this.#folder, file));
      this.result.records += records?.length ?? 0;
    }
  }

  async #read<T>({ bytes }: FileRef, read: () => Promise<T>): Promise<T | undefined> {
    this.result.files++;
    this.result.bytes += bytes;
    try {
      return await read();
    } catch (error) {
      if (error instanceof DamagedError) this.result.problems.push(error.message);
      else if (error instanceof MissingKeyError) this.result.locked++;
      else throw error;
      return undefined;
    }
  }
}
