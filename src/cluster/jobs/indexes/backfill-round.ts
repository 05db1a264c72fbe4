import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import { toLatin1 } from '../../../base/bytes/index.ts';
import { DiskError } from '../../../base/ports/index.ts';
import { Pipeline, type Session } from '../../../base/workers/index.ts';
import type { GroupId, ShardId, TableId } from '../../../state/controller/index.ts';
import { type HashRange, jsonLengthOf } from '../../../state/item/index.ts';
import {
  type ChangeWatch,
  currentEntries,
  ENTRIES_MAX,
  encodeRawItems,
  type GlobalEntry,
  itemsForIndex,
  KeyFilter,
  watchChanges,
} from '../../../state/store/index.ts';
import { decodeRecords, type KeyVersion } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { SLICES_IN_FLIGHT } from '../routine-kit.ts';
import { ScanVerifier } from '../scan-verifier.ts';
import { servedHere } from '../served-shard.ts';
import { entryIn, originOf } from './entry-record.ts';
import type { EntrySender, SendContext } from './entry-sender.ts';
import { retryDecision } from './retry-decision.ts';
import { type EntrySorter, type SliceResult, sortRoutine } from './sort-routine.ts';
import { SpillFile } from './spill-file.ts';

// A new global index needs the entries of all items that the table already has. Sent in the order of the table, nearly every entry
// would change another page of the index. A round therefore reads ranges of the table, sorts their entries, and sends them in the order
// of the index. Clients keep writing meanwhile, and their changes reach the index on the usual way, through the outbox.
//
// Sorting makes the entries old, and their versions do not make up for that. Suppose that the round reads an item, and a client then
// deletes it. The index remembers the removal for less than a minute (state/store/indexes/index-tombstones.ts). If the round sent its
// entry ten minutes later, the index would accept it, and would show the deleted item for ever. Reading every item again before its
// entry is sent would be right, but these reads would be scattered all over the table.
//
// So the round notes the keys of changed items in a Bloom filter, beginning before it reads. A sorted entry is sent as it is only if
// its item is known to be unchanged. Any other item is read again, so that a false positive costs only a read. The order of the steps
// matters. The round first begins a sending, which starts the time within which the index accepts its messages. It then confirms that
// the replica is current, since a deposed leader would miss changes. Only then does it ask the filter. Either way, the index gets what
// a read would give at that moment (I10).

const MIB = 1024 * 1024;
/** The items that one step reads. */
export const STEP = { items: ENTRIES_MAX, bytes: MIB / 4 };
/** The entries of one message to the index. */
const BATCH = { items: 2 * ENTRIES_MAX, bytes: STEP.bytes };
/** The items that one step reads by their keys. */
const REREAD_ITEMS = ENTRIES_MAX / 4;
/** The size of an entry beside its item, roughly. */
const ENTRY_OVERHEAD_BYTES = 150;
/**
 * The charges to the background budget. Reading costs this part of the size. An entry costs this much beside its size, since three
 * replicas log and store it, which takes about as long as backing up that much JSON.
 */
export const READ_COST = 1 / 8;
const ENTRY_COST_BYTES = 1536;
/** The share of a round's memory that notes which items change. By default, that is 8 million bits. */
const FILTER_SHARE = 1 / 32;
/** The pause before entries are sent again, in milliseconds. */
export const PAUSE_MS = 100;
/** In a simulation, a round may be so small that a table of a few items needs several runs and rounds, and its filter errs often. */
const TINY = {
  step: { items: 2, bytes: STEP.bytes },
  batch: { items: 3, bytes: STEP.bytes },
  memoryBytes: 512,
};

/** A range of hashes that a shard holds whole, and whose entries the index lacks from the storage key `first` on. */
export interface MissingRange extends HashRange {
  readonly shard: ShardId;
  readonly first: Uint8Array;
  /** The storage key at which the range ends. */
  readonly end: Uint8Array;
}

/** The index has the entries of a range's items below the storage key `next`. Undefined: it has all. */
export interface Progress {
  readonly range: MissingRange;
  readonly next: Uint8Array | undefined;
}

/** The progress of a round in one range. */
interface Part {
  readonly range: MissingRange;
  readonly group: GroupId;
  readonly watch: ChangeWatch;
  next: Uint8Array | undefined;
  /** Some of its entries will not be sent. */
  isLost: boolean;
}

export interface RoundOptions {
  readonly sender: EntrySender;
  readonly index: TableId;
  readonly memoryBytes: number;
  readonly maySpill: boolean;
  /** The cost of all items that are left to this node. */
  readonly cost: number;
  /** Whether the index is still to be filled. */
  readonly isWanted: () => boolean;
}

/**
 * Fills an index from some ranges of its table. The state of a round is not replicated, so a later one repeats unfinished work.
 */
export class BackfillRound extends JobBase {
  /** A run could not be read back from the disk. */
  hasBadRun = false;
  /** How many items are done. One that has an entry counts half when it is read, and half when the entry is sent. */
  items = 0;
  readonly #options: RoundOptions;
  readonly #limits: typeof TINY;
  readonly #file = new SpillFile(this.node.spillSpace);
  readonly #sorter: Session<EntrySorter>;
  readonly #added = new Pipeline<SliceResult>(SLICES_IN_FLIGHT);
  /** The last that was heard of the sorter. It takes the slices in flight even if it is full. */
  #sorted: Pick<SliceResult, 'isFull' | 'refusal'> = { isFull: false, refusal: undefined };
  readonly #filter: KeyFilter;
  readonly #parts: Part[] = [];
  /** The present sending, and the groups that were found current since it began. */
  #confirmed:
    | { readonly sending: SendContext; readonly groups: Map<GroupId, LedGroup> }
    | undefined;
  readonly #beganAt: number;

  constructor(node: LocalNode, context: JobContext, options: RoundOptions) {
    super(node, context);
    const { memoryBytes, maySpill, cost } = options;
    this.#options = options;
    this.#limits = context.buggify('jobs: a small step')
      ? TINY
      : { step: STEP, batch: BATCH, memoryBytes };
    const sorting = { memoryBytes: this.#limits.memoryBytes, maySpill };
    this.#sorter = context.runner.open(sortRoutine, sorting, this.#file, cost);
    this.#filter = new KeyFilter(FILTER_SHARE * this.#limits.memoryBytes);
    this.#beganAt = context.clock.monotonic();
  }

  /** Whether some of the work was in vain. */
  get hasLoss(): boolean {
    return this.#parts.some(({ isLost }) => isLost);
  }

  /** Reads the ranges in their order, until items of about `costMax` are read or the sorter is full. It takes at least one step. */
  async run(ranges: readonly MissingRange[], costMax: number): Promise<readonly Progress[]> {
    try {
      let left = costMax;
      for (const range of ranges) {
        left -= await this.#read(range, left);
        if (left <= 0 || this.#sorted.isFull) break;
      }
      for (const added of await this.#added.drain()) this.#count(added);
      if (this.#sorted.refusal) this.#noteTrouble(this.#sorted.refusal);
      if (!(await this.#sendAll())) for (const part of this.#parts) part.isLost = true;
      return this.#parts.filter(({ isLost, next, range }) => !isLost && next !== range.first);
    } finally {
      for (const { watch } of this.#parts) watch.close();
      await this.#sorter.close();
      await this.#file.close();
    }
  }

  /** A group with a full disk would refuse the entries (L4), and the space of the runs may be what it lacks. */
  get #mayGoOn(): boolean {
    return this.#options.isWanted() && !this.node.diskSpace.isAnyGroupFull;
  }

  /** Returns the cost of the items that it has read. */
  async #read(range: MissingRange, costMax: number): Promise<number> {
    const { node, context } = this;
    const { index } = this.#options;
    const { shard, end } = range;
    const served = servedHere(node, shard);
    const watch = served?.group.query(watchChanges(shard, this.#filter));
    if (!served || !watch) return 0;
    const part: Part = { range, group: served.group.id, watch, next: range.first, isLost: false };
    const number = this.#parts.push(part) - 1;
    const verifier = new ScanVerifier(context.runner);
    let cost = 0;
    while (part.next && (cost === 0 || cost < costMax) && !this.#sorted.isFull && this.#mayGoOn) {
      const first = part.next;
      const group = this.led(part.group);
      const limits = node.background.sliceOf(this.#limits.step);
      const read = await group?.inSlices(itemsForIndex(shard, index, first, limits, end));
      if (!group || !read) break;
      if (!(await verifier.verify(group, shard, first, read.next ?? end))) break;
      const { items } = read;
      this.#count(
        await this.#added.push(this.#sorter.call('add', read.index, number, encodeRawItems(items))),
      );
      part.next = read.next;
      const readCost = items.reduce((sum, { item }) => sum + ITEM_COST_BYTES + item.size, 0);
      cost += readCost;
      this.#sorter.progressed(readCost);
      // The last step of a shard costs only what it has read, or a table of many small shards would wait for nothing.
      const readBytes = read.next ? limits.bytes : Math.min(limits.bytes, readCost);
      await context.runner.spend('bulk', READ_COST * readBytes);
    }
    return cost;
  }

  #count(added: SliceResult | undefined): void {
    if (!added) return;
    this.#sorted = added;
    this.items += added.items - added.entries / 2;
  }

  /** Resolves with false if the round is given up. */
  async #sendAll(): Promise<boolean> {
    const { background } = this.node;
    const batches = new Pipeline<Uint8Array>(SLICES_IN_FLIGHT);
    const next = () => this.#sorter.call('next', background.sliceOf(this.#limits.batch));
    for (;;) {
      const encoded = await batches.pull(next).catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error;
        this.hasBadRun = true;
        this.#noteTrouble(error.message);
      });
      if (!encoded) return false;
      if (encoded.length === 0) return true;
      const batch = [...decodeRecords(encoded)].flat();
      this.#sorter.progressed(encoded.length + ENTRY_COST_BYTES * batch.length);
      if (!(await this.#sendBatch(batch))) return false;
      this.items += batch.length / 2;
      if (this.#parts.every(({ isLost }) => isLost)) return false;
    }
  }

  async #sendBatch(batch: readonly KeyVersion[]): Promise<boolean> {
    const { clock, client, runner } = this.context;
    let progressAt = clock.monotonic();
    for (let records = batch, failures = 0; this.#mayGoOn; ) {
      const { rest, isRefused, isExpired } = await this.#attempt(records);
      if (rest.length === 0) return true;
      if (rest.length < records.length) [progressAt, failures] = [clock.monotonic(), 0];
      records = rest;
      if (!isRefused) continue;
      this.#confirmed = undefined;
      const unled = this.#parts.filter(({ isLost, group }) => !isLost && !this.led(group));
      const decision = retryDecision({
        failures: ++failures,
        isExpired,
        waitedMs: clock.monotonic() - progressAt,
        workMs: progressAt - this.#beganAt,
        hasUnledParts: unled.length > 0,
      });
      if (decision === 'give-up') return false;
      if (decision === 'drop-unled-parts') for (const part of unled) part.isLost = true;
      if (decision !== 'pause') continue;
      runner.begin('map', () => client.refreshMap());
      await runner.pause(PAUSE_MS);
    }
    return false;
  }

  /** Sends the entries that the items of these records have now. `rest` has the records that need another attempt. */
  async #attempt(records: readonly KeyVersion[]) {
    const { context } = this;
    const { index } = this.#options;
    const { sending, groups } = await this.#confirm();
    const shards = this.#parts.map(({ group, range }) => groups.get(group)?.shard(range.shard));
    const message: Message = { records: [], entries: [], rest: [], readBytes: 0 };
    const doubtful = new Map<Part, KeyVersion[]>();
    let isRefused = false;
    for (const record of records) {
      const { part: number, itemKey } = originOf(record);
      const part = this.#parts[number] as Part;
      if (!groups.has(part.group)) {
        if (!part.isLost) message.rest.push(record);
        isRefused ||= !part.isLost;
      } else if (part.isLost) continue;
      else if (part.watch.isUnchanged(shards[number], itemKey)) {
        message.records.push(record);
        message.entries.push(entryIn(record, index));
      } else if (!doubtful.get(part)?.push(record)) doubtful.set(part, [record]);
    }
    for (const [part, some] of doubtful)
      await this.#reread(groups.get(part.group) as LedGroup, part, some, message);
    const { entries, rest } = message;
    const map = Math.max(0, ...Array.from(groups.values(), (group) => group.newestSettings()));
    const { taken, isExpired } = await sending.send(entries, map);
    if (taken.size < entries.length) {
      isRefused = true;
      for (const [i, { key }] of entries.entries())
        if (!taken.has(toLatin1(key))) rest.push(message.records[i] as KeyVersion);
    }
    await context.runner.spend(
      'bulk',
      bytesOf(entries) + ENTRY_COST_BYTES * entries.length + message.readBytes,
    );
    return { rest, isRefused, isExpired };
  }

  /** Items may have grown, so that not all of their entries fit into the message. */
  async #reread(group: LedGroup, part: Part, records: KeyVersion[], message: Message) {
    const { index } = this.#options;
    const { entries } = message;
    let at = 0;
    while (at < records.length && (at === 0 || bytesOf(entries) < 2 * STEP.bytes)) {
      const keys = records.slice(at, at + REREAD_ITEMS).map((record) => originOf(record).itemKey);
      const read = await group.inSlices(currentEntries(index, keys, STEP.bytes));
      if (!read) {
        part.isLost = true;
        return;
      }
      for (const entry of read.entries) {
        const record = records[at++] as KeyVersion;
        if (!entry) continue;
        message.records.push(record);
        entries.push(entry);
      }
      message.readBytes += READ_COST * read.bytes;
    }
    message.rest.push(...records.slice(at));
  }

  /**
   * Returns a sending, and the groups that were found current since it began. Like the feeder, a round uses both for as long as they are
   * recent.
   */
  async #confirm(): Promise<{ sending: SendContext; groups: ReadonlyMap<GroupId, LedGroup> }> {
    if (!this.#confirmed?.sending.isRecent)
      this.#confirmed = { sending: this.#options.sender.begin(), groups: new Map() };
    const { sending, groups } = this.#confirmed;
    const needed = new Set(this.#parts.flatMap(({ group, isLost }) => (isLost ? [] : group)));
    const asked = [...needed].flatMap((id) => (groups.has(id) ? [] : (this.led(id) ?? [])));
    await Promise.all(
      asked.map(async (group) => {
        if (await group.isCurrent()) groups.set(group.id, group);
      }),
    );
    return { sending, groups };
  }

  #noteTrouble(detail: string): void {
    const message = 'a backfill cannot use its temporary file, and continues in smaller rounds';
    this.context.events.record('spill-failed', message, { detail, subject: 'spill' });
  }
}

/** The entries of one attempt, each with its record, and the records that are left for the next one. */
interface Message {
  readonly records: KeyVersion[];
  readonly entries: GlobalEntry[];
  readonly rest: KeyVersion[];
  /** The charge for the items that were read again. */
  readBytes: number;
}

function bytesOf(entries: readonly GlobalEntry[]): number {
  return entries.reduce(
    (sum, { item }) => sum + ENTRY_OVERHEAD_BYTES + (item ? jsonLengthOf(item) : 0),
    0,
  );
}
