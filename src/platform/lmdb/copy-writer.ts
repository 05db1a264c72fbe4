import { closeSync, fsyncSync, openSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterKey } from '../../base/bytes/index.ts';
import type { CopyStep } from '../../storage/engine/index.ts';
import type { OnDamage } from './digests.ts';
import { COPY_DIRECTORY, DATA_FILE, DIGESTS, LOCK_FILE, RECORDS } from './options.ts';
import type { ThreadDatabase } from './thread-database.ts';
import { WrittenDatabase } from './written-database.ts';

/** One transaction of the copy takes at most this much, since LMDB keeps the memory of its largest one. */
const STEP = { keys: 4_000, bytes: 4 * 1024 * 1024 } as const;
/** A commit may have to wait this long, so that the copy also ends while the thread is never idle. */
const STEP_MS_MIN = 4;
/** With this many changed keys, the copy catches up without waiting for its next step. */
const CHANGED_MAX = 512;
const FIRST_KEY = Uint8Array.of(0);
const LAST_KEY = new Uint8Array(5).fill(0xff);

export interface CopyWriterOptions {
  readonly directory: string;
  /** The environment that is copied, and the database that writes to it. */
  readonly root: ThreadDatabase;
  readonly original: WrittenDatabase;
  readonly open: (directory: string) => ThreadDatabase;
  /** Gets the damage that is found after the copy has replaced the original. */
  readonly onDamage: OnDamage;
  /** Whether the thread has other work. */
  readonly isAwaited: () => boolean;
}

/**
 * Writes a compact copy of the environment, in steps between the commits (E16). It appends the records in the order of their keys, and
 * repeats every later change to those that it has. Then it scrubs the copy, and compares the digests of both.
 *
 * LMDB's own compacting copy needs one transaction from its beginning to its end. Commits would have to wait for all of it, or the file
 * would grow with each of them. It can be neither paced nor stopped, and its branches keep the keys of deleted records.
 */
export class CopyWriter {
  readonly root: ThreadDatabase;
  readonly database: WrittenDatabase;
  readonly #options: CopyWriterOptions;
  readonly #records: ThreadDatabase;
  readonly #digests: readonly [original: ThreadDatabase, copy: ThreadDatabase];
  /** The keys that commits have changed since they were copied, in latin1. */
  readonly #changed = new Set<string>();
  #stage: 'records' | 'scrub' | 'digests' | 'complete' | 'renamed' = 'records';
  /** The key at which the stage continues. */
  #from: Uint8Array = FIRST_KEY;
  /** The number of records that were copied or scrubbed. */
  #done = 0;
  #failure: unknown;

  constructor(options: CopyWriterOptions) {
    const { directory, root, original, open, onDamage, isAwaited } = options;
    const path = join(directory, COPY_DIRECTORY);
    const onOwnDamage: OnDamage = (key, reason, isOneRecord) => {
      if (this.#stage === 'renamed') onDamage(key, reason, isOneRecord);
      else throw differs(key, reason);
    };
    this.#options = options;
    this.root = open(path);
    this.database = new WrittenDatabase(this.root, path, onOwnDamage, isAwaited);
    this.#records = root.openDB(RECORDS);
    this.#digests = [root.openDB(DIGESTS), this.root.openDB(DIGESTS)];
    original.onChange = (key) => {
      if (this.#failure || (this.#stage === 'records' && Buffer.compare(key, this.#from) >= 0))
        return;
      this.#changed.add(Buffer.from(key).toString('latin1'));
    };
  }

  /** Must be called after each commit. It never throws: the next step does. */
  afterCommit(): void {
    if (this.#changed.size < CHANGED_MAX) return;
    try {
      this.#catchUp();
    } catch (error) {
      this.#failure = error;
      this.#changed.clear();
    }
  }

  /** After an error, the copy must be discarded. */
  step(bytesMax: number): CopyStep {
    this.#catchUp();
    const step = this.#advance(bytesMax);
    const share = Math.min(1, this.#done / Math.max(1, this.#records.getStats().entryCount));
    if (this.#stage !== 'records') return { ...step, share };
    return {
      ...step,
      share,
      next: { from: this.#from, to: LAST_KEY, keys: keysFor(bytesMax), bytes: bytesMax },
    };
  }

  /** Gives the copy the name of the original, which is unchanged if this throws. {@link finish} must follow before the next commit. */
  rename(): void {
    const { directory, original } = this.#options;
    const [from, to] = [join(directory, COPY_DIRECTORY, DATA_FILE), join(directory, DATA_FILE)];
    if (this.#stage !== 'complete') throw new Error('the copy is not verified');
    this.#catchUp();
    // The path may lead to the directory of another process by now (L6).
    if (!original.isAt(to) || !this.database.isAt(from)) throw new Error('a file was replaced');
    sync(from);
    renameSync(from, to);
    this.#stage = 'renamed';
  }

  /** Makes the new name durable. If this throws, either file may be there after a crash, and neither may get another commit. */
  finish(): void {
    const { directory } = this.#options;
    renameSync(join(directory, COPY_DIRECTORY, LOCK_FILE), join(directory, LOCK_FILE));
    sync(directory);
  }

  discard(): Promise<void> {
    this.#options.original.onChange = undefined;
    return this.database.close();
  }

  #advance(bytesMax: number): Pick<CopyStep, 'phase' | 'bytes'> {
    if (this.#stage === 'records') {
      const bytes = this.#append(bytesMax);
      return { phase: this.#stage === 'records' ? 'copying' : 'verifying', bytes };
    }
    if (this.#stage === 'scrub') return { phase: 'verifying', bytes: this.#scrub(bytesMax) };
    if (this.#stage === 'digests') this.#compareDigests();
    return { phase: this.#stage === 'digests' ? 'verifying' : 'verified', bytes: 0 };
  }

  #append(bytesMax: number): number {
    const began = performance.now();
    const keys = keysFrom(this.#records, this.#from, keysFor(bytesMax));
    let bytes = 0;
    this.database.transaction(() => {
      for (const key of keys) {
        bytes += this.#copy(key, true);
        this.#from = afterKey(key);
        this.#done++;
        if (bytes >= bytesMax) break;
        if (this.#options.isAwaited() && performance.now() - began >= STEP_MS_MIN) break;
      }
    });
    if (keys.length === 0) {
      this.#stage = 'scrub';
      this.#from = FIRST_KEY;
      this.#done = 0;
    }
    return bytes;
  }

  #scrub(bytesMax: number): number {
    const { bytes, records, position } = this.database.scrub(FIRST_KEY, bytesMax);
    this.#done += records;
    if (!position) this.#stage = 'digests';
    return bytes;
  }

  /** The digests of the copy count what it was given. Those of the original also count records that have vanished from it. */
  #compareDigests(): void {
    const [original, copy] = this.#digests;
    const keys = [original, copy].map((digests) => keysFrom(digests, this.#from));
    for (const key of keys.flat()) {
      const [wanted, found] = [original, copy].map((digests) => valueIn(digests, key));
      if (!wanted || !found || Buffer.compare(wanted, found) !== 0)
        throw differs(key, 'its digest is not that of the original');
    }
    const last = keys[0]?.at(-1);
    if (last) this.#from = afterKey(last);
    else this.#stage = 'complete';
  }

  #catchUp(): void {
    if (this.#failure) throw this.#failure;
    const keys = [...this.#changed].sort().reverse();
    this.#changed.clear();
    while (keys.length > 0) {
      this.database.transaction(() => {
        for (let count = 0, bytes = 0; count < CHANGED_MAX && bytes < STEP.bytes; count++) {
          const key = keys.pop();
          if (key === undefined) return;
          bytes += this.#copy(Buffer.from(key, 'latin1'), false);
        }
      });
    }
  }

  /** Returns the size of the record. */
  #copy(key: Uint8Array, isLast: boolean): number {
    const value = valueIn(this.#records, key);
    this.database.copyRecord(key, value, isLast);
    return key.length + (value?.length ?? 0);
  }
}

function keysFor(bytes: number): number {
  return Math.ceil((STEP.keys * bytes) / STEP.bytes);
}

/** The library may reuse the buffer of a key. */
function keysFrom(
  database: ThreadDatabase,
  start: Uint8Array,
  limit: number = STEP.keys,
): Uint8Array[] {
  return Array.from(database.getKeys({ start, limit }), (key) => new Uint8Array(key));
}

/** Returns a copy, since the library has one buffer for the reads of all environments. It overrides the `length` of that. */
function valueIn(database: ThreadDatabase, key: Uint8Array): Uint8Array | undefined {
  const found = database.getBinaryFast(key);
  return found && new Uint8Array(found.buffer, found.byteOffset, found.length).slice();
}

function differs(key: Uint8Array, reason: string): Error {
  // The rest of a key belongs to an item, and stays out of messages.
  const prefix = Buffer.from(key.subarray(0, 10)).toString('hex');
  return new Error(`the copy fails its verification at key ${prefix}: ${reason}`);
}

function sync(path: string): void {
  const file = openSync(path, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
