import type { FileList, FileRef } from '../../../state/controller/index.ts';
import { type Base, DamagedError, type Folder, filesOf, partsOf } from '../../backups/index.ts';
import type { JobContext } from '../job-context.ts';

/** A pass follows the last one after this many intervals of the archive, or later if it had to list and read much. */
const PASS_INTERVALS = 3;
/** Each pass reads data files up to one of these limits. That is about 22 GB a day. */
const PASS_FILES = 32;
const PASS_BYTES = 8 * 1024 * 1024;
/** A busy archive adds more files than a pass reads. One pass in this number therefore begins with the sets that have waited longest (Q3). */
const OLDEST_FIRST_EACH = 3;
/** A store charges for each request. These are the minimum costs of a document and of a name in a listing, in bytes. */
const DOCUMENT_BYTES = 32 * 1024;
const NAME_BYTES = 100;

/** Files that are of use only together: a backup, or a base, a run or an index of an archive. They never change. */
export interface FileSet {
  readonly key: string;
  readonly folder: Folder;
  readonly documents?: readonly FileRef[];
  readonly bases?: readonly Base[];
  readonly lists?: readonly FileList[];
  /** The name of a file that was damaged in an earlier pass. */
  readonly suspect?: string | undefined;
}

interface Progress {
  /** The number of passes before the set was first seen. */
  readonly since: number;
  /** The last pass that has read a data file of the set. 0: none has. */
  pass: number;
  /** The index of the next data file to read. */
  next: number;
}

/**
 * Looks for damage in the backup store before a restore meets it (P20). Each pass makes sure that every file is there, and checks the
 * checksums of all documents and of some data files, usually those of new sets first.
 */
export class StoreScrubber {
  /** Resolves with true if another node has found the data file intact. */
  checkElsewhere: ((folder: Folder, file: FileRef) => Promise<boolean>) | undefined;
  readonly #context: JobContext;
  #progress = new Map<string, Progress>();
  #pass = 0;
  #passAt = 0;
  #cost = 0;

  constructor(context: JobContext) {
    this.#context = context;
  }

  get isDue(): boolean {
    return this.#context.clock.monotonic() >= this.#passAt;
  }

  /** Makes the next pass due at once. */
  expedite(): void {
    this.#passAt = 0;
  }

  /** Resolves with the first damage in each set that has some, by its key. `isWanted` may end the pass early. */
  async pass(
    sets: readonly FileSet[],
    isWanted: () => boolean,
  ): Promise<Map<string, DamagedError>> {
    const { clock, thresholds } = this.#context;
    const known = this.#progress;
    const withProgress = sets.map(
      (set) => [set, known.get(set.key) ?? { since: this.#pass, pass: 0, next: 0 }] as const,
    );
    this.#progress = new Map(withProgress.map(([{ key }, progress]) => [key, progress]));
    this.#pass++;
    this.#cost = 0;
    const isOldestFirst = this.#pass % OLDEST_FIRST_EACH === 0;
    const rankOf = ({ since, pass }: Progress) => (isOldestFirst ? Math.max(since, pass) : pass);
    const damage = new Map<string, DamagedError>();
    const left = { files: PASS_FILES, bytes: PASS_BYTES };
    let listing: { readonly path: string; readonly names: ReadonlySet<string> } | undefined;
    try {
      for (const [set, progress] of withProgress.sort((a, b) => rankOf(a[1]) - rankOf(b[1]))) {
        if (!isWanted()) break;
        if (listing?.path !== set.folder.path)
          listing = { path: set.folder.path, names: await this.#list(set.folder) };
        await this.#check(set, listing.names, progress, left).catch((error: unknown) => {
          if (!(error instanceof DamagedError)) throw error;
          damage.set(set.key, error);
        });
      }
    } finally {
      const passes = Math.max(1, this.#cost / PASS_BYTES);
      this.#passAt = clock.monotonic() + passes * PASS_INTERVALS * thresholds.archiveMs;
    }
    return damage;
  }

  async #list(folder: Folder): Promise<ReadonlySet<string>> {
    const names = new Set<string>();
    for await (const name of folder.names()) names.add(name);
    this.#cost += DOCUMENT_BYTES + NAME_BYTES * names.size;
    return names;
  }

  async #check(
    set: FileSet,
    listed: ReadonlySet<string>,
    progress: Progress,
    left: { files: number; bytes: number },
  ): Promise<void> {
    const { folder, suspect } = set;
    let place = 0;
    for await (const file of this.#dataFilesOf(set)) {
      const isNext = place++ === progress.next && left.files > 0 && left.bytes > 0;
      // A listing may be incomplete, so that only a read proves a loss.
      const isInDoubt = file.name === suspect || !listed.has(file.name);
      if (isInDoubt || (isNext && !(await this.checkElsewhere?.(folder, file)))) {
        await folder.get(file);
        await this.#context.runner.spend('bulk', file.bytes);
      }
      if (!isNext) continue;
      [left.files, left.bytes] = [left.files - 1, left.bytes - file.bytes];
      [progress.next, progress.pass] = [place, this.#pass];
    }
    if (progress.next >= place) progress.next = 0;
  }

  /** Reads the documents of the set on the way. */
  async *#dataFilesOf({
    folder,
    documents = [],
    bases = [],
    lists = [],
  }: FileSet): AsyncIterable<FileRef> {
    const read = async <T>({ bytes }: FileRef, document: Promise<T>) => {
      const value = await document;
      this.#cost += Math.max(bytes, DOCUMENT_BYTES);
      await this.#context.runner.spend('bulk', bytes);
      return value;
    };
    const filesIn = (list: FileList) => ('name' in list ? read(list, filesOf(folder, list)) : list);
    for (const file of documents) await read(file, folder.get(file));
    for (const { parts } of bases)
      for (const { files } of await read(parts, partsOf(folder, parts)))
        yield* await filesIn(files);
    for (const list of lists) yield* await filesIn(list);
  }
}
