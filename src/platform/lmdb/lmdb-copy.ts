import { mkdir, rm, stat } from 'node:fs/promises';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { invariant } from '../../base/invariant/index.ts';
import { DiskError } from '../../base/ports/index.ts';
import type { CopyStep, EngineCopy } from '../../storage/engine/index.ts';
import { isThere } from '../system/index.ts';
import { setAsidePath } from './damage-note.ts';
import { type Environment, openEnvironment } from './environment.ts';
import { copyAttributes, replacementObstacle } from './file-attributes.ts';
import { isFull } from './free-space.ts';
import { anyCodeOf, lmdbErrorMessage } from './lmdb-error.ts';
import { COPY_DIRECTORY, DATA_FILE, LOCK_FILE } from './options.ts';
import type { Answer, CopyRequest } from './writer-thread.ts';

/** The part of the engine that its copy uses. */
export interface CopiedEngine {
  readonly directory: string;
  ask(order: CopyRequest): Promise<Answer>;
  /** Reads from this environment from now on. Resolves when no snapshot and no reader thread has the one before open. */
  use(environment: Environment): Promise<void>;
  isOpen(): boolean;
  notice(message: string): void;
}

const REPLACED_FILES = [DATA_FILE, LOCK_FILE];

/** Deletes what a compaction has left. */
export function removeCopy(directory: string): Promise<void> {
  return rm(join(directory, COPY_DIRECTORY), { recursive: true, force: true });
}

/** See `Engine.copyObstacle`. */
export function copyObstacle(directory: string): string | undefined {
  const aside = setAsidePath(directory);
  if (isThere(aside)) return `${aside} may hold deleted items: delete it, or move it elsewhere`;
  return REPLACED_FILES.flatMap((name) => replacementObstacle(join(directory, name)) ?? [])[0];
}

/** Whether a directory beside that of the engine is on another file system. Either may be a link or a mount point. */
export async function isOnOtherFileSystem(directory: string, neighbour: string): Promise<boolean> {
  const [own, other] = await Promise.all([
    stat(directory),
    stat(join(dirname(directory), neighbour)),
  ]);
  return own.dev !== other.dev;
}

/** The main thread's side of a compaction. The writer thread does the work (copy-writer.ts). */
export class LmdbCopy implements EngineCopy {
  readonly #engine: CopiedEngine;
  #opening: Promise<Environment> | undefined;
  #environment: Environment | undefined;
  #oldClosed: Promise<void> | undefined;
  #ending: Promise<void> | undefined;

  constructor(engine: CopiedEngine) {
    this.#engine = engine;
  }

  async step(bytesMax: number): Promise<CopyStep> {
    invariant(!this.#ending, 'the copy has ended');
    if (!this.#opening) {
      this.#opening = this.#open();
      this.#environment = await this.#opening;
      // If that is not allowed, the compaction fails before its work.
      await this.#copyAttributes();
    }
    const answer = await this.#ask({ kind: 'copy-step', bytesMax });
    invariant(answer.kind === 'copied', `a step of the copy was answered with ${answer.kind}`);
    return answer.step;
  }

  async replace(): Promise<void> {
    // They may have changed since the beginning.
    const isComplete = await this.#copyAttributes();
    await this.#ask({ kind: 'copy-replace' });
    if (!isComplete)
      this.#engine.notice(
        `the files in ${this.#engine.directory} were replaced: if they had access control lists or extended attributes, set them again, since only GNU's cp can copy those`,
      );
  }

  /** Must be called as soon as the thread has replaced the file, since its next commit goes to the copy. */
  onReplaced(): void {
    invariant(this.#environment !== undefined, 'the file was replaced without a copy');
    this.#oldClosed = this.#engine.use(this.#environment);
  }

  end(): Promise<void> {
    this.#ending ??= this.#end();
    return this.#ending;
  }

  /** The thread closes its environment last, because it takes long to free a large file. */
  async #end(): Promise<void> {
    const environment = await this.#opening?.catch(() => undefined);
    await (this.#oldClosed ?? environment?.root.close());
    if (this.#engine.isOpen()) await this.#ask({ kind: 'copy-end' });
    await removeCopy(this.#engine.directory);
  }

  async #open(): Promise<Environment> {
    const { directory } = this.#engine;
    try {
      await removeCopy(directory);
      await mkdir(join(directory, COPY_DIRECTORY), { mode: 0o700 });
      await assertRoom(directory);
      return await openEnvironment(join(directory, COPY_DIRECTORY));
    } catch (error) {
      throw await this.#failure(anyCodeOf(error), lmdbErrorMessage(error));
    }
  }

  async #copyAttributes(): Promise<boolean> {
    const { directory } = this.#engine;
    try {
      const copies = REPLACED_FILES.map((name) =>
        copyAttributes(join(directory, name), join(directory, COPY_DIRECTORY, name)),
      );
      return (await Promise.all(copies)).every(Boolean);
    } catch (error) {
      throw await this.#failure(anyCodeOf(error), lmdbErrorMessage(error));
    }
  }

  async #ask(order: CopyRequest): Promise<Answer> {
    const answer = await this.#engine.ask(order);
    if (answer.kind === 'failed') throw await this.#failure(answer.code, answer.message);
    return answer;
  }

  async #failure(code: number | undefined, message: string): Promise<DiskError> {
    const { directory } = this.#engine;
    const kind = (await isFull(code, directory)) ? 'full' : 'failed';
    return new DiskError(kind, `${join(directory, COPY_DIRECTORY)}: ${message}`);
  }
}

/** LMDB maps its lock file without writing it first, so that a full disk would terminate the process with a signal. */
async function assertRoom(directory: string): Promise<void> {
  if (!(await isFull(constants.errno.EIO, directory))) return;
  throw Object.assign(new Error('no space is left'), { code: constants.errno.ENOSPC });
}
