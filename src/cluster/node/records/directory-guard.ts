import { type Disk, DiskError } from '../../../base/ports/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import { copyFileName } from './small-file.ts';

/** The pause between two checks of the files, in milliseconds. For about this long, a node may write to files that are gone. */
export const FILE_CHECK_MS = 1_000;

export interface GuardedFiles {
  readonly log: Pick<WriteAheadLog, 'files' | 'halt'>;
  /** The file of the engine, if that is on the same disk. */
  readonly engineFile: string | undefined;
  /** The small records without which the node would not start again. Each has a copy, and one of the two is enough. */
  readonly records: () => readonly string[];
  /** Called once, with a text that names the file. The log has been halted by then. */
  readonly onLost: (loss: string) => void;
  /** Called instead of `fatal` after the loss. */
  readonly onError: (error: unknown) => void;
}

/**
 * Notices that the files of a running node were deleted or replaced (L6). Writes to an open file still succeed then, but no later process
 * would find them. Only a definite result of the file system counts: a check that is slow or fails says nothing.
 *
 * After the loss, the open files may be the last copy of the data. Therefore no error ends the process any more. Nothing is created, renamed
 * or removed either, since the paths may lead to the directory of another process by now.
 */
export class DirectoryGuard {
  /** The disk as the node must use it. */
  readonly disk: Disk;
  /** Resolves at the loss. Whatever waits for the log then waits for ever. */
  readonly lost: Promise<void>;
  #resolveLost = () => {};
  readonly #real: Disk;
  readonly #exit: (error: unknown) => void;
  /** The marks of the open files, as they were first seen. */
  #marks = new Map<string, string>();
  #files: GuardedFiles | undefined;
  #loss: string | undefined;
  #isChecking = false;
  /** Odd while the node itself replaces the engine's file. */
  #replacements = 0;
  #checkAt = Number.NEGATIVE_INFINITY;

  constructor(disk: Disk, fatal: (error: unknown) => void) {
    this.lost = new Promise((resolve) => {
      this.#resolveLost = resolve;
    });
    this.#real = disk;
    this.#exit = fatal;
    const unlessLost = <T>(path: string, change: () => Promise<T>) =>
      this.#loss === undefined
        ? change()
        : Promise.reject(new DiskError('not-found', `${path}: the data directory is lost`));
    this.disk = {
      open: (path, options) =>
        options?.create
          ? unlessLost(path, () => disk.open(path, options))
          : disk.open(path, options),
      list: (directory) => disk.list(directory),
      exists: (path) => disk.exists(path),
      makeDirectory: (path) => unlessLost(path, () => disk.makeDirectory(path)),
      rename: (from, to) => unlessLost(from, () => disk.rename(from, to)),
      remove: (path) => unlessLost(path, () => disk.remove(path)),
      syncDirectory: (path) => disk.syncDirectory(path),
      freeBytes: (directory) => disk.freeBytes(directory),
    };
  }

  /** What has happened to the directory. Undefined as long as it is intact. It never becomes intact again. */
  get loss(): string | undefined {
    return this.#loss;
  }

  /** Must be called when the files are open. Resolves when their marks are known. */
  async watch(files: GuardedFiles): Promise<void> {
    this.#files = files;
    await this.#check(files);
  }

  /** Must be called regularly. Only one check is in flight, so that a disk that hangs blocks one thread at most. */
  tick(now: number): void {
    if (!this.#files || this.#isChecking || this.#loss !== undefined || now < this.#checkAt) return;
    this.#checkAt = now + FILE_CHECK_MS;
    this.#isChecking = true;
    this.#check(this.#files).then(() => {
      this.#isChecking = false;
    }, this.#exit);
  }

  /** Runs the step in which the node itself replaces the engine's file. The next check learns the new one. */
  async replacingEngine(replace: () => Promise<void>): Promise<void> {
    this.#replacements++;
    try {
      await replace();
    } finally {
      this.#replacements++;
      this.#marks.delete(this.#files?.engineFile ?? '');
    }
  }

  /** Ends the process, unless the error is a consequence of the loss. A missing file may show the loss before a check does. */
  readonly fatal = (error: unknown): void => {
    const files = this.#files;
    const isMissing = error instanceof DiskError && error.code === 'not-found';
    if (files && this.#loss === undefined && isMissing)
      this.#lose(files, `a file is gone (${error.message})`);
    else if (files && this.#loss !== undefined) files.onError(error);
    else this.#exit(error);
  };

  async #check(files: GuardedFiles): Promise<void> {
    const loss = (await this.#findLostFile(files)) ?? (await this.#findLostRecord(files));
    if (loss !== undefined && this.#loss === undefined) this.#lose(files, loss);
  }

  async #findLostFile(files: GuardedFiles): Promise<string | undefined> {
    const marks = new Map<string, string>();
    const replacements = this.#replacements;
    const isReplaced = () => replacements % 2 === 1 || replacements !== this.#replacements;
    for (const [path, isOpen] of filesOf(files)) {
      const known = this.#marks.get(path);
      const mark = await this.#markOf(path);
      if (path === files.engineFile && isReplaced()) continue;
      const isGone = mark === null;
      const isOther = Boolean(mark && known && mark !== known);
      // The log may have released or closed the segment meanwhile.
      const isStillOpen = isGone || isOther ? filesOf(files).get(path) : isOpen;
      if (isGone && isStillOpen !== undefined) return `the file ${path} is gone`;
      // Some file systems keep the number of an inode only while its file is open.
      if (isOther && isStillOpen) return `the file ${path} was replaced`;
      const first = known ?? mark;
      if (isOpen && first) marks.set(path, first);
    }
    if (isReplaced()) marks.delete(files.engineFile ?? '');
    this.#marks = marks;
    return undefined;
  }

  async #findLostRecord({ records }: GuardedFiles): Promise<string | undefined> {
    for (const path of records()) {
      if ((await this.#markOf(path)) === null && (await this.#markOf(copyFileName(path))) === null)
        return `the file ${path} is gone`;
    }
    return undefined;
  }

  /** Resolves with null if the file does not exist, and with undefined if that is not known. */
  async #markOf(path: string): Promise<string | null | undefined> {
    try {
      return await this.#real.markOf?.(path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return error.code === 'not-found' ? null : undefined;
    }
  }

  #lose({ log, onLost }: GuardedFiles, loss: string): void {
    this.#loss = loss;
    log.halt();
    this.#resolveLost();
    onLost(loss);
  }
}

/** The files with data, and whether the process has each of them open. */
function filesOf({ log, engineFile }: GuardedFiles): ReadonlyMap<string, boolean> {
  const { files } = log;
  return engineFile === undefined ? files : new Map([[engineFile, true], ...files]);
}
