import { toLatin1 } from '../../../base/bytes/index.ts';
import { wait } from '../../../base/ports/index.ts';
import { type GroupId, recordWith, type ShardRecord } from '../../../state/controller/index.ts';
import { formForReceiver, jsonLengthOf, storagePlace } from '../../../state/item/index.ts';
import {
  type CommandResult,
  decodeResult,
  ENTRIES_MAX,
  ENTRY_LIFE_MS,
  encodeCommand,
  type GlobalEntry,
} from '../../../state/store/index.ts';
import { type ClusterClient, heldSiblingIndexes, type RoutingTable } from '../../router/index.ts';

/** The size of the entries in one command, roughly, since an entry is never divided. */
const COMMAND_BYTES = 256 * 1024;

/** A group whose disk is full gets only removals for this long, in milliseconds. */
export const DISK_FULL_MS = 1_000;

/** A sending is used for further messages for this long, which leaves them most of their life. */
const RECENT_MS = ENTRY_LIFE_MS / 20;

/** The delay of a late entry in the simulator, in milliseconds. */
const LATE_MS = 2_000;

/** The entries of one command, which go to one shard of an index. */
interface Batch {
  readonly shard: ShardRecord;
  readonly entries: Omit<GlobalEntry, 'index'>[];
  /** Their keys, by `toLatin1`. */
  readonly names: string[];
  bytes: number;
}

export interface SendResult {
  /** The keys of the entries that were applied, by `toLatin1`. It grows until {@link SendResult.late} resolves. */
  readonly taken: ReadonlySet<string>;
  /**
   * A group has refused entries only because the sender did not know its session time. It is known
   * now, so that the next message succeeds.
   */
  readonly isExpired: boolean;
  /** New entries were held back, because the disk of their group is full (L4). */
  readonly isDiskFull: boolean;
  /** Resolves when the groups that missed the timeout have responded. Undefined if none missed it. */
  readonly late: Promise<void> | undefined;
}

/** Sends entries of global indexes to the groups that have them (I2). It has the values that all of its messages have in common. */
export class EntrySender {
  readonly client: ClusterClient;
  readonly timeoutMs: number | undefined;
  /** For each group, a session time that it has reached. */
  readonly times = new Map<GroupId, number>();
  /** Groups that have yet to answer an earlier message. They get no other one meanwhile. */
  readonly silent = new Set<GroupId>();
  /** The monotonic time until which each group is considered full. */
  readonly fullUntil = new Map<GroupId, number>();

  /** `timeoutMs` is how long one message waits for the responses of the groups. Without it, a message waits for all of them. */
  constructor(client: ClusterClient, timeoutMs?: number) {
    this.client = client;
    this.timeoutMs = timeoutMs;
  }

  /** Must be called before the items are read. */
  begin(): SendContext {
    return new SendContext(this);
  }
}

/**
 * The basis of messages to the indexes. Their groups have to refuse a message if it comes so late that a newer one may be forgotten. Therefore the map and the
 * session times are those from before the items were read: a shard that has moved since refuses its epoch, and a group in which much time has
 * passed refuses the time.
 */
export class SendContext {
  readonly #sender: EntrySender;
  readonly #routing: RoutingTable;
  readonly #times: ReadonlyMap<GroupId, number>;
  readonly #begunAt: number;

  constructor(sender: EntrySender) {
    this.#begunAt = sender.client.clock.monotonic();
    this.#sender = sender;
    this.#routing = sender.client.routing;
    this.#times = new Map(sender.times);
  }

  /** Whether the indexes would probably still accept its map and its session times. */
  get isRecent(): boolean {
    const { clock, routing } = this.#sender.client;
    return routing === this.#routing && clock.monotonic() - this.#begunAt < RECENT_MS;
  }

  /**
   * Sends the newest version of each entry. `map` is the number of a map that had the indexes: if
   * one is missing in a newer map, it was deleted and needs nothing any more.
   */
  async send(entries: Iterable<GlobalEntry>, map: number): Promise<SendResult> {
    const newest = new Map<string, GlobalEntry>();
    for (const entry of entries) {
      const name = toLatin1(entry.key);
      if (entry.version > (newest.get(name)?.version ?? 0)) newest.set(name, entry);
    }
    const now = this.#sender.client.clock.monotonic();
    let isDiskFull = false;
    const taken = new Set<string>();
    const batches: Batch[] = [];
    const open = new Map<number, Batch>();
    for (const [name, entry] of newest) {
      const shard = this.#routing.route(
        entry.index,
        storagePlace(entry.key).hash,
        entry.key,
      )?.shard;
      if (!shard || this.#isDeleted(entry.index)) {
        if (this.#routing.map.number >= map) taken.add(name);
        continue;
      }
      if (this.#sender.silent.has(shard.group)) continue;
      if (heldSiblingIndexes(this.#sender.client, entry.index).includes(entry.index)) continue;
      if (entry.item && now < (this.#sender.fullUntil.get(shard.group) ?? now)) {
        isDiskFull = true;
        continue;
      }
      let batch = open.get(shard.id);
      if (!batch || batch.entries.length === ENTRIES_MAX || batch.bytes >= COMMAND_BYTES) {
        batch = { shard, entries: [], names: [], bytes: 0 };
        open.set(shard.id, batch);
        batches.push(batch);
      }
      const { key, version, item } = entry;
      batch.entries.push({ key, version, item: item && formForReceiver(item, true) });
      batch.names.push(name);
      batch.bytes += key.length + (item ? jsonLengthOf(item) : 0);
    }
    let isExpired = false;
    const waiting = new Set(batches);
    const answers = batches.map(async (batch) => {
      const result = await this.#sendBatch(batch);
      if (result === 'done') for (const name of batch.names) taken.add(name);
      if (result === 'expired') isExpired = true;
      waiting.delete(batch);
    });
    const all = Promise.all(answers);
    await this.#withTimeout(all);
    if (waiting.size === 0) return { taken, isExpired, isDiskFull, late: undefined };
    const { silent } = this.#sender;
    const groups = Array.from(waiting, ({ shard }) => shard.group);
    for (const group of groups) silent.add(group);
    const late = all.then(() => {
      for (const group of groups) silent.delete(group);
    });
    return { taken, isExpired, isDiskFull, late };
  }

  /** Resolves when all groups have responded, or at the sender's timeout. */
  #withTimeout(all: Promise<unknown>): Promise<unknown> {
    const { client, timeoutMs } = this.#sender;
    if (timeoutMs === undefined) return all;
    const ms = client.buggify('jobs: an index is not waited for') ? 0 : timeoutMs;
    return new Promise<unknown>((resolve, reject) => {
      const timer = client.clock.after(ms, () => resolve(undefined));
      all.finally(() => timer.cancel()).then(resolve, reject);
    });
  }

  #isDeleted(index: number): boolean {
    return recordWith(this.#routing.map.tables, index)?.status === 'DELETING';
  }

  async #sendBatch({
    shard: { id: shard, epoch, group },
    entries,
  }: Batch): Promise<CommandResult['kind'] | undefined> {
    const readAfter = this.#times.get(group) ?? 0;
    const { client, times, fullUntil } = this.#sender;
    const { buggify, clock } = client;
    if (buggify('jobs: an entry of an index comes late')) await wait(clock, LATE_MS);
    const command = encodeCommand({ kind: 'update-entries', shard, epoch, readAfter, entries });
    const reply = await client.askLeader({ kind: 'propose', group, command });
    if (reply?.kind === 'disk-full') fullUntil.set(group, clock.monotonic() + DISK_FULL_MS);
    if (reply?.kind !== 'result') return undefined;
    const { kind, sessionTime } = decodeResult(reply.result);
    times.set(group, Math.max(sessionTime, times.get(group) ?? 0));
    return kind;
  }
}
