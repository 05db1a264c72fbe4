import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import { firstNotBelow } from '../../../base/collections/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import { Pipeline, WorkerLostError } from '../../../base/workers/index.ts';
import type { Table, TableCopy, TableId } from '../../../state/controller/index.ts';
import {
  copiedRanges,
  copiesOfCut,
  lookupOf,
  recordWith,
} from '../../../state/controller/index.ts';
import {
  endsAfter,
  firstGapIn,
  type HashRange,
  jsonLengthOf,
  keyBoundsOf,
} from '../../../state/item/index.ts';
import {
  type CopiedSlice,
  copiedItems,
  encodeRawItems,
  type RawItem,
  type Shard,
} from '../../../state/store/index.ts';
import { callsOf, DraftFolder, hashOf, ownerOfCopy, withoutTable } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { type RangeScan, RangeScanner, type RangeWork, scansMaxOf } from '../range-scan.ts';
import { SLICES_IN_FLIGHT } from '../routine-kit.ts';
import { ScanVerifier } from '../scan-verifier.ts';
import { servedHere } from '../served-shard.ts';
import { WorkerDeaths } from '../worker-deaths.ts';
import { BackupDeadline, type CopyWork, type ShardLeft } from './backup-deadline.ts';
import { copyRoutine } from './copy-routine.ts';
import { StoreWaits, type Waiter } from './store-waits.ts';

/** The memory of a copy, in files: the one that is uploaded, the next one in pieces and whole, and its buffers. */
const FILES_IN_MEMORY = 4;
/** The items that one step copies to the worker. The bytes are those of their JSON, which only the worker makes. */
const SLICE = { items: 500, bytes: 512 * 1024 };

/** Copies the shards that this node leads to the backup store, for backups and for the bases of archives. */
export class TableCopier extends JobBase {
  readonly #scanner: RangeScanner;
  readonly #deaths = new WorkerDeaths();
  readonly #deadline: BackupDeadline;
  readonly #waits = new StoreWaits(this.node, this.context.clock);

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    const { machine, thresholds } = context;
    const shardsMax = scansMaxOf(machine, FILES_IN_MEMORY * thresholds.backupFileBytes);
    this.#scanner = new RangeScanner(node, context, shardsMax);
    this.#deadline = new BackupDeadline(node, context.clock, shardsMax);
  }

  run(changed?: readonly Table[], before: readonly Table[] = []): void {
    const { backups, tables } = this.node.map;
    if (!backups) return;
    if (!changed) {
      if (this.#deadline.needsSample)
        this.context.runner.begin('sample', () => this.#deadline.sample(workOfFirstSlice));
      this.#deadline.plan();
      this.#deaths.keepOnly((id) => backups.jobs.some(({ cut }) => cut === id));
    }
    for (const table of changed ?? lookupOf(tables).changing()) {
      for (const copy of table.copies ?? []) {
        if (!canBegin(copy)) continue;
        const old = recordWith(before, table.id);
        const isKnown = old?.copies?.some((one) => one.id === copy.id && canBegin(one));
        const work: RangeWork = {
          id: copy.id,
          table: table.id,
          done: () => this.#done(table.id, copy.id),
          open: (shard, range) => this.#open(table, copy, shard, range),
          failed: async (error) => {
            const at = JSON.stringify(
              copiesOfCut(this.node.map, copy.id).map((one) => copiedRanges(one.copy)),
            );
            const reason = copy.kind === 'backup' && this.#deaths.reasonToEnd(copy.id, at, error);
            if (reason) return void (await this.#giveUp(copy.id, reason));
            // A copy that has starved continues at once, and needs its rate all the more.
            if (!(error instanceof WorkerLostError)) this.#deadline.failed();
            throw error;
          },
        };
        this.#scanner.begin(work, isKnown ? old : undefined);
      }
    }
  }

  #present(table: TableId, copy: number): TableCopy | undefined {
    return this.table(table)?.copies?.find(({ id }) => id === copy);
  }

  /** The ranges that are copied. Undefined if the copy has ended. */
  #done(table: TableId, id: number): readonly HashRange[] | undefined {
    const copy = this.#present(table, id);
    return copy && copiedRanges(copy);
  }

  #open(table: Table, copy: TableCopy, held: Readonly<Shard>, range: HashRange): RangeScan {
    const shard = held.id;
    const { controller, backups, thresholds, runner, clock } = this.context;
    const folder = new DraftFolder(backups.catalogue.access, copy.folder);
    const verifier = new ScanVerifier(runner);
    const view = copy.kind === 'backup' ? { cut: copy.id } : { archive: table.archive?.id ?? 0 };
    let [stamp, lastHash, isRefused] = [0, '', false];
    const waiter: Waiter = {
      key: `${copy.id} ${shard}`,
      kind: 'backup',
      table: table.spec.name,
      isWanted: () => {
        const [here, done] = [servedHere(this.node, shard), this.#done(table.id, copy.id)];
        return Boolean(here && done && firstGapIn(here.shard, done));
      },
    };
    const writer = runner.open(
      copyRoutine,
      { path: folder.path, owner: ownerOfCopy(copy), fileBytes: thresholds.backupFileBytes },
      callsOf(folder, (call) => this.#waits.during(waiter, call)),
      // The other shards probably have as much.
      held.bytes * table.shards.length,
    );
    const added = new Pipeline<void>(SLICES_IN_FLIGHT);

    // Another leader may have newer items. Once this one has had all that were committed when the copy began, later changes do not matter:
    // a backup has the items of its cut, and a base is corrected by the journal. A shard that has moved is another replica's copy.
    let confirmed: string | undefined;
    const isCurrent = async (group: LedGroup) => {
      const place = `${group.id} ${group.shard(shard)?.epoch}`;
      if (place !== confirmed && (await group.isCurrent())) confirmed = place;
      return place === confirmed;
    };

    const step: RangeScan['step'] = async (group, first) => {
      const beganAt = clock.monotonic();
      const isWanted = this.#present(table.id, copy.id) !== undefined;
      if (isRefused || !isWanted || !(await isCurrent(group))) return undefined;
      const limits = this.node.background.sliceOf(SLICE);
      const slice = await group.inSlices(copiedItems(shard, view, first, limits));
      if (slice === 'no-cut')
        await this.#giveUp(copy.id, `shard ${shard} of table ${table.spec.name} has lost its cut`);
      if (typeof slice !== 'object') return undefined;
      const { items, next } = wholePartitions(slice, range);
      const [readAt, spentBefore] = [clock.monotonic(), verifier.spent];
      if (!(await verifier.verify(group, shard, first, next))) return undefined;
      const verifiedAt = clock.monotonic();
      const [head] = items;
      invariant(
        !head || hashIn(head.key) >= (lastHash || range.hashStart),
        `the copy of shard ${shard} has gone back`,
      );
      if (head)
        await added.push(this.#waits.ofWorker(waiter, writer.call('add', encodeRawItems(items))));
      stamp = Math.max(stamp, slice.stamp);
      const last = items.at(-1);
      if (last) lastHash = hashIn(last.key);
      const work = workOf(items);
      writer.progressed(work.spent);
      this.#deadline.record({
        ...work,
        spent: work.spent + verifier.spent - spentBefore,
        ms: readAt - beganAt + clock.monotonic() - verifiedAt,
      });
      return { next, bytes: work.spent };
    };
    const checkpoint: RangeScan['checkpoint'] = async (
      { hashStart, hashEnd },
      isInterrupted,
      giveWay,
    ) => {
      // The files of a scan that has lost its leadership or its copy would probably be refused.
      if (isInterrupted) return;
      // The scan is in the middle of a large partition.
      if (!endsAfter({ hashEnd }, lastHash)) return;
      const beganAt = clock.monotonic();
      const { files, items, bytes } = await this.#waits.ofWorker(waiter, writer.call('files'));
      if (items > 0) this.#deadline.stored();
      const part = { hashStart, hashEnd, files, items, bytes, stamp };
      this.#deadline.record({ items: 0, bytes: 0, spent: 0, ms: clock.monotonic() - beganAt });
      folder.keep();
      giveWay?.();
      const outcome = await controller.command({
        kind: 'part-copied',
        table: table.id,
        copy: copy.id,
        part,
      });
      isRefused = outcome?.kind === 'refused';
    };
    return { step, checkpoint, close: () => writer.close().then(() => folder.discard()) };
  }

  #giveUp(cut: number, reason: string): Promise<unknown> {
    return this.context.controller.command({
      kind: 'end-backup',
      cut,
      end: { reason },
      time: this.node.clusterClock.now(),
    });
  }
}

function canBegin(copy: TableCopy): boolean {
  return copy.kind !== 'backup' || copy.isCut;
}

function hashIn(storageKey: Uint8Array): string {
  return hashOf({ key: withoutTable(storageKey) });
}

function workOf(items: readonly RawItem[]): Omit<CopyWork, 'ms'> {
  return {
    items: items.length,
    bytes: items.reduce((sum, { item }) => sum + item.size, 0),
    spent: items.reduce(
      (sum, { item }) => sum + ITEM_COST_BYTES + jsonLengthOf(item),
      ITEM_COST_BYTES,
    ),
  };
}

/** The items of a slice that are in the range. A partition at its end is left to the next slice, so that a checkpoint can come before it. */
function wholePartitions(
  { items, next }: CopiedSlice,
  { hashEnd }: HashRange,
): Pick<CopiedSlice, 'items' | 'next'> {
  const below = (hash: string) => firstNotBelow(items, ({ key }) => hashIn(key) < hash);
  const inRange = hashEnd === '' ? items.length : below(hashEnd);
  const whole = next ? below(hashIn(next)) : items.length;
  const count = whole > 0 ? Math.min(inRange, whole) : inRange;
  return { items: items.slice(0, count), next: items[count]?.key ?? next };
}

async function workOfFirstSlice({ group, shard }: ShardLeft) {
  const { id, table, settings } = shard;
  const first = keyBoundsOf(table, shard).from;
  const slice = await group.inSlices(copiedItems(id, { archive: settings.archive }, first));
  return typeof slice === 'object' ? workOf(slice.items) : undefined;
}
