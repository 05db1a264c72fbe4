import { Draws, type Item } from '../shapes.ts';

export type Key = Readonly<Record<'pk' | 'sk', { readonly S: string }>>;

/** A new status and time for an item. */
export interface Change {
  readonly Key: Key;
  readonly status: string;
  readonly updatedAt: string;
}

/** The Scan keeps the items whose `total` is above this, which is one in a hundred. */
export const LARGE_TOTAL = 990;

/** The items of a table in random order. They are serialized in advance, so that a load takes little processor time from the servers. */
export class Items {
  readonly draws = new Draws(-1);
  readonly json: readonly string[];
  /** The number of items that pass the Scan's filter. */
  large = 0;
  readonly #keys: Key[] = [];

  constructor(count: number, itemAt: (number: number) => Item) {
    this.json = this.draws.shuffled([...Array(count).keys()]).map((number) => {
      const item = itemAt(number);
      this.#keys.push({ pk: item['pk'], sk: item['sk'] } as Key);
      if (Number((item['total'] as { N: string }).N) > LARGE_TOTAL) this.large++;
      return JSON.stringify(item);
    });
  }

  anyKey(): Key {
    return this.draws.pick(this.#keys);
  }

  /** A change of any item but that of `other`. */
  anyChange(other?: Change): Change {
    let Key = this.anyKey();
    while (Key === other?.Key) Key = this.anyKey();
    return { Key, status: this.draws.status(), updatedAt: this.draws.date() };
  }

  /** An item with a new status, total and time. */
  changed(item = this.draws.pick(this.json)): string {
    const { draws } = this;
    const values = `"status":{"S":"${draws.status()}"},"total":{"N":"${draws.price(1000)}"},"updatedAt":{"S":"${draws.date()}"}`;
    return item.replace(/"status":.*?"updatedAt":\{.*?\}/, values);
  }

  /** An item with a new sort key. */
  added(): string {
    return this.draws.pick(this.json).replace(/ORDER#\w+/, this.draws.sortKey());
  }
}
