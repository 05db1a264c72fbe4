import type { OutboxView } from '../../../state/store/index.ts';

const MIB = 1024 * 1024;
/** From one of these sizes on, a table's indexes are behind. That is well below the limits at which clients are throttled (I6). */
const BEHIND = { changes: 20_000, owedBytes: 16 * MIB, memoryBytes: 4 * MIB };
/** The job may then add one change for every two that are delivered. That suffices to delete each item that clients write. */
const SHARE = 1 / 2;

/**
 * Paces a job that adds changes to a table's outbox. The job alone never fills the outbox so far that clients are throttled, and clients
 * that keep it full do not stop the job (Q3).
 */
export class OutboxShare {
  readonly #outbox: OutboxView;
  readonly #table: number;
  #delivered: number;
  #credit = 0;

  constructor(outbox: OutboxView, table: number) {
    this.#outbox = outbox;
    this.#table = table;
    this.#delivered = outbox.deliveredOf(table);
  }

  /** Whether the job may take a step now. */
  admits(): boolean {
    const { changes, owedBytes, memoryBytes } = this.#outbox.sizeOf(this.#table);
    const isBehind =
      changes >= BEHIND.changes ||
      owedBytes >= BEHIND.owedBytes ||
      memoryBytes >= BEHIND.memoryBytes;
    const delivered = this.#outbox.deliveredOf(this.#table);
    const earned = SHARE * Math.max(0, delivered - this.#delivered);
    this.#delivered = delivered;
    // Unused credit is bounded, since the indexes may stop at any time.
    this.#credit = isBehind ? Math.min(this.#credit + earned, SHARE * changes) : 0;
    return !isBehind || this.#credit > 0;
  }

  /** Must be called with the number of changes that a step has added. */
  spend(changes: number): void {
    this.#credit -= changes;
  }
}
