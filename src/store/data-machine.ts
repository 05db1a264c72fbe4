import { ByteWriter, mix128, state128 } from '../bytes/index.ts';
import { type Reader, SLICE_DELETED_MAX, type Write } from '../engine/index.ts';
import {
  type PageOutcome,
  type SecondaryIndex,
  type StoragePlace,
  type StoredItem,
  storagePlace,
} from '../item/index.ts';
import { type Level, levelFor, supports } from '../levels/index.ts';
import type { Applied } from './commands/command-kind.ts';
import { decodeCommand, readsRanges } from './commands/envelope.ts';
import type { DataCommand } from './commands/kinds.ts';
import { type Contents, countIn, isCounted, itemHashIn, noContents } from './contents.ts';
import {
  ChangeReader,
  entriesIn,
  type FilledPart,
  type FillLimits,
  type GlobalEntry,
} from './global-indexes.ts';
import { GroupState, type StateLimits } from './group-state.ts';
import type { OutboxView } from './index-outbox.ts';
import { itemKey, storageKeyOf } from './keys.ts';
import { indexFaults } from './local-indexes.ts';
import { MiddleFinder } from './middle-finder.ts';
import { PageReader } from './page-reader.ts';
import { type StoredChange, storedChanges } from './pending-changes.ts';
import type { PageQuery } from './protocol.ts';
import { ReadAhead } from './read-ahead.ts';
import type { RetryEntry } from './retry-generation.ts';
import { takeItems } from './sections/items.ts';
import { type MadePart, makePart } from './sections/part-maker.ts';
import type { MoveCursor } from './sections/sections.ts';
import type { ShardPart } from './sections/shard-part.ts';
import { encodeShard, type Shard, type ShardRange, type Shards } from './shards.ts';
import { StoredResponses } from './stored-responses.ts';
import { decodeStoredValue } from './stored-value.ts';
import type { LedgerView } from './transactions/ledger.ts';
import {
  type ItemVersions,
  locksOn,
  readVersions,
  type WantedItems,
} from './transactions/reads.ts';
import type { ItemRecord, PreparedRecord } from './transactions/record.ts';
import { type WrittenItem, writtenItems } from './write-cost.ts';

/** The state as of the entry `appliedIndex`. */
export type AppliedState = Reader & { readonly appliedIndex: number };

/** A change that global indexes have yet to take in, and what they have to take in because of it. */
export interface PendingEntries {
  /** The id of the change. */
  readonly change: Uint8Array;
  readonly isLastOfItem: boolean;
  /** Undefined: the shard is on its way to another group, which takes the change over. */
  readonly entries: readonly GlobalEntry[] | undefined;
  /** The size of everything that was read and made for this change and those before it, in bytes. */
  readonly bytes: number;
}

/** A hash of a group's whole state as of an entry. It is equal on all replicas (S3). */
export interface StateDigest {
  readonly index: number;
  /** A version, a colon, 32 hex digits. */
  readonly digest: string;
}

export interface MachineLimits extends StateLimits {
  /** The number of items that one slice reads at most. This alone may differ between replicas. */
  readonly sliceItems?: number | undefined;
}

/** A digest is kept once in this much session time, in milliseconds. */
const DIGEST_INTERVAL_MS = 1_000;
const DIGESTS_KEPT = 32;
/**
 * Names what goes into a digest. Replicas compare digests of one version only, so that a group of the first level keeps the version of the
 * released build (V3).
 */
const DIGEST_VERSION = 4;
const FIRST_DIGEST_VERSION = 3;

/**
 * The state machine of a data group: items in shards, and what makes each command take effect once.
 *
 * Each replica evaluates a command when it applies the entry, from the entry and the state alone. `commands/` has a file for each kind of
 * command, and `sections/` one for each kind of state that moves with a shard.
 */
export class DataMachine {
  readonly responses: StoredResponses;
  readonly #group: GroupState;
  readonly #sliceItems: number | undefined;
  /** For the next entry. */
  #ahead: ReadAhead | undefined;
  #digests: StateDigest[] = [];

  constructor(limits: MachineLimits = {}) {
    this.#sliceItems = limits.sliceItems;
    this.#group = new GroupState(limits);
    this.responses = new StoredResponses(this.#group);
  }

  /** Milliseconds; advances with the entries applied. */
  get sessionTime(): number {
    return this.#group.sessions.time;
  }

  /** The level by whose rules the next entry is applied (V3). */
  get level(): Level {
    return this.#group.level;
  }

  /** The number of the newest map that the group has followed (C4). */
  get config(): number {
    return this.#group.shards.config;
  }

  get summed(): Shards['summed'] {
    return this.#group.shards.summed;
  }

  /** Those of one table, or of all. */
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

  /** Counts the items of a shard. The result differs from what the shard's record says only if the record is wrong. */
  recount(id: number, state: Reader): Contents {
    const { shards } = this.#group;
    const contents = noContents();
    const shard = shards.get(id);
    if (!shard) return contents;
    const cursor = state.range(shards.range(shard));
    for (let pair = cursor.next(); pair; pair = cursor.next()) {
      countIn(contents, itemHashIn(storageKeyOf(pair.key)), pair.value);
    }
    cursor.close();
    return contents;
  }

  /** The items of a shard, by their storage keys. The bytes are views. */
  *items(id: number, state: Reader): Generator<{ readonly key: Uint8Array } & StoredItem> {
    const { shards } = this.#group;
    const shard = shards.get(id);
    if (!shard) return;
    const cursor = state.range(shards.range(shard));
    try {
      for (let pair = cursor.next(); pair; pair = cursor.next()) {
        yield { key: storageKeyOf(pair.key), ...decodeStoredValue(pair.value) };
      }
    } finally {
      cursor.close();
    }
  }

  /** Compares the local indexes of a shard with its items, and returns what is wrong, in words (I7). */
  indexFaults(id: number, state: Reader): readonly string[] {
    const { shards } = this.#group;
    const shard = shards.get(id);
    return shard ? indexFaults(shard, (table) => shards.range(shard, undefined, table), state) : [];
  }

  /** The changes that global indexes have yet to apply. */
  get outbox(): OutboxView {
    return this.#group.outbox;
  }

  /** The items that a command of a client writes. */
  writtenItems(command: DataCommand): readonly WrittenItem[] {
    return writtenItems(command, this.#group.shards);
  }

  /** The name of an index that has yet to apply the table's oldest change; undefined if there is none. */
  indexBehind(table: number, state: Reader): string | undefined {
    const { outbox, shards } = this.#group;
    for (const { item, indexes } of outbox.changesOf(table, 0, state)) {
      const shard = shards.at(storagePlace(item)) ?? shards.all(table).next().value;
      const known: readonly SecondaryIndex[] = shard?.settings.globalIndexes ?? [];
      return (known.find(({ id }) => indexes.some((one) => one.index === id)) ?? known[0])?.name;
    }
    return undefined;
  }

  /** `listener` is called when a table has such a change after it had none. */
  onPendingChange(listener: () => void): void {
    this.#group.outbox.onFirst = listener;
  }

  /** A table's changes as `IndexOutbox.changesOf` gives them, each with what the indexes have to apply now. */
  *pendingEntries(table: number, skippedItems: number, state: Reader): Generator<PendingEntries> {
    const { outbox, shards } = this.#group;
    const reader = new ChangeReader(state);
    for (const change of outbox.changesOf(table, skippedItems, state)) {
      const shard = shards.at(storagePlace(change.item));
      // Without a shard, the table was deleted, or another group has taken the change over.
      const indexes = shard?.settings.globalIndexes ?? [];
      const isHere = !shard || shard.state === 'serving';
      const entries = isHere ? reader.entriesAfter(change, indexes) : undefined;
      yield { change: change.id, isLastOfItem: change.isLastOfItem, entries, bytes: reader.bytes };
    }
  }

  /**
   * Some of the changes that global indexes have yet to take in of a shard that another group fetches, after the one with this id. Undefined:
   * the shard is not fenced under this epoch. Call `step` until it returns something else than `more`.
   */
  changesOf(
    id: number,
    epoch: number,
    after: Uint8Array,
    bytesMax: number,
  ): { step(state: Reader): readonly StoredChange[] | undefined | 'more' } {
    const { shards } = this.#group;
    let last = after;
    return {
      step: (state) => {
        const shard = shards.get(id);
        if (shard?.epoch !== epoch || shard.state !== 'fenced') return undefined;
        const { changes, pausedAt } = storedChanges(shards.range(shard), last, bytesMax, state);
        if (changes.length > 0 || !pausedAt) return changes;
        last = pausedAt;
        return 'more';
      },
    };
  }

  /** The entries that a new global index needs for the items of a shard, from a storage key on. Undefined: it does not know the index. */
  entriesFrom(
    id: number,
    index: number,
    first: Uint8Array,
    limits: FillLimits,
    state: Reader,
  ): FilledPart | undefined {
    const { shards } = this.#group;
    const shard = shards.get(id);
    const found = shard?.settings.globalIndexes.find((one) => one.id === index);
    if (!found || shard?.state !== 'serving') return undefined;
    return entriesIn(shards.range(shard, first), found, limits, state);
  }

  /** Yields the answers that are remembered for clients, oldest first. The bytes are views. */
  *retries(state: Reader): Generator<RetryEntry> {
    for (const { entry } of this.#group.retries.entries(state)) if (entry) yield entry;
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
   * Whether all counts are at least zero. At the first level, they may be lower for less than a second (commands/rules.ts). There is no
   * digest until they are right again.
   */
  get isCounted(): boolean {
    return this.#group.shards.areCounted;
  }

  /** Makes the digest as of the last entry that was applied here. Throws unless {@link isCounted}. */
  digest(): StateDigest {
    const { sessions, retries, shards, level, ledger, tokens } = this.#group;
    const size = sessions.size;
    const writer = new ByteWriter(256)
      .u64(sessions.time)
      .varint(size.sessions)
      .varint(size.bytes)
      .varint(retries.count)
      .varint(retries.bytes)
      .varint(shards.config);
    const version = supports(level, 'level-records') ? DIGEST_VERSION : FIRST_DIGEST_VERSION;
    if (supports(level, 'level-records')) {
      for (const word of shards.digest()) writer.u32(word);
      writer.varint(level).varint(ledger.bytes).varint(ledger.lockCount).varint(tokens.count);
    } else {
      const sorted = [...shards.all()].sort((a, b) => a.id - b.id);
      for (const shard of sorted) writer.bytes(encodeShard(shard));
    }
    const hash = state128();
    mix128(hash, writer.view());
    const text = Array.from(hash, (word) => word.toString(16).padStart(8, '0')).join('');
    return { index: this.#group.index, digest: `${version}:${text}` };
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

  apply(data: Uint8Array, state: AppliedState): Applied {
    const group = this.#group;
    const { sessionTime, kind, command } = decodeCommand(data);
    const before = Math.floor(group.sessions.time / DIGEST_INTERVAL_MS);
    group.sessions.advanceTime(sessionTime);
    group.retries.advance(group.sessions.time, group.level, group.extra);
    group.tokens.advance(group.sessions.time, levelFor('transactions'), group.extra);
    group.index = state.appliedIndex + 1;
    // This looks for records in the state, which does not have those of this command yet.
    group.removed.advance(group.sessions.time, state, group.extra);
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

  /**
   * Makes the part of a shard that begins at the cursor, for the group that fetches the shard (C3). It has about `bytesMax` bytes.
   * Undefined: the group does not log the shard's changes under this epoch. `begin-anew`: the log was cut, and has no longer all changes
   * that the other group needs to go on at the cursor.
   */
  part(
    id: number,
    epoch: number,
    cursor: MoveCursor,
    bytesMax: number,
    state: Reader,
  ): MadePart | 'begin-anew' | undefined {
    const group = this.#group;
    const { shards } = group;
    const shard = shards.get(id);
    const logged = shard?.readers.move;
    if (shard?.epoch !== epoch || logged === undefined) return undefined;
    if (shard.state !== 'serving' && shard.state !== 'fenced') return undefined;
    const { from, changes } = cursor.items;
    // An empty key is before all others: a new copy needs the changes from now on only. With the older ones, a full log would
    // be cut behind it by the next write (C12).
    const isNew = from?.length === 0;
    if (!isNew && changes < logged) return 'begin-anew';
    const source = {
      shard,
      group,
      state,
      range: (first: Uint8Array) => shards.range(shard, first),
      covers: (place: StoragePlace) => shards.covers(shard, place),
    };
    const start = isNew ? { ...cursor, items: { from, changes: shard.sequence } } : cursor;
    return makePart(shard, source, start, bytesMax);
  }

  /**
   * Whether no other shard of the group has hashes in common with this range, so that a shard may come there (K6). The leader looks before
   * it proposes, because a group looks by itself only from level 2 on.
   */
  hasRoomFor(range: ShardRange): boolean {
    return this.#group.shards.overlapping(range).length === 0;
  }

  /** The contents that a shard on its way here will hold after this part, which is the next one. Undefined: no such shard is on its way. */
  contentsWith(id: number, { pieces }: ShardPart, state: Reader): Contents | undefined {
    const shard = this.#group.shards.get(id);
    if (shard?.state !== 'receiving') return undefined;
    const { items, bytes, digestHigh, digestLow } = shard;
    const contents = { items, bytes, digestHigh, digestLow };
    takeItems(contents, pieces.items, state);
    return contents;
  }

  /** Finds where to split a shard: call `step` until it returns something else than `more` (middle-finder.ts). */
  middle(id: number): { step(state: Reader): string | undefined | 'more' } | undefined {
    const { shards } = this.#group;
    const shard = shards.get(id);
    if (!shard) return undefined;
    const range = (first: Uint8Array) => shards.range(shard, first);
    const finder = new MiddleFinder(range, shard.bytes, this.#sliceItems);
    // The shard may have gone between two steps.
    return {
      step: (state) => (shards.get(id) === shard ? finder.step(state) : undefined),
    };
  }

  /**
   * Reads one item. The read is linearizable if the group has confirmed its read index before (R6). Undefined: the group does not serve the
   * shard under this epoch (S2).
   */
  read(
    shard: number,
    epoch: number,
    key: Uint8Array,
    state: Reader,
  ): { readonly item: StoredItem | undefined } | undefined {
    if (!this.#group.shards.serving(shard, epoch, storagePlace(key))) return undefined;
    const value = state.get(itemKey(key));
    return { item: value && decodeStoredValue(value) };
  }

  /** Reads items together with their versions (T5). Undefined: the group does not serve all of them. */
  versions(
    keys: readonly Uint8Array[],
    withItems: boolean,
    state: Reader,
  ): ItemVersions | undefined {
    return readVersions(keys, withItems, this.#group, state);
  }

  get ledger(): LedgerView {
    return this.#group.ledger;
  }

  /** Whether this group is the one that answers for transactions on a place. */
  answersFor(place: StoragePlace): boolean {
    return this.#group.shards.voting(place) !== undefined;
  }

  /** The records of transactions for which the group answers. Those of shards that come or go are left out. */
  transactions(): ItemRecord[] {
    return this.#group.ledger.recordsIn((place) => this.answersFor(place));
  }

  /** The locks for which a consistent read has to wait (T4). Undefined: the group does not serve the items now. */
  locksOn(wanted: WantedItems): readonly PreparedRecord[] | undefined {
    return locksOn(wanted, this.#group);
  }

  /** Reads one page in slices (E7): call `step` until it returns something else than `more`. */
  page(query: PageQuery): { step(state: Reader): PageOutcome | 'more' | 'wrong-shard' } {
    const reader = new PageReader(query.operation, this.#sliceItems);
    return {
      step: (state) => {
        const shard = this.#group.shards.get(query.shard);
        const gone = shard?.epoch !== query.epoch || shard.state !== 'serving';
        return gone ? 'wrong-shard' : reader.step(state);
      },
    };
  }
}
