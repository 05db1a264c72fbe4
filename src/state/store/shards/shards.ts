import { ByteReader, ByteWriter, compareBytes, equalBytes } from '../../../base/bytes/index.ts';
import type { Range, Reader, Write } from '../../../storage/engine/index.ts';
import {
  type Bound,
  boundKey,
  isBelow,
  overlaps,
  parseBound,
  type StoragePlace,
  tableEnd,
} from '../../item/index.ts';
import { type Contents, noContents, readContents, writeContents } from '../contents.ts';
import { CONFIG_KEY, itemKey, SHARD_RANGE, shardKey } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import type { ChangeReaders } from './change-log.ts';
import { type Cut, NO_CUTS, readCuts, writeCuts } from './cut-list.ts';
import { allUnlisted } from './expiry-backfill.ts';
import { completeSizes, type IndexSizes, readIndexSizes, writeIndexSizes } from './index-sizes.ts';
import { type MoveCursor, readMoveCursor, START, writeMoveCursor } from './move-cursor.ts';
import { NO_SETTINGS, readSettings, type ShardSettings, writeSettings } from './settings.ts';
import { ShardDigests } from './shard-digests.ts';
import { ShardSums } from './shard-sums.ts';
import { tombstoneTables } from './tombstone-tables.ts';

/** A shard that a group holds, with its contents while it is served. */
export interface Shard extends Contents {
  readonly id: number;
  readonly table: number;
  readonly epoch: number;
  /** Bounds (item/bound.ts); `hashEnd` is exclusive and empty for the last shard. */
  readonly hashStart: string;
  readonly hashEnd: string;
  state: ShardState;
  /** Counts the effects on the shard (S5). Log indexes cannot serve for this, because they begin again after a move. */
  sequence: number;
  readonly readers: ChangeReaders;
  /** While `receiving`: the number of parts that were applied. */
  parts: number;
  /** While `receiving`: where the next part begins. While `purging`: how far the shard is empty. While `reclaiming`: how far it is counted. */
  cursor: MoveCursor;
  /** Set while a split is prepared. */
  lower: LowerPart | undefined;
  /** The count of this replica alone, if it has led the group during a split (queries/split-excess.ts). It is not stored. */
  tally?: LowerPart | undefined;
  settings: ShardSettings;
  /** Undefined if the shard has no local index, or has not begun to count their entries. */
  indexSizes: IndexSizes | undefined;
  /** The items from this storage key on may lack their entries in the expiry index. Undefined: none does. */
  unlisted: Uint8Array | undefined;
  /** The items from this storage key on may still be stored as JSON. Undefined: none is, or the group's level has no other form. */
  jsonFrom: Uint8Array | undefined;
  /** The cuts of the backups in progress, in the order of their spaces. */
  cuts: readonly Cut[];
}

/** The counts of a part of a shard. */
export interface Counts extends Contents {
  readonly indexSizes: IndexSizes | undefined;
}

/** The part of a shard below a bound. It is counted step by step while the shard is served, so that the split itself takes one entry. */
export interface LowerPart extends Contents {
  readonly at: string;
  /** A storage key. The items below it are counted, and so is every later change to them. */
  next: Uint8Array;
  /** Undefined if the shard did not know those of all its items when the split began. */
  indexSizes: IndexSizes | undefined;
}

/**
 * - `serving`
 * - `fenced`: the group has all of the shard and serves it no longer, while another group fetches the rest (C3).
 * - `receiving`: the shard is moving to this group.
 * - `closing`: the table is being deleted, and the group only resolves the transactions on the shard (T9).
 * - `purging`: the group deletes the items.
 * - `reclaiming`: a recovery has made the shard of items that the group has. They are counted before it is served (C10).
 */
export type ShardState = (typeof STATES)[number];

const STATES = ['serving', 'fenced', 'receiving', 'purging', 'closing', 'reclaiming'] as const;

/** Added to the number of the state in a shard's record if cuts follow. */
const WITH_CUTS = 0x80;
/** Likewise for `jsonFrom`. */
const WITH_JSON = 0x40;

/** A shard without its contents and state. */
export type ShardRange = Pick<Shard, 'id' | 'table' | 'epoch' | 'hashStart' | 'hashEnd'>;

/** Sorts before every storage key. */
const FIRST = new Uint8Array(0);

interface Bounds {
  readonly start: Bound;
  readonly end: Bound | undefined;
}

/** The shards of one group, with their counters. They are in memory, and are written to the engine with each flush. */
export class Shards {
  readonly #shards = new Map<number, Shard>();
  readonly #bounds = new Map<number, Bounds>();
  /** Keyed by the ids of the tables. A group may have shards of thousands of them. */
  readonly #ofTable = new Map<number, Set<Shard>>();
  /** The shards whose records in the engine may be older. */
  readonly #changed = new Set<number>();
  #digests = new ShardDigests(encodeShard);
  #sums = new ShardSums(this.#shards);
  #config = 0;
  readonly #onRemove: (id: number) => void;

  /** `onRemove` is called when a shard goes, or is replaced by another one with its id. */
  constructor(onRemove: (id: number) => void = () => {}) {
    this.#onRemove = onRemove;
  }

  get summed(): Omit<ShardSums, 'touch'> {
    return this.#sums;
  }

  /** The number of the newest map that a command came from. Commands of older maps are refused (C4). */
  get config(): number {
    return this.#config;
  }

  follow(config: number): void {
    this.#config = config;
  }

  restore(state: Reader): void {
    this.#shards.clear();
    this.#bounds.clear();
    this.#ofTable.clear();
    this.#changed.clear();
    this.#digests = new ShardDigests(encodeShard);
    this.#sums = new ShardSums(this.#shards);
    const config = state.get(CONFIG_KEY);
    this.#config = config ? new ByteReader(config).u64() : 0;
    for (const pair of pairsIn(state, SHARD_RANGE)) this.#hold(decodeShard(pair.value));
  }

  get(id: number): Shard | undefined {
    return this.#shards.get(id);
  }

  /** The shards of one table, or of all tables. */
  all(table?: number): IterableIterator<Shard> {
    return (table === undefined ? this.#shards : (this.#ofTable.get(table) ?? [])).values();
  }

  /** Adds a shard without items. */
  add(range: ShardRange, state: ShardState): void {
    this.#add(newShard(range, state, noContents(), 0));
  }

  /** Adds a shard that consists of items that the group has, and serves it. */
  serve(
    range: ShardRange,
    contents: Contents,
    {
      sequence,
      settings,
      unlisted,
      jsonFrom,
      cuts,
    }: Pick<Shard, 'sequence' | 'settings' | 'unlisted' | 'jsonFrom' | 'cuts'>,
    indexSizes?: IndexSizes,
  ): void {
    this.#add({
      ...newShard(range, 'serving', contents, sequence),
      settings,
      indexSizes,
      unlisted,
      jsonFrom,
      cuts,
    });
  }

  /** Adds a shard that consists of items that the group has, and that are not counted yet. */
  reclaim(
    range: ShardRange,
    { sequence, settings, jsonFrom }: Pick<Shard, 'sequence' | 'settings' | 'jsonFrom'>,
  ): void {
    const unlisted = allUnlisted(settings);
    this.#add({
      ...newShard(range, 'reclaiming', noContents(), sequence),
      settings,
      unlisted,
      jsonFrom,
    });
  }

  /** A command may have changed this shard. */
  touch(id: number): void {
    this.#changed.add(id);
    this.#sums.touch(id);
    this.#digests.touch(id);
  }

  /** Whether no shard has a count below zero. */
  get areCounted(): boolean {
    return this.#digests.isCounted(this.#shards);
  }

  /** A hash of the records of all shards, 128 bits. Throws unless {@link areCounted}. */
  digest(): Uint32Array {
    return this.#digests.sum(this.#shards);
  }

  remove(id: number): void {
    const shard = this.#shards.get(id);
    if (!shard) return;
    this.#onRemove(id);
    this.#digests.touch(id);
    this.#sums.touch(id);
    this.#shards.delete(id);
    this.#bounds.delete(id);
    const others = this.#ofTable.get(shard.table);
    others?.delete(shard);
    if (others?.size === 0) this.#ofTable.delete(shard.table);
  }

  /** The shard, if the group serves it under this epoch (S2) and the shard covers the place. For `key`, see {@link covers}. */
  serving(id: number, epoch: number, place: StoragePlace, key?: Uint8Array): Shard | undefined {
    const shard = this.#shards.get(id);
    if (!shard || shard.epoch !== epoch || shard.state !== 'serving') return undefined;
    return this.covers(shard, place, key) ? shard : undefined;
  }

  /** The shard, if the group serves it under this epoch and it does not move. */
  idle(id: number, epoch: number): Shard | undefined {
    const shard = this.#shards.get(id);
    const isIdle = shard?.state === 'serving' && shard.readers.move === undefined;
    return isIdle && shard.epoch === epoch ? shard : undefined;
  }

  /** The shard to which items in this place belong, unless it is being deleted. For `key`, see {@link covers}. */
  at(place: StoragePlace, key?: Uint8Array): Shard | undefined {
    for (const shard of this.#ofTable.get(place.table) ?? []) {
      if (shard.state !== 'purging' && this.covers(shard, place, key)) return shard;
    }
    return undefined;
  }

  /** The shard of this place, if this group is responsible for transactions on it (T2). */
  voting(place: StoragePlace): Shard | undefined {
    const shard = this.at(place);
    return shard?.state === 'serving' || shard?.state === 'closing' ? shard : undefined;
  }

  /** The entry of a global index needs its storage key, since a partition key may span shards there. */
  covers({ id, table }: Shard, place: StoragePlace, key?: Uint8Array): boolean {
    if (table !== place.table) return false;
    const { start, end } = this.#bounds.get(id) as Bounds;
    return !isBelow(start, place.hash, key) && (!end || isBelow(end, place.hash, key));
  }

  /** The other shards of the group that have hashes in common with this range. No shard is received or installed over them (K6). */
  overlapping(range: ShardRange): Shard[] {
    return [...(this.#ofTable.get(range.table) ?? [])].filter(
      (shard) => shard.id !== range.id && overlaps(shard, range),
    );
  }

  /**
   * The ranges that a purge may delete, from the storage key `first` on: the shard's items, index entries and tombstones, without
   * those of other shards that stay here (K6).
   */
  *ownRanges(shard: Shard, first: Uint8Array): Iterable<Range> {
    const others = this.overlapping(shard).filter(({ state }) => state !== 'purging');
    for (const table of [
      shard.table,
      ...shard.settings.localIndexes.map(({ id }) => id),
      ...tombstoneTables(shard),
    ]) {
      const own = this.range(shard, first, table);
      const kept = others
        .map((other) => this.range(other, FIRST, table))
        .sort((a, b) => compareBytes(a.from, b.from));
      yield* without(own, kept);
    }
  }

  /** The range of the engine's keys of the shard's items, from the storage key `first` on. `table` may be one of the indexes. */
  range({ id, ...shard }: Shard, first: Uint8Array = FIRST, table = shard.table): Range {
    const { start, end } = this.#bounds.get(id) as Bounds;
    const bound = boundKey(table, start);
    return {
      from: itemKey(compareBytes(first, bound) < 0 ? bound : first),
      to: itemKey(end ? boundKey(table, end) : tableEnd(table)),
    };
  }

  /** The range of the items that a job has yet to reach. After a split, its place may lie beyond the lower shard. */
  rest(shard: Shard, first: Uint8Array | undefined): Range {
    const { from, to } = this.range(shard, first);
    return { from: compareBytes(from, to) < 0 ? from : to, to };
  }

  /** A flush writes the records that have changed since the last one, however many shards there are. */
  cacheWrites(persisted: Reader): Write[] {
    const writes: Write[] = [];
    for (const id of this.#changed) {
      const shard = this.#shards.get(id);
      const key = shardKey(id);
      const value = shard && encodeShard(shard);
      const old = value && persisted.get(key);
      if (!value || (old && equalBytes(old, value))) this.#changed.delete(id);
      else writes.push({ key, value });
    }
    writes.push({ key: CONFIG_KEY, value: new ByteWriter(8).u64(this.#config).take() });
    return writes;
  }

  #add(shard: Shard): void {
    this.#hold(shard);
    this.#changed.add(shard.id);
  }

  #hold(shard: Shard): void {
    this.remove(shard.id);
    this.#digests.touch(shard.id);
    this.#sums.touch(shard.id);
    this.#shards.set(shard.id, shard);
    this.#ofTable.getOrInsert(shard.table, new Set()).add(shard);
    this.#bounds.set(shard.id, {
      start: parseBound(shard.hashStart),
      end: shard.hashEnd === '' ? undefined : parseBound(shard.hashEnd),
    });
  }
}

/** The parts of a range that are in none of the others, which are sorted. */
function* without({ from: start, to }: Range, others: readonly Range[]): Iterable<Range> {
  let from = start;
  for (const other of others) {
    if (compareBytes(from, other.from) < 0) yield { from, to: other.from };
    if (compareBytes(from, other.to) < 0) from = other.to;
  }
  if (compareBytes(from, to) < 0) yield { from, to };
}

function newShard(
  range: ShardRange,
  state: ShardState,
  { items, bytes, digestHigh, digestLow }: Contents,
  sequence: number,
): Shard {
  return {
    ...range,
    state,
    items,
    bytes,
    digestHigh,
    digestLow,
    sequence,
    readers: { move: undefined },
    parts: 0,
    cursor: START,
    lower: undefined,
    settings: NO_SETTINGS,
    indexSizes: undefined,
    unlisted: undefined,
    jsonFrom: undefined,
    cuts: NO_CUTS,
  };
}

/** The counters of an item with this storage key: the shard, and during a split the part of it that has the item. */
export function countersOf(shard: Shard, key: Uint8Array): readonly (Shard | LowerPart)[] {
  const { lower, tally } = shard;
  if (!lower) return [shard];
  const has = (part: LowerPart) => compareBytes(key, part.next) < 0;
  return [shard, ...(tally ? [lower, tally] : [lower]).filter(has)];
}

/** Whether the shard is served and has local indexes whose entries are not all counted. */
export function lacksIndexSizes({ state, settings, indexSizes }: Readonly<Shard>): boolean {
  return state === 'serving' && settings.localIndexes.length > 0 && !completeSizes(indexSizes);
}

/** Whether the shard is a copy that has not all items yet, or not any more. */
export function isIncomplete({ state }: Pick<Shard, 'state'>): boolean {
  return state === 'receiving' || state === 'purging';
}

/** From now on the shard's state is deleted. */
export function beginPurge(shard: Shard): void {
  shard.state = 'purging';
  shard.cursor = START;
  shard.parts = 0;
  shard.lower = undefined;
  shard.tally = undefined;
  shard.indexSizes = undefined;
}

/** Encodes the record of a shard: everything about it that replicas must agree on. */
export function encodeShard(shard: Shard): Uint8Array {
  const writer = new ByteWriter(64)
    .varint(shard.id)
    .varint(shard.table)
    .varint(shard.epoch)
    .text(shard.hashStart)
    .text(shard.hashEnd)
    .u8(
      STATES.indexOf(shard.state) +
        (shard.cuts.length > 0 ? WITH_CUTS : 0) +
        (shard.jsonFrom ? WITH_JSON : 0),
    );
  if (shard.cuts.length > 0) writeCuts(writer, shard.cuts);
  if (shard.jsonFrom) writer.bytes(shard.jsonFrom);
  writeContents(writer, shard);
  writer
    .varint(shard.sequence)
    .varint(shard.readers.move === undefined ? 0 : shard.readers.move + 1)
    .varint(shard.parts);
  writeMoveCursor(writer, shard.cursor);
  writer.boolean(shard.lower !== undefined);
  if (shard.lower) {
    writer.text(shard.lower.at).bytes(shard.lower.next);
    writeContents(writer, shard.lower);
  }
  // The level 1 build knows no indexes, and its replicas must have the same record.
  if (shard.settings.map > 0) writeSettings(writer, shard.settings);
  if (shard.settings.expiry) writer.boolean(shard.unlisted !== undefined);
  if (shard.unlisted) writer.bytes(shard.unlisted);
  if (shard.indexSizes) {
    writeIndexSizes(writer, shard.indexSizes);
    if (shard.lower) writeIndexSizes(writer, shard.lower.indexSizes);
  }
  return writer.take();
}

function decodeShard(bytes: Uint8Array): Shard {
  const reader = new ByteReader(bytes);
  const shard: Shard = {
    id: reader.varint(),
    table: reader.varint(),
    epoch: reader.varint(),
    hashStart: reader.text(),
    hashEnd: reader.text(),
    ...readFlagged(reader),
    ...readContents(reader),
    sequence: reader.varint(),
    readers: { move: decodeOptional(reader.varint()) },
    parts: reader.varint(),
    cursor: readMoveCursor(reader),
    lower: reader.boolean() ? readLowerPart(reader) : undefined,
    settings: reader.remaining > 0 ? readSettings(reader) : NO_SETTINGS,
    indexSizes: undefined,
    unlisted: undefined,
  };
  if (shard.settings.expiry && reader.boolean()) shard.unlisted = reader.bytes().slice();
  if (reader.remaining > 0) shard.indexSizes = readIndexSizes(reader);
  if (shard.indexSizes && shard.lower) shard.lower.indexSizes = readIndexSizes(reader);
  reader.end();
  return shard;
}

function readFlagged(reader: ByteReader): Pick<Shard, 'state' | 'cuts' | 'jsonFrom'> {
  const code = reader.u8();
  return {
    state: STATES[code % WITH_JSON] as ShardState,
    cuts: code < WITH_CUTS ? NO_CUTS : readCuts(reader),
    jsonFrom: code & WITH_JSON ? reader.bytes().slice() : undefined,
  };
}

function readLowerPart(reader: ByteReader): LowerPart {
  return {
    at: reader.text(),
    next: reader.bytes().slice(),
    ...readContents(reader),
    indexSizes: undefined,
  };
}

function decodeOptional(stored: number): number | undefined {
  return stored === 0 ? undefined : stored - 1;
}
