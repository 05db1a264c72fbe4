import { nameOf } from '../../base/bytes/index.ts';
import {
  type GlobalIndexSpec,
  type HashRange,
  lookupOf,
  missingIn,
  type ShardId,
  type Table,
  type TableId,
} from '../../state/controller/index.ts';
import { ENTRIES_MAX, entriesFrom, type GlobalEntry } from '../../state/store/index.ts';
import { EntrySender } from './entry-sender.ts';
import type { JobContext } from './job-context.ts';
import type { LedGroup, LocalNode } from './local-node.ts';
import { type RangeScan, ScanVerifier, scanRange } from './range-scan.ts';

const MIB = 1024 * 1024;
/** The items that one step reads. */
const STEP = { items: ENTRIES_MAX, bytes: MIB / 4 };
/** Each entry costs as much as so many bytes, in addition to its size. */
const ENTRY_BYTES = 300;
const PAUSE_MS = 100;

/**
 * Gives a new global index the items that its table had before (I5). Each shard first logs its changes for the index, then its leader reads
 * the items that are there. An entry has the version of the item that was read, so that it never replaces a newer one. The controller keeps
 * the ranges of hashes that are done, and any leader of any shard continues with the rest.
 */
export class IndexBackfill {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #sender: EntrySender;

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
    this.#sender = new EntrySender(context.client);
  }

  run(): void {
    if (this.#next()) this.#context.runner.begin('fill', () => this.#fill());
  }

  async #fill(): Promise<void> {
    for (let work = this.#next(); work; work = this.#next()) {
      if (!(await this.#fillRange(work))) await this.#context.runner.pause(PAUSE_MS);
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
    const { controller, client } = this.#context;
    const verifier = new ScanVerifier(this.#context.runner, 'bulk');
    const isDone = await scanRange(this.#node, this.#context, {
      priority: 'bulk',
      table: table.id,
      shard,
      range,
      step: (group, first) => this.#step(group, shard, index.table, first, verifier),
      checkpoint: ({ hashStart, hashEnd }) =>
        controller.command({ kind: 'index-filled', index: index.table, hashStart, hashEnd }),
    });
    // The next range is looked for in the map.
    if (isDone) await client.refreshMap();
    return isDone;
  }

  async #step(
    group: LedGroup,
    shard: ShardId,
    index: TableId,
    first: Uint8Array,
    verifier: ScanVerifier,
    isRepeated = false,
  ): ReturnType<RangeScan['step']> {
    // A group with a full disk would refuse the entries (L4).
    if (this.#node.diskSpace.isAnyGroupFull) return undefined;
    const sending = this.#sender.begin();
    if (!(await group.isCurrent())) return undefined;
    const part = await group.inSlices(entriesFrom(shard, index, first, STEP));
    if (!part) return undefined;
    const { taken, isExpired } = await sending.send(part.entries, group.newestSettings());
    if (isExpired && !isRepeated) return this.#step(group, shard, index, first, verifier, true);
    if (!part.entries.every(({ key }) => taken.has(nameOf(key)))) return undefined;
    if (!(await verifier.verify(group, shard, first, part.next))) return undefined;
    return { next: part.next, bytes: Math.max(bytesOf(part.entries), STEP.bytes / 4) };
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
