import { ByteWriter, hexU32, mix128, state128 } from '../../base/bytes/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import {
  type Reader,
  SLICE_DELETED_MAX,
  type WantedRange,
  type Write,
} from '../../storage/engine/index.ts';
import type { StoragePlace } from '../item/index.ts';
import { hasRule, ruleLevel } from '../rules/index.ts';
import type { Applied } from './commands/command-kind.ts';
import { decodeCommand, readsRanges } from './commands/envelope.ts';
import type { DataCommand } from './commands/kinds.ts';
import { keysOfCommand, keysOfEntry, rangesOfEntry } from './commands/wanted.ts';
import type { ExpiryView } from './expiry/expiry-index.ts';
import { GroupState, type MachineLimits } from './group-state.ts';
import type { OutboxView } from './indexes/index-outbox.ts';
import type { JournalView } from './journal/journal.ts';
import type { LedgerView } from './ledger/ledger.ts';
import type { ItemRecord, PreparedRecord } from './ledger/record.ts';
import type { Query } from './queries/query.ts';
import { ReadAhead } from './read-ahead.ts';
import type { Shard, Shards } from './shards/shards.ts';
import { StoredResponses } from './stored-responses.ts';
import { locksOn, type WantedItems } from './transactions/reads.ts';
import type { VectorCache } from './vectors/cache.ts';
import { type WrittenItem, writtenItems } from './write-cost.ts';

/** The state as of the entry `appliedIndex`. */
export type AppliedState = Reader & { readonly appliedIndex: number };

/** A hash of a group's whole state as of an entry. It is equal on all replicas (S3). */
export interface StateDigest {
  readonly index: number;
  /** A version, a colon, 32 hex digits. */
  readonly digest: string;
}

/** A digest is kept once in this much session time, in milliseconds. */
const DIGEST_INTERVAL_MS = 1_000;
const DIGESTS_KEPT = 32;
/** Identifies the inputs of a digest. Replicas compare digests of one version only. */
const DIGEST_VERSION = 4;

/**
 * The state machine of a data group: items in shards, and what makes each command take effect once.
 *
 * Each replica evaluates a command when it applies the entry, from the entry and the state alone. `commands/` has a file for each kind of
 * command, `queries/` one for each kind of read, and `sections/` one for each kind of state that moves with a shard.
 */
export class DataMachine {
  readonly responses: StoredResponses;
  readonly #group: GroupState;
  /** The data that was read ahead for the next entry. */
  #ahead: ReadAhead | undefined;
  #digests: StateDigest[] = [];

  constructor(limits: MachineLimits = {}, vectors?: VectorCache) {
    this.#group = new GroupState(limits, vectors);
    this.responses = new StoredResponses(this.#group);
  }

  /** Milliseconds; advances with the entries applied. */
  get sessionTime(): number {
    return this.#group.sessions.time;
  }

  /** The level by whose rules the next entry is applied (V3). */
  get level(): FeatureLevel {
    return this.#group.level;
  }

  /** The number of the newest map that the group has followed (C4). */
  get config(): number {
    return this.#group.shards.config;
  }

  get summed(): Shards['summed'] {
    return this.#group.shards.summed;
  }

  /** The ids of the tables that the group has dropped last (K7). */
  get dropped(): readonly number[] {
    return this.#group.dropped.ids;
  }

  /** The shards of one table, or of all tables. */
  shards(table?: number): IterableIterator<Readonly<Shard>> {
    return this.#group.shards.all(table);
  }

  shard(id: number): Readonly<Shard> | undefined {
    return this.#group.shards.get(id);
  }

  /** The shard to which items in this place belong, unless it is being deleted. */
  shardAt(place: StoragePlace): Readonly<Shard> | undefined {
    return this.#group.shards.at(place);
  }

  /** The number of changes that are listed for a moving shard before the oldest ones are dropped. */
  changeLogMax(shard: Readonly<Shard>): number {
    return this.#group.changes.lengthMax(shard);
  }

  /** The changes that global indexes have yet to apply. */
  get outbox(): OutboxView {
    return this.#group.outbox;
  }

  /** When items are due to expire. */
  get expiry(): ExpiryView {
    return this.#group.expiry;
  }

  /** The records of streams. */
  get journal(): JournalView {
    return this.#group.journal;
  }

  /** The items that a command of a client writes. */
  writtenItems(command: DataCommand): readonly WrittenItem[] {
    return writtenItems(command, this.#group.shards);
  }

  /** `listener` is called when a table has a change for an index or another region after it had none, and when a reader begins to wait for one. */
  onPendingChange(listener: () => void): void {
    this.#group.outbox.onDue = listener;
    this.#group.onFed = listener;
  }

  /** Runs one step of a query. */
  query<Result>(query: Query<Result>, state: Reader): Result {
    return query(this.#group, state);
  }

  restore(state: AppliedState): void {
    this.#ahead = undefined;
    this.#digests = [];
    this.#group.restore(state, state.appliedIndex);
  }

  cacheWrites(state: Reader): readonly Write[] {
    return this.#group.cacheWrites(state);
  }

  /**
   * The digests of the last half minute, oldest first. The session time in the entries alone decides of which entries a digest is kept,
   * about one a second, so that these are the same entries on every replica.
   */
  get digests(): readonly StateDigest[] {
    return this.#digests;
  }

  /** The index of the last entry with a command, which {@link digest} is of. 0: there was none. */
  get commandIndex(): number {
    return this.#group.index;
  }

  /**
   * Whether all counts are at least zero. At the first level, they may be lower for less than a second (rules.ts). There is no
   * digest until they are right again.
   */
  get isCounted(): boolean {
    return this.#group.shards.areCounted;
  }

  /** Makes the digest as of the last entry that was applied here. Throws unless {@link isCounted}. */
  digest(): StateDigest {
    const { sessions, retries, retried, shards, level, ledger, tokens, journal, layouts } =
      this.#group;
    const size = sessions.size;
    const writer = new ByteWriter(256)
      .u64(sessions.time)
      .varint(size.sessions)
      .varint(size.bytes)
      .varint(retries.count)
      .varint(retries.bytes)
      .varint(shards.config);
    for (const word of shards.digest()) writer.u32(word);
    writer.varint(level).varint(ledger.bytes).varint(ledger.lockCount).varint(tokens.count);
    if (!journal.isEmpty || journal.stamp > 0) for (const sum of journal.sums) writer.varint(sum);
    if (layouts.bytes > 0) writer.varint(layouts.bytes);
    if (!retried.isEmpty) writer.varint(retried.count);
    for (const table of this.dropped.slice(-1)) writer.varint(table);
    const hash = state128();
    mix128(hash, writer.view());
    const text = Array.from(hash, hexU32).join('');
    return { index: this.#group.index, digest: `${DIGEST_VERSION}:${text}` };
  }

  keysOf(data: Uint8Array): readonly Uint8Array[] {
    return keysOfEntry(data, this.#group);
  }

  keysOfCommand(command: DataCommand): readonly Uint8Array[] {
    return keysOfCommand(command, this.#group);
  }

  rangesOf(data: Uint8Array): readonly WantedRange[] {
    return rangesOfEntry(data, this.#group);
  }

  /** See `StateMachine.prepare`. */
  prepare(data: Uint8Array, state: Reader & { readonly deletedKeys: number }): boolean {
    if (!this.#ahead && state.deletedKeys > SLICE_DELETED_MAX && readsRanges(data)) {
      const { kind, command } = decodeCommand(data);
      const reads = kind.reads?.(command, this.#group);
      this.#ahead = reads && new ReadAhead(reads, state);
    }
    return this.#ahead?.step() ?? false;
  }

  apply(data: Uint8Array, state: AppliedState, onTable?: GroupState['onTable']): Applied {
    const group = this.#group;
    const { sessionTime, wallTime, isTimeUncertain, indexesAtOnce, kind, command } =
      decodeCommand(data);
    group.indexesAtOnce = indexesAtOnce && hasRule(group.level, 'indexes-at-once');
    if (wallTime !== undefined) group.journal.clock.set(wallTime, !isTimeUncertain);
    const before = Math.floor(group.sessions.time / DIGEST_INTERVAL_MS);
    group.sessions.advanceTime(sessionTime);
    group.retries.advance(group.sessions.time, group.level, group.extra);
    group.tokens.advance(group.sessions.time, ruleLevel('first-attempts'), group.extra);
    group.retried.advance(group.sessions.time, ruleLevel('scoped-retry-tokens'), group.extra);
    group.index = state.appliedIndex + 1;
    // This looks for records in the state, which does not have those of this command yet.
    group.removed.advance(group.sessions.time, state, group.extra);
    group.onTable = onTable;
    const shard = onTable && 'shard' in command && group.shards.get(command.shard);
    if (shard) onTable(shard.table);
    const applied = kind.apply(command, group, this.#ahead ?? state);
    this.#ahead = undefined;
    if ('shard' in command) group.shards.touch(command.shard);
    if (Math.floor(group.sessions.time / DIGEST_INTERVAL_MS) > before) {
      this.#digests.push(this.digest());
      if (this.#digests.length > DIGESTS_KEPT) this.#digests.shift();
    }
    const { extra } = group;
    if (extra.length === 0) return applied;
    group.extra = [];
    return { writes: [...applied.writes, ...extra], result: applied.result };
  }

  get ledger(): LedgerView {
    return this.#group.ledger;
  }

  /** Whether this group is responsible for transactions on a place. */
  answersFor(place: StoragePlace): boolean {
    return this.#group.shards.voting(place) !== undefined;
  }

  /** The records of transactions for which the group is responsible. Records of shards that are moving in or out are omitted. */
  transactions(): ItemRecord[] {
    return this.#group.ledger.recordsIn((place) => this.answersFor(place));
  }

  /** The locks for which a consistent read has to wait (T4). Undefined: the group does not serve the items now. */
  locksOn(wanted: WantedItems): readonly PreparedRecord[] | undefined {
    return locksOn(wanted, this.#group);
  }
}
