import {
  ByteReader,
  ByteWriter,
  equalBytes,
  ownedBytes,
  toLatin1,
} from '../../../base/bytes/index.ts';
import { InvariantError, invariant } from '../../../base/invariant/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import type { AttemptId, ItemId } from '../attempt.ts';
import { CachedRecords } from '../cached-records.ts';
import { FLOORS_KEY, LEDGER_RANGE, ledgerKey } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import {
  type ItemRecord,
  isPrepared,
  type LowWatermark,
  type PreparedRecord,
  readRecord,
  recordBytes,
  writeRecord,
} from './record.ts';

// A transaction has no coordinator's log. Each item of an attempt gets a vote in its own group, and the attempt is committed exactly
// when all items are prepared (T2). The ledger holds these votes, so it is the only evidence of the outcome, and must give the same
// answer to everyone who asks. Keeping all records for ever would fill the memory. Dropping each one with its lock would be wrong in
// two ways:
//
// - Item A has committed, while item B is still prepared and the router is dead. A recovery that found nothing at A would refuse it and
//   abort B, so that half of the transaction had taken effect.
// - An item was refused, and the attempt was aborted. If the refusal were gone, a late `prepare` could give the opposite vote.
//
// Against the first, a record stays open from its `prepare` until it is aborted, or until all items have confirmed the commit. An open
// record is never forgotten. Against the second, each router has a floor: the number below which it needs no more votes for its
// attempts. The group prepares nothing below the floor, so that this one number replaces all closed records there (T3). An item without
// a record was therefore never prepared, unless its attempt is below the floor. No clock is needed to know that.

/**
 * The floor of a router is kept for this long after it rose last, in milliseconds of session time. A router abandons an attempt
 * after seconds, so that only one that was frozen for a week without any of its clocks showing it could outlive its floor.
 */
const FLOOR_LIFE_MS = 7 * 24 * 3_600_000;

interface OfRouter {
  floor: number;
  /** The session time up to which the floor is kept. */
  keptUntil: number;
  /** The records by sequence and position. */
  readonly attempts: Map<number, Map<number, ItemRecord>>;
}

export interface KeptFloor extends LowWatermark {
  /** For how long it is still to be kept, in milliseconds. */
  readonly lifeMs: number;
}

/** The read-only interface of the ledger. */
export type LedgerView = Pick<
  Ledger,
  'find' | 'isOver' | 'holder' | 'locks' | 'lockCount' | 'records' | 'onChange'
>;

/**
 * The locks, outcomes and refusals of a group's transactions (T8). Most records live for milliseconds, so they are kept in memory, and
 * only those that are there at a flush reach the engine.
 */
export class Ledger {
  /** Called when a record has changed, in the middle of an entry. */
  onChange: () => void = () => {};
  readonly #routers = new Map<number, OfRouter>();
  readonly #locks = new Map<string, PreparedRecord>();
  readonly #cached = new CachedRecords(LEDGER_RANGE);
  #bytes = 0;

  /** The size of all records in memory. It depends on the records alone. */
  get bytes(): number {
    return this.#bytes;
  }

  get lockCount(): number {
    return this.#locks.size;
  }

  find({ router, sequence }: AttemptId, position: number): ItemRecord | undefined {
    return this.#routers.get(router)?.attempts.get(sequence)?.get(position);
  }

  /** Whether the attempt is below the floor of its router. */
  isOver({ router, sequence }: AttemptId): boolean {
    return sequence < (this.#routers.get(router)?.floor ?? 0);
  }

  /** The record that locks an item, which is given by its storage key or the {@link toLatin1} of that. */
  holder(key: Uint8Array | string): PreparedRecord | undefined {
    if (this.#locks.size === 0) return undefined;
    return this.#locks.get(typeof key === 'string' ? key : toLatin1(key));
  }

  /** The order differs between replicas. */
  locks(): Iterable<PreparedRecord> {
    return this.#locks.values();
  }

  /** The order differs between replicas. */
  *records(): Iterable<ItemRecord> {
    for (const { attempts } of this.#routers.values()) {
      for (const records of attempts.values()) yield* records.values();
    }
  }

  recordsIn(covers: (place: StoragePlace) => boolean): ItemRecord[] {
    return [...this.records()].filter(({ place }) => covers(place));
  }

  /** Adds a record, or replaces the one with its id. */
  put(given: ItemRecord): void {
    // The last record of a router stays until its next transaction in this group (E8).
    const { outcome } = given.vote;
    const record =
      outcome.length > 0
        ? { ...given, vote: { ...given.vote, outcome: ownedBytes(outcome) } }
        : given;
    const { router, sequence, position } = record.id;
    const { attempts, floor } = this.#of(router);
    if (!record.attempt && sequence < floor) {
      this.remove(record.id);
      return;
    }
    const records = attempts.getOrInsertComputed(sequence, () => new Map());
    this.#release(records.get(position));
    records.set(position, record);
    this.#bytes += recordBytes(record);
    if (!isPrepared(record)) return;
    const { name } = record.lock;
    if (this.#locks.has(name))
      throw new InvariantError(`attempt ${sequence} locks an item that is locked`);
    this.#locks.set(name, record);
  }

  remove({ router, sequence, position }: ItemId): void {
    const attempts = this.#routers.get(router)?.attempts;
    const records = attempts?.get(sequence);
    if (!records) return;
    this.#release(records.get(position));
    records.delete(position);
    if (records.size === 0) attempts?.delete(sequence);
  }

  /** Raises the floor of a router, and forgets the closed records below it. `time` is the session time. */
  raise({ router, sequence: floor }: LowWatermark, time: number, lifeMs = FLOOR_LIFE_MS): void {
    const from = this.#routers.get(router)?.floor ?? 0;
    if (floor <= from) return;
    if (from === 0) this.#dropRouters(time);
    const known = this.#of(router);
    known.floor = floor;
    known.keptUntil = time + lifeMs;
    const { attempts } = known;
    // Usually this is a small step, but a router may have made many attempts in other groups meanwhile.
    if (floor - from < attempts.size) {
      for (let sequence = from; sequence < floor; sequence++) this.#forget(attempts.get(sequence));
    } else {
      for (const [sequence, records] of attempts) if (sequence < floor) this.#forget(records);
    }
  }

  /** All floors in the order of their routers, with the life that they have left at this session time. */
  floors(time: number): KeptFloor[] {
    const floors = Array.from(this.#routers, ([router, { floor, keptUntil }]) => {
      return { router, sequence: floor, lifeMs: Math.max(0, keptUntil - time) };
    });
    return floors.filter(({ sequence }) => sequence > 0).sort((a, b) => a.router - b.router);
  }

  restore(state: Reader): void {
    this.#routers.clear();
    this.#locks.clear();
    this.#bytes = 0;
    const floors = new ByteReader(state.get(FLOORS_KEY) ?? new Uint8Array(0));
    while (floors.remaining > 0) {
      const floor = readFloor(floors);
      this.raise(floor, 0, floor.lifeMs);
    }
    for (const pair of pairsIn(state, LEDGER_RANGE)) {
      const record = readRecord(new ByteReader(pair.value));
      this.#cached.restored(record);
      this.put(record);
    }
    this.onChange();
  }

  /** The writes that bring the ledger in `persisted` up to date. `time` is the session time. */
  cacheWrites(persisted: Reader, time: number): Write[] {
    const writer = new ByteWriter(64);
    const records = Array.from(this.records(), (record) => ({
      key: ledgerKey(record.id),
      version: record,
      encode() {
        writeRecord(writer.reset(), record);
        return writer.take();
      },
    }));
    const prepared = records.filter(({ version }) => isPrepared(version));
    invariant(prepared.length === this.#locks.size, 'a lock has no prepared record');
    const writes = this.#cached.writes(persisted, time, records);
    writer.reset();
    for (const floor of this.floors(0)) writeFloor(writer, floor);
    const isSame = equalBytes(persisted.get(FLOORS_KEY) ?? new Uint8Array(0), writer.view());
    if (!isSame) writes.push({ key: FLOORS_KEY, value: writer.take() });
    return writes;
  }

  #of(router: number): OfRouter {
    return this.#routers.getOrInsertComputed(router, () => ({
      floor: 0,
      keptUntil: 0,
      attempts: new Map(),
    }));
  }

  #release(record: ItemRecord | undefined): void {
    if (record) this.#bytes -= recordBytes(record);
    invariant(this.#bytes >= 0, 'the ledger has released more than it held');
    if (record?.lock) {
      invariant(
        this.#locks.get(record.lock.name) === record,
        'a record releases the lock of another one',
      );
      this.#locks.delete(record.lock.name);
    }
    this.onChange();
  }

  #forget(records: ReadonlyMap<number, ItemRecord> | undefined): void {
    for (const { id, attempt } of records?.values() ?? []) if (!attempt) this.remove(id);
  }

  /** Drops the floors of routers that are long gone. Called when a router is new, which is rare. */
  #dropRouters(time: number): void {
    for (const [router, { keptUntil, attempts }] of this.#routers) {
      if (keptUntil < time && attempts.size === 0) this.#routers.delete(router);
    }
  }
}

export function writeFloor(writer: ByteWriter, { router, sequence, lifeMs }: KeptFloor): void {
  writer.u64(router).varint(sequence).varint(lifeMs);
}

export function readFloor(reader: ByteReader): KeptFloor {
  return { router: reader.u64(), sequence: reader.varint(), lifeMs: reader.varint() };
}
