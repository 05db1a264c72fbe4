import type { Violations } from '../violations.ts';
import { DELETED, Revisions } from './ledger.ts';
import { type Item, numberIn } from './tables.ts';

export interface Change {
  readonly Keys: Item;
  readonly OldImage?: Item;
  readonly NewImage?: Item;
}

/** Checks that the trigger gets every change of each order, in order. A record may be delivered again. */
export class Deliveries {
  records = 0;
  readonly #seen: Revisions;
  /** When each undelivered change was acknowledged, oldest first. */
  readonly #awaited = new Map<string, number>();
  readonly #violations: Violations;

  constructor(loaded: number, violations: Violations) {
    this.#seen = new Revisions(loaded);
    this.#violations = violations;
  }

  get lagSeconds(): number {
    const [oldest] = this.#awaited.values();
    return oldest === undefined ? 0 : (performance.now() - oldest) / 1000;
  }

  expect(id: number, revision: number): void {
    if (this.#seen.get(id) < revision) this.#awaited.set(`${id}/${revision}`, performance.now());
  }

  receive({ Keys, OldImage, NewImage }: Change): void {
    const id = numberIn(Keys, 'id');
    const from = numberIn(OldImage, 'revision');
    const to = NewImage ? numberIn(NewImage, 'revision') : DELETED;
    const last = this.#seen.get(id);
    this.records += 1;
    this.#awaited.delete(`${id}/${to}`);
    if ((to > last && from !== last) || (NewImage && to !== from + 1))
      this.#violations.add(
        'trigger',
        `order ${id} went from revision ${from} to ${to}, after ${last}`,
      );
    if (to > last) this.#seen.set(id, to);
  }

  /** At rest, the records must have led to what the table has. */
  checkEnd(stored: Revisions): void {
    for (const change of this.#awaited.keys())
      this.#violations.add('trigger', `the change ${change} was never delivered`);
    for (let id = 0; id < Math.max(stored.end, this.#seen.end); id++) {
      if (this.#seen.visible(id) !== stored.get(id))
        this.#violations.add(
          'trigger',
          `the records of order ${id} do not end with revision ${stored.get(id)}`,
        );
    }
  }
}
