import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Members } from '../../formats/index.ts';
import {
  type Checkpoints,
  checkpointsInMemory,
  type Position,
  type Start,
} from '../../triggers/index.ts';
import { readSaved, replaceFile, withPathInError } from '../files.ts';
import type { Cursor } from '../reading.ts';
import type { Fingerprint } from './fingerprint.ts';
import { Spool } from './spool.ts';

const FORMAT = 'flotilla-migration-1';

/** A pass over a table. `copy` writes all items, `repair` those that differ, and `prune` deletes those that the source lacks. */
export interface Pass {
  readonly kind: 'copy' | 'repair' | 'prune';
  readonly cursors: Cursor[];
  items: number;
}

export interface GlobalIndex {
  readonly name: string;
  /** As CreateTable takes it. */
  readonly definition: Members;
  readonly keys: readonly { readonly name: string; readonly type: string }[];
}

/** The record of one table in `state.json`. */
export interface Saved {
  readonly format: typeof FORMAT;
  /** The identities of the two tables. */
  readonly source: string;
  readonly target: string;
  /** The ARN of the stream that has all changes since the scan began. The follower would go on to a later one. */
  stream?: string | undefined;
  /** The stream that is followed, and the checkpoints of its shards. All records before them are in the spool. */
  start?: Start | undefined;
  shards: Record<string, Position>;
  /** The pass that is to be made before the spool is replayed. */
  pass?: Pass | undefined;
  /** Positions in the spool. */
  replayed: number;
  spooled: number;
  /** The target has all changes before this time, in milliseconds since 1970, once no pass is left. */
  currentAt?: number | undefined;
  /** The indexes of the target that have to be built again. */
  dropped?: GlobalIndex[] | undefined;
  /** A switch has begun to give the target its settings, so that items may have expired there. */
  isSwitching?: boolean | undefined;
  /** The tables were found equal and have the same settings. The target may have writes of its own since. */
  isSwitched: boolean;
  /** The items of the source at the switch. 0.2.0 has not saved it. */
  fingerprint?: Fingerprint | undefined;
}

/**
 * The directory of one table: its spool, and a file with all positions. They are saved together from time to time. After a crash all of them
 * go back to that moment, and what follows it is done again, which gives the same result (M6).
 */
export class State {
  readonly saved: Saved;
  readonly spool: Spool;
  readonly #path: string;
  #written = '';
  #saving: Promise<void> = Promise.resolve();

  private constructor(directory: string, saved: Saved, spool: Spool) {
    this.#path = join(directory, 'state.json');
    this.saved = saved;
    this.spool = spool;
  }

  static load(directory: string): Promise<Saved | undefined> {
    return readSaved<Saved>(join(directory, 'state.json'), FORMAT);
  }

  static fresh(source: string, target: string, pass: Pass): Saved {
    return {
      format: FORMAT,
      source,
      target,
      shards: {},
      pass,
      replayed: 0,
      spooled: 0,
      isSwitched: false,
    };
  }

  static async open(directory: string, saved: Saved): Promise<State> {
    await withPathInError(directory, mkdir(directory, { recursive: true, mode: 0o700 }));
    return new State(directory, saved, await Spool.open(directory, saved.spooled));
  }

  save(): Promise<void> {
    this.#saving = this.#saving.then(async () => {
      const { replayed } = this.saved;
      const text = JSON.stringify({ ...this.saved, spooled: this.spool.end });
      if (text === this.#written) return;
      await this.spool.sync();
      await replaceFile(this.#path, text);
      this.#written = text;
      await this.spool.release(replayed);
    });
    return this.#saving;
  }

  /** The lock of the directory keeps other processes away, so that these need no lease. */
  checkpoints(): Checkpoints {
    return checkpointsInMemory(this.saved);
  }
}
