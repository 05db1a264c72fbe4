import { ITEM_COST_BYTES, Semaphore } from '../../../base/budgets/index.ts';
import type { BackfillReport } from '../../../base/monitor/index.ts';
import { lookupOf, type TableId } from '../../../state/controller/index.ts';
import {
  firstGapIn,
  type HashRange,
  hashFraction,
  hashToHex,
  keyBoundsOf,
  storagePlace,
} from '../../../state/item/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import { shardsServedHere } from '../served-shard.ts';
import {
  BackfillRound,
  type MissingRange,
  PAUSE_MS,
  type Progress,
  STEP,
} from './backfill-round.ts';
import { EntrySender } from './entry-sender.ts';

/** A round may read this many times as much as the one before. */
const GROWTH = 8;
/** The rounds that share the memory for sorting. One more may run that reads no more than `SMALL_COST`, so that small tables need not wait. */
const LARGE_ROUNDS = 2;
const SMALL_COST = GROWTH * STEP.bytes;

/** An index that this node is filling. */
interface Work {
  readonly table: TableId;
  readonly index: TableId;
  /** The controller knows only hashes. These are the storage keys at which rounds have ended within the items of a hash, by that hash. */
  readonly cursors: Map<string, Uint8Array>;
  /** False after the disk has failed to give a run back. */
  maySpill: boolean;
  /** The monotonic time at which the node has begun, and the items of the rounds that have ended since. */
  readonly beganAt: number;
  items: number;
  /** It stays here until the node's map has its ranges. */
  round?: BackfillRound | undefined;
}

/** The remaining work in the shards that are led here and log their changes for the index. The numbers are estimates. */
interface Missing {
  readonly ranges: readonly MissingRange[];
  readonly items: number;
  readonly cost: number;
}

/**
 * Gives a new global index the items that its table had before (I5). Each shard first logs its changes for the index, then its leader reads
 * the items that are there. An entry has the version of the item that was read, so that it never replaces a newer one.
 *
 * A node works in rounds, on all shards that it leads. After each, the controller keeps the ranges of hashes that are done. A round changes
 * pages all over the index, so that few large ones write least. But its work is lost if the node stops leading for long. The first round is therefore
 * one step, and they grow only as long as they succeed. However often leaders change, each completes a part of what it begins.
 */
export class IndexBackfill extends JobBase {
  readonly #sender = new EntrySender(this.context.client);
  readonly #large = new Semaphore(LARGE_ROUNDS);
  readonly #small = new Semaphore(1);
  readonly #running = new Map<TableId, Work>();

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.monitor.backfills = () => Array.from(this.#running.values(), (work) => this.#report(work));
  }

  run(): void {
    if (this.node.diskSpace.isAnyGroupFull) return;
    for (const { table, index } of lookupOf(this.node.map.tables).backfills()) {
      if (this.#running.has(index)) continue;
      const beganAt = this.context.clock.monotonic();
      const cursors = new Map<string, Uint8Array>();
      const work = { table: table.id, index, cursors, maySpill: true, beganAt, items: 0 };
      if (this.#missing(work).ranges.length === 0) continue;
      this.context.runner.begin(index, () => {
        this.#running.set(index, work);
        return this.#fill(work).finally(() => this.#running.delete(index));
      });
    }
  }

  /** Works until no shard that is led here lacks entries, or a full disk would refuse them (L4). */
  async #fill(work: Work): Promise<void> {
    const { client, runner } = this.context;
    for (let allowance = STEP.bytes; ; ) {
      const { ranges, cost } = this.#missing(work);
      if (ranges.length === 0 || this.node.diskSpace.isAnyGroupFull) return;
      const costMax = costOfRound(cost, allowance);
      const rounds = costMax <= SMALL_COST ? this.#small : this.#large;
      const { progress, hasLoss } = await rounds.run(() => this.#round(work, costMax));
      await Promise.all(progress.map((one) => this.#checkpoint(work, one)));
      const isClean = progress.length > 0 && !hasLoss;
      allowance = isClean ? GROWTH * allowance : STEP.bytes;
      // The next ranges are looked for in the map.
      if (progress.length > 0) await this.#untilDone(work, () => client.refreshMap());
      work.items += work.round?.items ?? 0;
      work.round = undefined;
      if (!isClean) await runner.pause(PAUSE_MS);
    }
  }

  async #round(work: Work, costMax: number) {
    const { ranges, cost } = this.#missing(work);
    const round = new BackfillRound(this.node, this.context, {
      sender: this.#sender,
      index: work.index,
      memoryBytes: this.node.spillSpace.memoryBytes / LARGE_ROUNDS,
      maySpill: work.maySpill,
      cost,
      isWanted: () => this.#filled(work) !== undefined,
    });
    work.round = round;
    const progress = await round.run(ranges, costMax);
    if (round.hasBadRun) work.maySpill = false;
    return { progress, hasLoss: round.hasLoss };
  }

  async #checkpoint(work: Work, { range, next }: Progress): Promise<void> {
    const { index, cursors } = work;
    const { hashStart } = range;
    const hashEnd = next ? hashToHex(storagePlace(next).hash) : range.hashEnd;
    cursors.delete(hashStart);
    if (next) cursors.set(hashEnd, next);
    if (hashEnd === hashStart) return;
    const command = { kind: 'index-filled', index, hashStart, hashEnd } as const;
    await this.#untilDone(work, () => this.context.controller.command(command));
  }

  /** The work of a round is worth waiting for the controller. */
  async #untilDone(work: Work, ask: () => Promise<unknown>): Promise<void> {
    while (!(await ask()) && this.#filled(work)) await this.context.runner.pause(PAUSE_MS);
  }

  /** The ranges that are done, as the node's map has them now. Undefined if the work has ended. */
  #filled({ table, index }: Work): readonly HashRange[] | undefined {
    const { globalIndexes } = this.table(table)?.spec ?? {};
    const spec = globalIndexes?.find((one) => one.table === index);
    return spec?.isDeleted ? undefined : spec?.filled;
  }

  #report(work: Work): BackfillReport {
    const { ranges, items } = this.#missing(work);
    const inRound = work.round?.items ?? 0;
    const seconds = (this.context.clock.monotonic() - work.beganAt) / 1000;
    return {
      index: work.index,
      share: items > 0 ? Math.min(1, inRound / items) * hashFraction(ranges) : 0,
      itemsLeft: Math.max(0, items - inRound),
      itemsPerSecond: seconds > 0 ? (work.items + inRound) / seconds : 0,
    };
  }

  #missing(work: Work): Missing {
    const { table, index, cursors } = work;
    const filled = this.#filled(work);
    const ranges: MissingRange[] = [];
    let [items, cost] = [0, 0];
    for (const shard of filled ? shardsServedHere(this.node, table) : []) {
      if (!shard.settings.globalIndexes.some(({ id }) => id === index)) continue;
      const gaps = gapsIn(shard, filled ?? []);
      // `hashFraction` is 0 for a very narrow range.
      const share =
        gaps.length > 0 ? Math.min(1, hashFraction(gaps) / hashFraction([shard]) || 1) : 0;
      items += share * shard.items;
      cost += share * (shard.bytes + ITEM_COST_BYTES * shard.items);
      for (const gap of gaps) {
        const { from, to } = keyBoundsOf(table, gap);
        ranges.push({
          shard: shard.id,
          ...gap,
          first: cursors.get(gap.hashStart) ?? from,
          end: to,
        });
      }
    }
    return { ranges, items, cost };
  }
}

/** The sizes are planned from the end, so that the last round is the largest, and the others meet an index that is still small. */
function costOfRound(left: number, allowance: number): number {
  if (left <= allowance) return allowance;
  let cost = left;
  while (cost > allowance) cost /= GROWTH;
  return cost;
}

function gapsIn({ hashStart, hashEnd }: HashRange, filled: readonly HashRange[]): HashRange[] {
  const gaps: HashRange[] = [];
  for (let gap = firstGapIn({ hashStart, hashEnd }, filled); gap; ) {
    gaps.push(gap);
    gap =
      gap.hashEnd === hashEnd ? undefined : firstGapIn({ hashStart: gap.hashEnd, hashEnd }, filled);
  }
  return gaps;
}
