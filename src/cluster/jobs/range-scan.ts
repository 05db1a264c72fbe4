import type { Priority } from '../../base/budgets/index.ts';
import { compareBytes } from '../../base/bytes/index.ts';
import type { HashRange, ShardId, TableId } from '../../state/controller/index.ts';
import { hashBound, hashFromHex, hashToHex, storagePlace } from '../../state/item/index.ts';
import { itemsBetween } from '../../state/store/index.ts';
import type { JobContext } from './job-context.ts';
import type { JobRunner } from './job-runner.ts';
import type { LedGroup, LocalNode } from './local-node.ts';

/** The time between two checkpoints, in milliseconds. */
const CHECKPOINT_MS = 5_000;

/** Work on all items of a range of hashes, which any later leader can resume from its last checkpoint, also after a split or a move. */
export interface RangeScan {
  readonly table: TableId;
  /** It holds the whole range. */
  readonly shard: ShardId;
  readonly range: HashRange;
  readonly priority: Priority;
  /**
   * Does the work for some items, from a storage key on. Resolves with the key of the next item, which is undefined at the end of the shard,
   * and with the size of the work. Resolves with undefined if the scan cannot go on now.
   */
  step(
    group: LedGroup,
    first: Uint8Array,
  ): Promise<{ readonly next: Uint8Array | undefined; readonly bytes: number } | undefined>;
  /** Records durably that the work is done for all items in this part of the range. */
  checkpoint(done: HashRange): Promise<unknown>;
}

/** Runs a scan within the node's budget, as long as this node leads the shard's group. Resolves with true at the end of the range. */
export async function scanRange(
  node: LocalNode,
  { clock, runner }: Pick<JobContext, 'clock' | 'runner'>,
  scan: RangeScan,
): Promise<boolean> {
  const { hashStart, hashEnd } = scan.range;
  let first = hashBound(scan.table, hashFromHex(hashStart));
  let checkpointAt = clock.monotonic() + CHECKPOINT_MS;
  for (;;) {
    // The group that the shard has just left may still hold a copy.
    const group = [...node.led()].find((one) => one.shard(scan.shard)?.state === 'serving');
    const step = group && (await scan.step(group, first));
    if (!step) return false;
    const { next, bytes } = step;
    const hash = next && hashToHex(storagePlace(next).hash);
    if (!next || hash === undefined || (hashEnd !== '' && hash >= hashEnd)) {
      await scan.checkpoint(scan.range);
      return true;
    }
    if (clock.monotonic() >= checkpointAt && hash !== hashStart) {
      await scan.checkpoint({ hashStart, hashEnd: hash });
      checkpointAt = clock.monotonic() + CHECKPOINT_MS;
    }
    first = next;
    await runner.spend(scan.priority, bytes);
  }
}

/** Makes sure that no item which a scan should have read has vanished from this node's disk. It would be missing in the result for good (E13). */
export class ScanVerifier {
  readonly #runner: JobRunner;
  readonly #priority: Priority;
  /** How far the scan is verified, as a key of the state. */
  #below: Uint8Array = new Uint8Array(0);

  constructor(runner: JobRunner, priority: Priority) {
    this.#priority = priority;
    this.#runner = runner;
  }

  /** Verifies the items of a shard from the storage key `first` on and below `next`. Resolves with false if the shard is gone. */
  async verify(
    group: LedGroup,
    shard: ShardId,
    first: Uint8Array,
    next: Uint8Array | undefined,
  ): Promise<boolean> {
    const read = group.query(itemsBetween(shard, first, next));
    if (!read) return false;
    if (compareBytes(read.to, this.#below) > 0) {
      const from = compareBytes(read.from, this.#below) > 0 ? read.from : this.#below;
      const pace = (bytes: number) => this.#runner.spend(this.#priority, bytes);
      this.#below = await group.verify({ from, to: read.to }, pace);
    }
    return true;
  }
}
