import type { Transaction } from 'lmdb';
import type { Environment } from './environment.ts';
import { LmdbSnapshot, type SnapshotParts } from './lmdb-snapshot.ts';
import { type Database, RecordReader } from './record-reader.ts';

/** An environment from which the engine reads. After a compaction, it stays open for the snapshots that began in it. */
export class UsedEnvironment {
  readonly records: Database;
  readonly digests: Database;
  readonly reader: RecordReader;
  readonly #root: Environment['root'];
  readonly #parts: SnapshotParts;
  #snapshots = 0;
  #onUnused = () => {};
  #closed: Promise<void> | undefined;

  constructor(
    { root, records, digests, decoder }: Environment,
    engine: Pick<SnapshotParts, 'faults' | 'present' | 'isOpen'>,
  ) {
    this.#root = root;
    this.records = records;
    this.digests = digests;
    this.reader = new RecordReader(records, decoder, engine.faults);
    const onClose = () => {
      if (--this.#snapshots === 0) this.#onUnused();
    };
    this.#parts = { ...engine, reader: this.reader, digests, onClose };
  }

  snapshot(transaction: Transaction): LmdbSnapshot {
    this.#snapshots++;
    return new LmdbSnapshot(this.#parts, transaction);
  }

  async closeAfterSnapshots(): Promise<void> {
    if (this.#snapshots > 0) {
      await new Promise<void>((resolve) => {
        this.#onUnused = resolve;
      });
    }
    await this.close();
  }

  close(): Promise<void> {
    this.#closed ??= this.#root.close();
    this.#onUnused();
    return this.#closed;
  }
}
