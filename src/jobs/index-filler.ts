import { nameOf } from '../bytes/index.ts';
import {
  type GlobalIndexSpec,
  type HashRange,
  lookupOf,
  missingIn,
  type ShardId,
  type Table,
} from '../controller/index.ts';
import { hashBound, hashFromHex, hashToHex, storagePlace } from '../item/index.ts';
import { type Clock, type Pace, paceOf, wait } from '../ports/index.ts';
import type { ClusterClient, ControllerClient } from '../router/index.ts';
import { ENTRIES_MAX, type GlobalEntry } from '../store/index.ts';
import { EntrySender } from './entry-sender.ts';
import type { JobContext } from './job-context.ts';
import type { LedGroup, LocalNode } from './local-node.ts';
import { OnePerKey } from './one-per-key.ts';

const MIB = 1024 * 1024;
/** The items that one step reads. */
const STEP = { items: ENTRIES_MAX, bytes: MIB / 4 };
/** Clients wait for the same disks and groups. */
const PACE = { perSecond: 32 * MIB, share: 0.5, slowestPerSecond: 2 * MIB };
/** Each entry costs as much as so many bytes, in addition to its size. */
const ENTRY_BYTES = 300;
/** The time between two reports of the progress, in milliseconds. */
const REPORT_MS = 5_000;
const PAUSE_MS = 100;

/**
 * Gives a new global index the items that its table had before (I5). Each shard first logs its changes for the index, then its leader reads
 * the items that are there. An entry has the version of the item that was read, so that it never replaces a newer one. The controller keeps
 * the ranges of hashes that are done, and any leader of any shard continues with the rest.
 */
export class IndexFiller {
  readonly #node: LocalNode;
  readonly #clock: Clock;
  readonly #controller: ControllerClient;
  readonly #client: ClusterClient;
  readonly #sender: EntrySender;
  readonly #pace: Pace;
  readonly #tasks: OnePerKey<'fill'>;

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#clock = context.clock;
    this.#controller = context.controller;
    this.#client = context.client;
    this.#sender = new EntrySender(context.client);
    this.#pace = paceOf(context.clock, PACE);
    this.#tasks = new OnePerKey(context);
  }

  run(): void {
    if (this.#next()) this.#tasks.begin('fill', () => this.#fill());
  }

  async #fill(): Promise<void> {
    for (let work = this.#next(); work; work = this.#next()) {
      if (!(await this.#fillRange(work))) await wait(this.#clock, PAUSE_MS);
    }
  }

  /** A shard whose leader is this node, and the hashes whose items an index lacks. */
  #next(): Work | undefined {
    for (const table of lookupOf(this.#node.map.tables).changing()) {
      for (const index of table.spec.globalIndexes ?? []) {
        if (!index.filled || index.isDeleted) continue;
        for (const group of this.#node.led()) {
          for (const shard of group.shards(table.id)) {
            if (shard.state !== 'serving') continue;
            if (!shard.settings.globalIndexes.some(({ id }) => id === index.table)) continue;
            const range = missingIn(shard, index.filled);
            if (range) return { table, index, shard: shard.id, range };
          }
        }
      }
    }
    return undefined;
  }

  /** Resolves with false if it has not come to the end of the range. */
  async #fillRange({ table, index, shard, range }: Work): Promise<boolean> {
    let first = hashBound(table.id, hashFromHex(range.hashStart));
    let reportAt = this.#clock.monotonic() + REPORT_MS;
    for (;;) {
      // A group with a full disk would refuse the entries (L4).
      if (this.#node.room.isAnyGroupFull) return false;
      const sending = this.#sender.begin();
      const group = this.#leaderOf(shard);
      if (!group || !(await group.isCurrent())) return false;
      const part = group.entriesFrom(shard, index.table, first, STEP);
      if (!part) return false;
      const { taken, isExpired } = await sending.send(part.entries, group.newestSettings());
      if (isExpired) continue;
      if (!part.entries.every(({ key }) => taken.has(nameOf(key)))) return false;
      const { next } = part;
      const hash = next && hashToHex(storagePlace(next).hash);
      const isDone = hash === undefined || (range.hashEnd !== '' && hash >= range.hashEnd);
      if (isDone || this.#clock.monotonic() >= reportAt) {
        // All items with lower hashes are in the index.
        const hashEnd = isDone ? range.hashEnd : hash;
        const done = { hashStart: range.hashStart, hashEnd };
        if (hashEnd !== range.hashStart) await this.#report(index, done);
        reportAt = this.#clock.monotonic() + REPORT_MS;
      }
      if (isDone || !next) {
        // The next range is looked for in the map.
        await this.#client.refreshMap();
        return true;
      }
      first = next;
      await this.#pace(bytesOf(part.entries));
    }
  }

  async #report({ table: index }: GlobalIndexSpec, range: HashRange): Promise<void> {
    await this.#controller.command({ kind: 'index-filled', index, ...range });
  }

  #leaderOf(shard: ShardId): LedGroup | undefined {
    // The group that the shard has just left may still hold a copy.
    for (const group of this.#node.led()) {
      if (group.shard(shard)?.state === 'serving') return group;
    }
    return undefined;
  }
}

interface Work {
  readonly table: Table;
  readonly index: GlobalIndexSpec;
  readonly shard: ShardId;
  readonly range: HashRange;
}

function bytesOf(entries: readonly GlobalEntry[]): number {
  return entries.reduce((sum, { item }) => sum + ENTRY_BYTES + (item?.json.length ?? 0), 0);
}
