import { Semaphore } from '../../../base/budgets/index.ts';
import type {
  HashRange,
  ShardId,
  Table,
  TableCopy,
  TableId,
} from '../../../state/controller/index.ts';
import {
  firstNotBelow,
  lookupOf,
  missingIn,
  recordWith,
  united,
} from '../../../state/controller/index.ts';
import type { CopiedSlice } from '../../../state/store/index.ts';
import { copiedItems } from '../../../state/store/index.ts';
import type { KeyVersion } from '../../backup/index.ts';
import { DraftFolder, hashOf, ownerOfCopy, RunWriter, withoutTable } from '../../backup/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import type { RangeScan } from '../range-scan.ts';
import { ScanVerifier, scanRange } from '../range-scan.ts';
import { servedHere, shardsServedHere } from '../served-shard.ts';

/** A node copies so many shards at a time. Each has up to three files in memory. */
const SHARDS_MAX = 2;
const PAUSE_MS = 50;
/** Each item costs as much as so many bytes, in addition to its size. */
const ITEM_BYTES = 100;

interface Work {
  readonly table: Table;
  readonly copy: TableCopy;
  readonly shard: ShardId;
  readonly range: HashRange;
}

/**
 * Copies the shards that this node leads to the backup store, for backups and for the bases of archives. The controller keeps the parts
 * that are done, and any leader of any shard continues with the rest.
 */
export class TableCopier {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  readonly #turns = new Semaphore(SHARDS_MAX);

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
  }

  run(changed?: readonly Table[]): void {
    const { backups, tables } = this.#node.map;
    if (!backups) return;
    for (const table of changed ?? lookupOf(tables).changing()) {
      for (const copy of table.copies ?? []) {
        if (copy.kind === 'backup' && !copy.isCut) continue;
        const done = united(copy.parts);
        for (const shard of shardsServedHere(this.#node, table.id)) {
          if (missingIn(shard, done))
            this.#context.runner.begin(`${copy.id} ${shard.id}`, () =>
              this.#copyShard(table.id, copy.id, shard.id),
            );
        }
      }
    }
  }

  async #copyShard(table: TableId, copy: number, shard: ShardId): Promise<void> {
    for (;;) {
      const isDone = await this.#turns.run(async () => {
        const work = this.#workOf(table, copy, shard);
        return work && this.#copyRange(work);
      });
      if (isDone === undefined) return;
      // The next range is looked for in the map.
      if (!isDone || !(await this.#context.client.refreshMap()))
        await this.#context.runner.pause(PAUSE_MS);
    }
  }

  #workOf(id: TableId, copyId: number, shard: ShardId): Work | undefined {
    const table = recordWith(this.#node.map.tables, id);
    const copy = table?.copies?.find((one) => one.id === copyId);
    const served = servedHere(this.#node, shard);
    const range = copy && served && missingIn(served.shard, united(copy.parts));
    return table && copy && range && { table, copy, shard, range };
  }

  /** Resolves with false if it has not come to the end of the range. */
  async #copyRange({ table, copy, shard, range }: Work): Promise<boolean> {
    const { controller, backups, thresholds, runner } = this.#context;
    const folder = new DraftFolder(backups.catalogue.access, copy.folder);
    const writer = new RunWriter(folder, ownerOfCopy(copy), thresholds.backupFileBytes);
    const verifier = new ScanVerifier(runner, 'deferrable');
    const view = copy.kind === 'backup' ? { cut: copy.id } : { archive: table.archive?.id ?? 0 };
    let [stamp, lastHash, isRefused] = [0, '', false];

    const step: RangeScan['step'] = async (group, first) => {
      const isWanted = recordWith(this.#node.map.tables, table.id)?.copies?.some(
        ({ id }) => id === copy.id,
      );
      // Another leader may have newer items.
      if (isRefused || !isWanted || !(await group.isCurrent())) return undefined;
      const slice = await group.inSlices(copiedItems(shard, view, first));
      if (slice === 'no-cut')
        await this.#giveUp(copy.id, `shard ${shard} of table ${table.spec.name} has lost its cut`);
      if (typeof slice !== 'object') return undefined;
      const { records, next } = wholePartitions(slice, range);
      if (!(await verifier.verify(group, shard, first, next))) return undefined;
      await writer.add(records);
      stamp = Math.max(stamp, slice.stamp);
      const last = records.at(-1);
      if (last) lastHash = hashOf(last);
      return {
        next,
        bytes: records.reduce((sum, { json }) => sum + ITEM_BYTES + json.length, ITEM_BYTES),
      };
    };
    const checkpoint: RangeScan['checkpoint'] = async ({ hashStart, hashEnd }) => {
      // The scan is in the middle of a large partition.
      if (hashEnd !== '' && lastHash >= hashEnd) return;
      const { records: items, size: bytes } = writer.totals;
      const part = { hashStart, hashEnd, files: await writer.files(), items, bytes, stamp };
      folder.keep();
      const outcome = await controller.command({
        kind: 'part-copied',
        table: table.id,
        copy: copy.id,
        part,
      });
      isRefused = outcome?.kind === 'refused';
    };
    const scan = {
      table: table.id,
      shard,
      range,
      priority: 'deferrable',
      step,
      checkpoint,
    } as const;
    try {
      return await scanRange(this.#node, this.#context, scan);
    } finally {
      await folder.discard();
    }
  }

  #giveUp(cut: number, reason: string): Promise<unknown> {
    return this.#context.controller.command({
      kind: 'end-backup',
      cut,
      end: { reason },
      time: this.#node.clusterClock.now(),
    });
  }
}

/** The items of a slice that are in the range. A partition at its end is left to the next slice, so that a checkpoint can come before it. */
function wholePartitions(
  { items, next }: CopiedSlice,
  { hashEnd }: HashRange,
): { readonly records: readonly KeyVersion[]; readonly next: Uint8Array | undefined } {
  const all = items.map(({ key, size, json }) => ({
    key: withoutTable(key),
    stamp: 0,
    size,
    json,
  }));
  const below = (hash: string) => firstNotBelow(all, (record) => hashOf(record) < hash);
  const inRange = hashEnd === '' ? all.length : below(hashEnd);
  const whole = next ? below(hashOf({ key: withoutTable(next) })) : all.length;
  const count = whole > 0 ? Math.min(inRange, whole) : inRange;
  return { records: all.slice(0, count), next: items[count]?.key ?? next };
}
