import type { Transaction } from 'lmdb';
import { InvariantError } from '../../base/invariant/index.ts';
import {
  type Cursor,
  DelegatingCursor,
  EngineDamagedError,
  type EngineSnapshot,
  type Range,
  type Reader,
  type ReplacedReader,
} from '../../storage/engine/index.ts';
import { ChangeCheck } from './change-check.ts';
import { Digests } from './digests.ts';
import { RangeCheck } from './range-check.ts';
import {
  ANY_KEY,
  type Database,
  NO_KEY,
  type ReadFaults,
  type ReadOptions,
  type RecordReader,
  withoutFragments,
} from './record-reader.ts';

/** A transaction with the databases of its environment. */
interface View {
  readonly reader: RecordReader;
  readonly digests: Database;
  readonly options: ReadOptions;
}

/** The parts of the engine that its snapshots use. */
export interface SnapshotParts {
  readonly reader: RecordReader;
  readonly digests: Database;
  readonly faults: ReadFaults;
  /** Shows the newest commit. After a compaction, that is in another environment. */
  present(): View;
  isOpen(): boolean;
  onClose(): void;
}

/** A read transaction, whose reads can be compared with the digests (E13). */
export class LmdbSnapshot implements EngineSnapshot {
  readonly #parts: SnapshotParts;
  readonly #options: ReadOptions;
  #open = true;

  constructor(parts: SnapshotParts, transaction: Transaction) {
    this.#parts = parts;
    this.#options = { transaction };
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#check();
    return this.#parts.reader.get(key, this.#options);
  }

  range(range: Range): Cursor {
    this.#check();
    return this.#parts.reader.range(range, this.#options, () => this.#check());
  }

  verified(whole: Pick<Range, 'from' | 'to'>): Reader {
    this.#check();
    const own = { ...this.#parts, options: this.#options };
    const digests = this.#digestsIn(() => own);
    const found = new RangeCheck(digests, withoutFragments(whole));
    return { get: (key) => this.get(key), range: (range) => this.#counting(range, found) };
  }

  replaced(): ReplacedReader {
    this.#check();
    const { reader, present } = this.#parts;
    const own = { ...this.#parts, options: this.#options };
    const oldDigests = this.#digestsIn(() => own);
    const changes = new ChangeCheck(oldDigests, this.#digestsIn(present));
    const checked = (key: Uint8Array, run: () => void) => {
      this.#check();
      try {
        run();
      } catch (error) {
        throw this.#failedCheck(key, error);
      }
    };
    return {
      get: (key) => {
        const value = this.get(key);
        const old = value && reader.lastChecksum;
        checked(key, () => {
          const now = present();
          changes.add(key, old, now.reader.checksumOf(key, now.options));
        });
        return value;
      },
      end: () => checked(NO_KEY, () => changes.end()),
    };
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    if (this.#parts.isOpen()) this.#options.transaction.done();
    this.#parts.onClose();
  }

  #counting(range: Range, found: RangeCheck): Cursor {
    const { reader } = this.#parts;
    const cursor = this.range(range);
    let isFirst = true;
    const lend = () => {
      // Reading a digest ends the loan.
      const record = cursor.lend()?.detach();
      const key = record?.keys;
      try {
        if (!key) found.end();
        else if (!isFirst || !found.has(key))
          found.add(key, range.keysOnly ? this.#checksumAt(key) : reader.lastChecksum);
      } catch (error) {
        throw this.#failedCheck(range.from, error);
      }
      isFirst = false;
      return record;
    };
    return new DelegatingCursor(lend, () => cursor.close());
  }

  /** The stored checksum of a record that a cursor has passed. */
  #checksumAt(key: Uint8Array): number {
    const { reader, faults } = this.#parts;
    const stored = reader.checksumOf(key, this.#options);
    if (stored === undefined) throw faults.damaged(key, 'the tree does not lead to this record');
    return stored;
  }

  #digestsIn(view: () => View): Digests {
    const { faults } = this.#parts;
    const readOnly = () => {
      throw new InvariantError('a read changes a digest');
    };
    return new Digests(
      {
        getBinaryFast: (key) => view().digests.getBinaryFast(key, view().options),
        getKeys: (range) => view().digests.getKeys({ start: ANY_KEY, ...range, ...view().options }),
        put: readOnly,
        remove: readOnly,
      },
      (key, reason) => {
        throw faults.damaged(key, reason);
      },
    );
  }

  /** Handles an error of a comparison with digests. The caller throws the result. */
  #failedCheck(key: Uint8Array, error: unknown): Error {
    return error instanceof EngineDamagedError ? error : this.#parts.faults.unreadable(key, error);
  }

  #check(): void {
    if (!this.#open) throw new InvariantError('the snapshot is closed');
  }
}
