import { InvariantError } from '../../base/invariant/index.ts';
import { AT_ONCE, type Pace } from '../../base/ports/index.ts';
import { ChunkPool } from './arena.ts';
import { DiskReserve } from './disk-reserve.ts';
import type { Engine, EngineDamage, Range, Wanted, Write } from './engine.ts';
import { committedMarker, committedPieces } from './flush.ts';
import { MemtableBudget } from './memtable-budget.ts';
import { Prefetcher } from './prefetcher.ts';
import { DELETE_STEP } from './range-deleter.ts';
import { ReplicaState, type ReplicaStateOptions, type SharedStates } from './replica-state.ts';
import {
  DELETED_SPACE_RANGE,
  decodeSpace,
  decodeState,
  deletedSpaceKey,
  encodeSpace,
  idAtEndOfKey,
  inSpace,
  NEXT_SPACE_KEY,
  REPLICA_RANGE,
  recordWrite,
  replicaKey,
  SPACE_BYTES,
  type StateRecord,
  spacePrefix,
} from './space.ts';
import { WorkCounter } from './work.ts';

const ONE = Uint8Array.of(1);

export interface ReplicaStatesOptions extends ReplicaStateOptions {
  /** The maximum size of the memtables of all replicas together, in bytes. The default is 48 MiB. */
  readonly memtablesBytesMax?: number;
  /** How much more they may take while flushes fall behind on a slow disk, in bytes. The default is 0. */
  readonly memtablesExtraBytes?: number;
  /** How much more they may take while the disk is full (`MemtableBudget`), in bytes. The default is 128 MiB. */
  readonly memtablesReserveBytes?: number;
  /** See `DiskReserve`. The default is 64 MiB. */
  readonly diskReserveBytes?: number;
  /** The parts of a state that its state machine reads when the replica is opened. */
  readonly restoredRanges?: readonly Range[];
}

/**
 * After a crash, the entries in memtables are applied again, at about 15 µs each. Memtables are usually half full, which takes
 * about a second.
 */
const MEMTABLES_BYTES_MAX = 48 * 1024 * 1024;
/**
 * More than twice the limit above. A follower's memtables may be full when those of its leader are empty after a flush. The rest is
 * for entries in progress.
 */
const MEMTABLES_RESERVE_BYTES = 128 * 1024 * 1024;

/** The states of all replicas in one engine. It knows which space each replica uses, and which spaces must be deleted. */
export class ReplicaStates implements SharedStates {
  readonly engine: Engine;
  readonly chunks = new ChunkPool();
  readonly work = new WorkCounter();
  readonly budget: MemtableBudget;
  readonly reserve: DiskReserve;
  readonly prefetcher: Prefetcher;
  readonly #options: ReplicaStateOptions;
  readonly #records = new Map<number, StateRecord>();
  readonly #opened = new Map<number, ReplicaState | undefined>();
  /** The spaces that are listed for deletion. The spaces in `#filling` are kept, since an install is filling them. */
  readonly #deleted = new Set<number>();
  readonly #filling = new Set<number>();
  /** For each replica found at startup, a promise that resolves when the data needed to open it is in memory. */
  readonly #fetches = new Map<number, Promise<void>>();
  #nextSpace = 1;
  #deleting: Promise<void> | undefined;

  /** Reads the engine's records of its replicas. */
  constructor(engine: Engine, options: ReplicaStatesOptions = {}) {
    this.engine = engine;
    this.budget = new MemtableBudget(
      options.memtablesBytesMax ?? MEMTABLES_BYTES_MAX,
      options.memtablesReserveBytes ?? MEMTABLES_RESERVE_BYTES,
      options.memtablesExtraBytes,
    );
    this.reserve = new DiskReserve(engine, this.budget, options.diskReserveBytes);
    this.prefetcher = new Prefetcher(engine, options.hashSeed ?? 0);
    this.#options = options;
    engine.isGarbage = (key) => {
      const space = spaceOf(key);
      return space !== undefined && this.#deleted.has(space) && !this.#filling.has(space);
    };
    const snapshot = engine.snapshot();
    try {
      const replicas = snapshot.range(REPLICA_RANGE);
      for (let pair = replicas.next(); pair; pair = replicas.next()) {
        this.#records.set(idAtEndOfKey(pair.key), decodeState(pair.value));
      }
      const deleted = snapshot.range(DELETED_SPACE_RANGE);
      for (let pair = deleted.next(); pair; pair = deleted.next())
        this.#deleted.add(idAtEndOfKey(pair.key));
      const next = snapshot.get(NEXT_SPACE_KEY);
      if (next) this.#nextSpace = decodeSpace(next);
    } finally {
      snapshot.close();
    }
    this.#fetchForOpening(options.restoredRanges ?? []);
  }

  /** The node reads its log meanwhile. Opening a replica would otherwise wait for thousands of page faults, one after the other (E12). */
  #fetchForOpening(ranges: readonly Range[]): void {
    const whole = { keys: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY };
    for (const [replica, { space }] of this.#records) {
      const wanted: Wanted[] = committedPieces(this.engine, replica);
      const prefix = spacePrefix(space);
      for (const { from, to } of this.engine.isCold ? ranges : []) {
        wanted.push({ from: inSpace(prefix, from), to: inSpace(prefix, to), ...whole });
      }
      if (wanted.length > 0) this.#fetches.set(replica, this.prefetcher.fetched(wanted, 'log'));
    }
  }

  /** The ids of the replicas with a state in this engine, in ascending order. */
  replicas(): readonly number[] {
    return [...this.#records.keys()].sort((a, b) => a - b);
  }

  /** The index up to which the state of each replica is durable. */
  durableIndexes(): ReadonlyMap<number, number> {
    return new Map(this.replicas().map((replica) => [replica, this.durableIndex(replica)]));
  }

  /** The durable index of one replica, or 0 if it has no state. */
  durableIndex(replica: number): number {
    return (
      (committedMarker(this.engine, replica)?.record ?? this.#records.get(replica))?.index ?? 0
    );
  }

  /**
   * Opens the state of a replica. It is empty and at index 0 if the replica is new. Each replica may be open only once. If a crash
   * interrupted a flush, the state has its writes, and needs a flush that completes it.
   *
   * Rejects with DiskError if there is no space for the record of a new replica.
   */
  async open(replica: number): Promise<ReplicaState> {
    if (this.#opened.has(replica)) throw new InvariantError(`replica ${replica} is open already`);
    this.#opened.set(replica, undefined);
    try {
      const fetched = this.#fetches.get(replica);
      if (fetched) await fetched;
      const interrupted = committedMarker(this.engine, replica);
      if (interrupted) this.#records.set(replica, interrupted.record);
      const record = this.#records.get(replica) ?? (await this.#create(replica));
      const state = new ReplicaState(this, replica, record, this.#options);
      this.#opened.set(replica, state);
      return state;
    } catch (error) {
      this.#opened.delete(replica);
      throw error;
    }
  }

  /**
   * Sets the function that is called for all damage that is found in the engine. It gets the replica whose state is damaged. If that
   * is undefined, the engine's own records are damaged, or a part of the tree that belongs to no replica.
   */
  onDamage(listener: (replica: number | undefined, damage: EngineDamage) => void): void {
    this.engine.onDamage = (damage) => {
      const space = spaceOf(damage.key);
      let holder: number | undefined;
      for (const [replica, record] of this.#records) if (record.space === space) holder = replica;
      listener(holder, damage);
    };
  }

  /** Whether `deleteGarbage` can do anything now. */
  get hasGarbage(): boolean {
    return this.#nextDeletedSpace() !== undefined || this.#nextWithHidden() !== undefined;
  }

  /** Whether the data of a replaced or removed replica is still there. */
  get hasOldStates(): boolean {
    return this.#nextDeletedSpace() !== undefined;
  }

  /** An estimate of the records below the range tombstones of all replicas. It is 0 only if none is left. */
  get hiddenRecords(): number {
    return this.#opened.values().reduce((sum, state) => sum + (state?.hiddenRecords ?? 0), 0);
  }

  /** The records that are hidden now are deleted before all later ones, and count as {@link awaitedRecords}. */
  awaitHidden(): void {
    for (const state of this.#opened.values()) state?.awaitHidden();
  }

  get awaitedRecords(): number {
    return this.#opened.values().reduce((sum, state) => sum + (state?.awaitedRecords ?? 0), 0);
  }

  /**
   * Deletes the data of replaced and removed replicas, and the records below range tombstones, in small commits at this pace. Resolves when
   * {@link hasGarbage} is false. After a crash, the next call continues.
   * If a call is in flight, its promise is returned. Rejects with DiskError, and must then be called again later.
   */
  deleteGarbage(pace: Pace = AT_ONCE): Promise<void> {
    this.#deleting ??= this.#deleteGarbage(pace).finally(() => {
      this.#deleting = undefined;
    });
    return this.#deleting;
  }

  /** Whether only the reserve is left, or the last flush of some replica found the disk full (F7). */
  get isDiskFull(): boolean {
    return this.budget.isDiskFull || this.reserve.isReached;
  }

  isNext(state: ReplicaState): boolean {
    for (const other of this.#opened.values()) {
      if (!other) continue;
      if (other.flushableBytes > state.flushableBytes) return false;
      if (other.isFlushing && this.budget.pressure < 1) return false;
    }
    return true;
  }

  recordDurable(replica: number, record: StateRecord): void {
    const before = this.#records.get(replica)?.index ?? 0;
    if (record.index < before) {
      throw new InvariantError(`replica ${replica}: a flush up to ${record.index} after ${before}`);
    }
    this.#records.set(replica, record);
  }

  async allocate(): Promise<number> {
    const space = this.#nextSpace++;
    this.#filling.add(space);
    await this.engine.commit([
      { key: NEXT_SPACE_KEY, value: encodeSpace(this.#nextSpace) },
      { key: deletedSpaceKey(space), value: ONE },
    ]).durable;
    this.#deleted.add(space);
    return space;
  }

  async switchTo(
    replica: number,
    record: StateRecord,
    old: number,
    removal: readonly Write[],
  ): Promise<void> {
    const listed = [
      { space: record.space, value: undefined },
      { space: old, value: ONE },
    ].sort((a, b) => a.space - b.space);
    await this.engine.commit([
      recordWrite(replica, record),
      ...listed.map(({ space, value }) => ({ key: deletedSpaceKey(space), value })),
      ...removal,
    ]).durable;
    this.#records.set(replica, record);
    this.#deleted.delete(record.space);
    this.#filling.delete(record.space);
    this.#deleted.add(old);
  }

  abandon(space: number): void {
    this.#filling.delete(space);
  }

  async remove(replica: number, space: number, removal: readonly Write[]): Promise<void> {
    await this.engine.commit([
      { key: replicaKey(replica), value: undefined },
      { key: deletedSpaceKey(space), value: ONE },
      ...removal,
    ]).durable;
    this.#records.delete(replica);
    this.#opened.delete(replica);
    this.#deleted.add(space);
  }

  async #create(replica: number): Promise<StateRecord> {
    const record = { space: this.#nextSpace++, index: 0, term: 0 };
    await this.engine.commit([
      recordWrite(replica, record),
      { key: NEXT_SPACE_KEY, value: encodeSpace(this.#nextSpace) },
    ]).durable;
    this.#records.set(replica, record);
    return record;
  }

  async #deleteGarbage(pace: Pace): Promise<void> {
    for (;;) {
      const space = this.#nextDeletedSpace();
      const state = space === undefined ? this.#nextWithHidden() : undefined;
      if (space !== undefined) await this.#deleteSpace(space, pace);
      else if (state) await pace(await state.deleteHidden());
      else return;
    }
  }

  #nextDeletedSpace(): number | undefined {
    return this.#deleted.values().find((space) => !this.#filling.has(space));
  }

  #nextWithHidden(): ReplicaState | undefined {
    let first: ReplicaState | undefined;
    for (const state of this.#opened.values()) {
      if (!state?.canDeleteHidden) continue;
      if (state.awaitedRecords > 0) return state;
      first ??= state;
    }
    return first;
  }

  async #deleteSpace(space: number, pace: Pace): Promise<void> {
    const range = { from: spacePrefix(space), to: spacePrefix(space + 1), ...DELETE_STEP };
    for (;;) {
      await this.prefetcher.forJob({ ...range });
      const { last, bytes } = await this.engine.deleteFirst({ ...range });
      if (!last) break;
      range.from = last;
      await pace(bytes);
    }
    await this.engine.commit([{ key: deletedSpaceKey(space), value: undefined }]).durable;
    this.#deleted.delete(space);
  }
}

function spaceOf(key: Uint8Array): number | undefined {
  return key.length < SPACE_BYTES ? undefined : decodeSpace(key);
}
