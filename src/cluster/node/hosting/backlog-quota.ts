/** Once the disk has been short of space for this many ticks, which one flush does not explain, each further tick lowers the bound. */
const SHRINK_AFTER_TICKS = 5;
const SHRINK_SHARE = 1 / 4;
/** The backlogs may grow again once the disk has had enough space for this many ticks. */
const GROW_AFTER_TICKS = 300;

/**
 * How large the backlog of one group may be on this node's disk: its records for archives and regions (P6), and with `--stream-size` those of
 * streams. All backlogs together take no more space than is still free, and the largest ones are trimmed first. They are trimmed further while writes wait for the disk, since a backlog
 * must not throttle its table.
 */
export class BacklogQuota {
  #shrunkTo = Number.POSITIVE_INFINITY;
  #shortTicks = 0;
  #healthyTicks = 0;

  /**
   * Returns the bound in bytes, and must be called once a tick. `sizes` are those of the backlogs in all replicas of the node. `isShort` says
   * that writes wait, or are refused, for lack of space.
   */
  look(sizes: readonly number[], spareBytes: number, isShort: boolean): number {
    const descending = sizes.toSorted((a, b) => b - a);
    this.#healthyTicks = isShort ? 0 : this.#healthyTicks + 1;
    this.#shortTicks = isShort ? this.#shortTicks + 1 : 0;
    if (this.#shortTicks > SHRINK_AFTER_TICKS)
      this.#shrunkTo = (1 - SHRINK_SHARE) * Math.min(this.#shrunkTo, descending[0] ?? 0);
    else if (this.#healthyTicks >= GROW_AFTER_TICKS) this.#shrunkTo = Number.POSITIVE_INFINITY;
    return Math.floor(
      Math.min(this.#shrunkTo, boundWithin(descending, spareBytes), Number.MAX_SAFE_INTEGER),
    );
  }
}

/** The size to which the largest backlogs may grow, or must shrink, so that all of them have half of the space that they could have. */
function boundWithin(descending: readonly number[], spareBytes: number): number {
  let rest = descending.reduce((sum, size) => sum + size, 0);
  const allowed = (rest + Math.max(0, spareBytes)) / 2;
  for (const [i, size] of descending.entries()) {
    rest -= size;
    const bound = (allowed - rest) / (i + 1);
    if (bound >= (descending[i + 1] ?? 0)) return bound;
  }
  return allowed;
}
