import { compareBytes } from '../../base/bytes/index.ts';
import type { ShardId } from '../../state/controller/index.ts';
import { itemsBetween } from '../../state/store/index.ts';
import type { JobRunner } from './job-runner.ts';
import type { LedGroup } from './local-node.ts';

/**
 * Makes sure that no item which a scan should have read has vanished from this node's disk. It would be missing in the result permanently
 * (E13).
 */
export class ScanVerifier {
  /** The bytes that this verifier has spent from the budget for background work so far. */
  spent = 0;
  readonly #runner: JobRunner;
  /** How far the scan is verified, as a key of the state. */
  #below: Uint8Array = new Uint8Array(0);

  constructor(runner: JobRunner) {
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
      const pace = (bytes: number) => {
        this.spent += bytes;
        return this.#runner.spend('bulk', bytes);
      };
      this.#below = await group.verify({ from, to: read.to }, pace);
    }
    return true;
  }
}
