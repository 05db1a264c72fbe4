import { readSaved, replaceFile } from '../transfer/index.ts';
import {
  type Checkpoints,
  checkpointsInMemory,
  type Position,
  type Start,
} from '../triggers/index.ts';

const FORMAT = 'flotilla-triggers-1';

interface Saved {
  readonly format: typeof FORMAT;
  readonly triggers: Record<string, { start?: Start; readonly shards: Record<string, Position> }>;
}

/**
 * The checkpoints of all triggers of a stack. They are not in a table, where a test would find and delete them.
 * The nodes' locks keep other processes away, so that they need no lease.
 */
export class Progress {
  readonly #path: string | undefined;
  readonly #saved: Saved;
  #saving: Promise<void> = Promise.resolve();

  private constructor(path: string | undefined, saved: Saved | undefined) {
    this.#path = path;
    this.#saved = saved ?? { format: FORMAT, triggers: {} };
  }

  /** Without a path, nothing is kept. */
  static async open(path: string | undefined): Promise<Progress> {
    return new Progress(
      path,
      path === undefined ? undefined : await readSaved<Saved>(path, FORMAT),
    );
  }

  /** After `abandoned` is aborted, positions are not saved. */
  checkpoints(name: string, abandoned: AbortSignal): Checkpoints {
    const saved = this.#saved.triggers[name] ?? { shards: {} };
    this.#saved.triggers[name] = saved;
    const kept = checkpointsInMemory(saved, () => this.#save());
    return {
      ...kept,
      async save(shard, position) {
        if (!abandoned.aborted) await kept.save(shard, position);
      },
    };
  }

  has(name: string): boolean {
    return this.#saved.triggers[name]?.start !== undefined;
  }

  /** Forgets all checkpoints. No trigger may be running. */
  clear(): Promise<void> {
    for (const name of Object.keys(this.#saved.triggers)) delete this.#saved.triggers[name];
    return this.#save();
  }

  async #save(): Promise<void> {
    const path = this.#path;
    if (path === undefined) return;
    const write = () => replaceFile(path, JSON.stringify(this.#saved));
    this.#saving = this.#saving.then(write, write);
    await this.#saving;
  }
}
