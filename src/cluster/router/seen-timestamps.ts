import { CLOCK_ERROR_MS, fromMs } from '../../base/ports/index.ts';
import type { Table, TableId } from '../../state/controller/index.ts';

/**
 * The newest timestamp of the writes that this node has acknowledged. Later writes to archived tables get higher ones, so that a restore to
 * any time keeps their order, whatever the clocks of the leaders show (P5).
 */
export class SeenTimestamps {
  readonly #now: () => number;
  #newest = 0;
  /** The tables whose writes have had timestamps. The map of this node may not show their archives yet. */
  readonly #tables = new Set<TableId>();

  /** `now` gives the cluster's time. */
  constructor(now: () => number) {
    this.#now = now;
  }

  get isEmpty(): boolean {
    return this.#newest === 0;
  }

  /** 0 if there is none. */
  get newest(): number {
    // The timestamp of a wrong clock would undo the rewind of a group (P17).
    if (this.#newest > fromMs(this.#now() + CLOCK_ERROR_MS)) this.#newest = 0;
    return this.#newest;
  }

  note(table: TableId, timestamp: number): void {
    this.#newest = Math.max(this.#newest, timestamp);
    this.#tables.add(table);
  }

  /** The timestamp that a write to the table has to exceed. Undefined: there is none, and the command stays as it is without archives. */
  before({ id, archive }: Table): number | undefined {
    if (this.#newest === 0 || !(archive || this.#tables.has(id))) return undefined;
    return this.newest || undefined;
  }
}
