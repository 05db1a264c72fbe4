import { ByteReader } from '../../base/bytes/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import { storagePlace } from '../item/index.ts';
import { FIRST_LEVEL, hasRule } from '../rules/index.ts';
import { LayoutDictionary } from './compact/layout-dictionary.ts';
import { ExpiryIndex } from './expiry/expiry-index.ts';
import { IndexOutbox } from './indexes/index-outbox.ts';
import { IndexTombstones } from './indexes/index-tombstones.ts';
import { Journal } from './journal/journal.ts';
import { LEVEL_KEY } from './keys.ts';
import { DeletionWatermarks } from './ledger/deletions.ts';
import { Ledger } from './ledger/ledger.ts';
import { REQUEST_TOKENS } from './ledger/request-token.ts';
import { IdempotencyStore } from './retries/idempotency-store.ts';
import { RetriedCalls } from './retries/retried-calls.ts';
import { Sessions } from './retries/sessions.ts';
import { ChangeLog, type ChangeLogLimits } from './shards/change-log.ts';
import { DroppedTables } from './shards/dropped-tables.ts';
import { Shards } from './shards/shards.ts';
import { GroupCodes, type VectorCache } from './vectors/cache.ts';

/** Limits that must be the same on every replica, except for the first. */
export interface MachineLimits {
  /** The number of items that one slice of a query reads at most. */
  readonly sliceItems?: number | undefined;
  /** The size of all remembered responses in memory, in bytes. */
  readonly answerBytesMax?: number | undefined;
  /** The size of one block of the responses that are remembered for clients, in bytes. */
  readonly retryBlockBytes?: number | undefined;
  /** The size of one block of the journal, in bytes. */
  readonly journalBlockBytes?: number | undefined;
  readonly changes?: ChangeLogLimits | undefined;
  /** For how long a group remembers which entries were removed from global indexes, in milliseconds. */
  readonly entryLifeMs?: number | undefined;
}

/**
 * The state of a data group that is kept in memory between entries. Commands read it and change it; everything else, the items first of
 * all, is in the engine and is changed by the writes that a command returns.
 */
export class GroupState {
  readonly sliceItems: number | undefined;
  readonly shards = new Shards((id) => this.codes.forget(id));
  readonly dropped = new DroppedTables();
  /** A cache, which differs between replicas. */
  readonly codes: GroupCodes;
  readonly sessions: Sessions;
  readonly retries: IdempotencyStore;
  readonly retried: RetriedCalls;
  readonly changes: ChangeLog;
  readonly outbox = new IndexOutbox((item) => {
    const shard = this.shards.at(storagePlace(item));
    if (!shard) return 0;
    return shard.settings.globalIndexes.length * Math.ceil(shard.bytes / Math.max(1, shard.items));
  });
  readonly removed: IndexTombstones;
  readonly layouts: LayoutDictionary = new LayoutDictionary(this);
  readonly expiry = new ExpiryIndex(this.layouts);
  readonly journal: Journal;
  readonly ledger = new Ledger();
  readonly tokens: IdempotencyStore;
  readonly deletions = new DeletionWatermarks();
  /** The index of the entry that is being applied, or of the last one with a command. */
  index = 0;
  /** The rules by which the next entry is applied (V3). */
  level: FeatureLevel = FIRST_LEVEL;
  /** Whether the entry that is being applied also writes the entries of global indexes that this group has (I13). */
  indexesAtOnce = false;
  /** Writes of the current entry to the idempotency stores, and to the dictionary. They follow the writes that the command returns. */
  extra: Write[] = [];
  /** Called when a feed gets a record after the other region had confirmed all earlier ones. */
  onFed: () => void = () => {};
  /** See `StateMachine.apply`. */
  onTable: ((table: number) => void) | undefined;

  constructor(
    {
      answerBytesMax,
      retryBlockBytes,
      journalBlockBytes,
      changes,
      entryLifeMs,
      sliceItems,
    }: MachineLimits,
    vectors?: VectorCache,
  ) {
    this.codes = new GroupCodes(vectors);
    this.sliceItems = sliceItems;
    this.sessions = new Sessions(answerBytesMax);
    this.retries = new IdempotencyStore(retryBlockBytes);
    this.retried = new RetriedCalls(retryBlockBytes);
    this.tokens = new IdempotencyStore(retryBlockBytes, REQUEST_TOKENS);
    this.changes = new ChangeLog(changes);
    this.journal = new Journal((rule) => hasRule(this.level, rule), journalBlockBytes);
    this.removed = new IndexTombstones(entryLifeMs);
  }

  restore(state: Reader, index: number): void {
    this.index = index;
    const level = state.get(LEVEL_KEY);
    this.level = level ? new ByteReader(level).u8() : FIRST_LEVEL;
    this.sessions.restore(state);
    this.retries.restore(state);
    this.retried.restore(state);
    this.shards.restore(state);
    this.dropped.restore(state);
    this.layouts.restore(state);
    this.codes.clear();
    this.outbox.restore(state, this.sessions.time);
    this.removed.restore(state);
    this.expiry.restore(state, this.shards.all());
    this.journal.restore(state);
    this.ledger.restore(state);
    this.tokens.restore(state);
    this.deletions.noteAnywhere(index);
  }

  /** Returns the writes that bring the engine's copy up to date; `persisted` is what it has. */
  cacheWrites(persisted: Reader): readonly Write[] {
    return [
      ...this.shards.cacheWrites(persisted),
      ...this.sessions.cacheWrites(persisted),
      ...this.retries.cacheWrites(persisted),
      ...this.retried.cacheWrites(persisted),
      ...this.journal.cacheWrites(persisted),
      ...this.ledger.cacheWrites(persisted, this.sessions.time),
      ...this.tokens.cacheWrites(persisted),
      ...(hasRule(this.level, 'level-records')
        ? [{ key: LEVEL_KEY, value: Uint8Array.of(this.level) }]
        : []),
    ];
  }
}
