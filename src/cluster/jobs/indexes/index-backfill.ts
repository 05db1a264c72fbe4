import { nameOf } from '../../../base/bytes/index.ts';
import {
  lookupOf,
  recordWith,
  type ShardId,
  type TableId,
} from '../../../state/controller/index.ts';
import { jsonLengthOf } from '../../../state/item/index.ts';
import { ENTRIES_MAX, entriesFrom, type GlobalEntry } from '../../../state/store/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { type RangeScan, RangeScanner, type RangeWork } from '../range-scan.ts';
import { ScanVerifier } from '../scan-verifier.ts';
import { EntrySender } from './entry-sender.ts';

const MIB = 1024 * 1024;
/** The items that one step reads. */
const STEP = { items: ENTRIES_MAX, bytes: MIB / 4 };
/** The fixed cost of an entry, which is added to its size. */
const ENTRY_BYTES = 300;

/**
 * Gives a new global index the items that its table had before (I5). Each shard first logs its changes for the index, then its leader reads
 * the items that are there. An entry has the version of the item that was read, so that it never replaces a newer one.
 */
export class IndexBackfill {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #sender: EntrySender;
  readonly #scanner: RangeScanner;

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
    this.#sender = new EntrySender(context.client);
    this.#scanner = new RangeScanner(node, context, 1);
  }

  run(): void {
    for (const { id, spec } of lookupOf(this.#node.map.tables).changing()) {
      for (const { table: index, filled } of spec.globalIndexes ?? [])
        if (filled) this.#scanner.begin(this.#workOf(id, index));
    }
  }

  #workOf(table: TableId, index: TableId): RangeWork {
    const { controller, runner } = this.#context;
    return {
      id: index,
      table,
      priority: 'bulk',
      done: ({ settings }) => {
        const { globalIndexes } = recordWith(this.#node.map.tables, table)?.spec ?? {};
        const spec = globalIndexes?.find((one) => one.table === index);
        const isLogged = settings.globalIndexes.some(({ id }) => id === index);
        return isLogged && !spec?.isDeleted ? spec?.filled : undefined;
      },
      open: ({ id }) => {
        const verifier = new ScanVerifier(runner, 'bulk');
        return {
          step: (group, first) => this.#step(group, id, index, first, verifier),
          checkpoint: ({ hashStart, hashEnd }) =>
            controller.command({ kind: 'index-filled', index, hashStart, hashEnd }),
        };
      },
    };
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

function bytesOf(entries: readonly GlobalEntry[]): number {
  return entries.reduce((sum, { item }) => sum + ENTRY_BYTES + (item ? jsonLengthOf(item) : 0), 0);
}
