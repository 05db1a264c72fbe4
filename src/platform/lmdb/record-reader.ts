import type { Transaction } from 'lmdb';
import {
  type Cursor,
  DelegatingCursor,
  LentRecord,
  type Range,
} from '../../storage/engine/index.ts';
import { checksum } from './checksum.ts';
import {
  FRAGMENT_BYTES,
  FRAGMENTS,
  fragmentKey,
  isAmongFragments,
  type Stub,
} from './fragments.ts';
import type { PageStats } from './free-pages.ts';
import type { RecordDecoder } from './record-decoder.ts';

interface LmdbRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array;
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly exclusiveStart?: boolean;
  readonly inclusiveEnd?: boolean;
  readonly transaction?: Transaction | undefined;
  readonly values?: boolean;
}

/** The options of a read from a snapshot. Without them, a read uses the transaction of the present turn. */
export interface ReadOptions {
  readonly transaction: Transaction;
}

/** The part of lmdb-js that the engine uses, with the types that it really takes. Keys and values are plain byte arrays. */
export interface Database {
  /** The length of the last result of `getBinaryFast`. Its buffer is reused and may be longer. */
  readonly lastSize: number;
  getBinaryFast(key: Uint8Array, options?: ReadOptions): Uint8Array<ArrayBuffer> | undefined;
  getRange(options: LmdbRange): Iterable<unknown>;
  getKeys(options: LmdbRange): Iterable<Uint8Array>;
  useReadTransaction(): Transaction;
  resetReadTxn(): void;
  getStats(): Omit<PageStats, 'digests'>;
}

/** Reports to the engine what went wrong in a read. The caller throws the result. */
export interface ReadFaults {
  /** Takes what lmdb-js has thrown. */
  unreadable(key: Uint8Array, error: unknown): Error;
  damaged(key: Uint8Array, reason: string, isOneRecord?: boolean): Error;
}

/** The key that is reported for damage in the tree itself. */
export const NO_KEY = new Uint8Array(0);
export const ANY_KEY = Uint8Array.of(0);

/** Reads records from the memory map, and verifies the checksum of each. */
export class RecordReader {
  readonly #records: Database;
  readonly #decoder: RecordDecoder;
  readonly #faults: ReadFaults;

  constructor(records: Database, decoder: RecordDecoder, faults: ReadFaults) {
    this.#records = records;
    this.#decoder = decoder;
    this.#faults = faults;
  }

  /** The stored checksum of the value that was read last. */
  get lastChecksum(): number {
    return this.#decoder.storedChecksum;
  }

  get(key: Uint8Array, options: ReadOptions): Uint8Array | undefined {
    if (!this.#find(key, options)) return undefined;
    const record = new LentRecord();
    record.setKey(key, 0, key.length);
    this.#lendValue(record, checksum(0, key, 0, key.length) | 0, options);
    return record.value();
  }

  /** A large value is neither copied nor read. */
  checksumOf(key: Uint8Array, options: ReadOptions): number | undefined {
    return this.#find(key, options) ? this.lastChecksum : undefined;
  }

  /** Calls `check` before each step. */
  range(range: Range, options: ReadOptions | undefined, check: () => void): Cursor {
    const { from, to } = withoutFragments(range);
    const { reverse = false, keysOnly } = range;
    const records = this.#records.getRange({
      start: reverse ? to : from,
      end: reverse ? from : to,
      reverse,
      exclusiveStart: reverse,
      inclusiveEnd: reverse,
      values: !keysOnly,
      transaction: options?.transaction,
    });
    const steps = records[Symbol.iterator]();
    const record = new LentRecord();
    const lend = () => {
      check();
      try {
        if (steps.next().done) return undefined;
      } catch (error) {
        throw this.#faults.unreadable(from, error);
      }
      this.#decoder.lendKey(record);
      if (!keysOnly) this.#lendValue(record, this.#decoder.keyChecksum, options);
      return record;
    };
    return new DelegatingCursor(lend, () => steps.return?.());
  }

  #find(key: Uint8Array, options: ReadOptions | undefined): boolean {
    let found: Uint8Array<ArrayBuffer> | undefined;
    try {
      found = this.#records.getBinaryFast(key, options);
    } catch (error) {
      throw this.#faults.unreadable(key, error);
    }
    if (found) this.#decoder.noteValue(found, this.#records.lastSize);
    return found !== undefined;
  }

  /** Points the record at the value that was read last. Throws if that does not belong to the record's key. */
  #lendValue(record: LentRecord, keyChecksum: number, options: ReadOptions | undefined): void {
    const decoder = this.#decoder;
    if (decoder.lendValue(record, keyChecksum)) return;
    const key = record.key();
    const stub = decoder.stubOf(key);
    if (!stub)
      throw this.#faults.damaged(key, `a record of ${record.end} bytes fails its checksum`, true);
    const { storedChecksum } = decoder;
    record.own(key, this.#joinFragments(key, stub, options));
    decoder.noteChecksum(storedChecksum);
  }

  #joinFragments(owner: Uint8Array, stub: Stub, options: ReadOptions | undefined): Uint8Array {
    // The fragments fill all of it.
    const value = new Uint8Array(Buffer.allocUnsafeSlow(stub.length).buffer);
    const fragment = new LentRecord();
    for (const [number, sum] of stub.checksums.entries()) {
      const key = fragmentKey(owner, number);
      const at = number * FRAGMENT_BYTES;
      if (!this.#find(key, options))
        throw this.#faults.damaged(owner, `fragment ${number} of its value is missing`);
      const isIntact =
        this.#decoder.lendValue(fragment, checksum(0, key, 0, key.length) | 0) &&
        this.lastChecksum === sum &&
        fragment.end === Math.min(FRAGMENT_BYTES, stub.length - at);
      if (!isIntact)
        throw this.#faults.damaged(owner, `fragment ${number} fails its checksum`, true);
      value.set(fragment.bytes.subarray(0, fragment.end), at);
    }
    return value;
  }
}

/** Returns the part of a range that the engine's users can have keys in. */
export function withoutFragments({ from, to }: Range): Range {
  if (!isAmongFragments(to)) return { from, to };
  return { from: isAmongFragments(from) ? FRAGMENTS : from, to: FRAGMENTS };
}
