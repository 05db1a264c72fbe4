/** The requests that `--shape` measures. */
import { parseAttributeMap, sizeOfItem } from '../../src/state/item/index.ts';
import { Draws, ITEMS_PER_PARTITION, type Item, itemOf, keyOf, type Shape } from '../shapes.ts';
import { type ItemStore, LARGE_TOTAL } from './store.ts';

const BATCH = 25;

/** Tracks the items that were written to one store. Every store gets the same sequence of items. */
export class Table {
  readonly store: ItemStore;
  readonly draws = new Draws(0);
  readonly shape: Shape;
  /** The items with the numbers below this are loaded before anything is measured. */
  readonly loaded: number;
  /** The size of all items, as DynamoDB counts it. */
  bytes = 0;
  count = 0;
  /** The items that pass the Scan's filter. */
  large = 0;
  readonly #order: number[];

  constructor(store: ItemStore, shape: Shape, loaded: number) {
    this.store = store;
    this.shape = shape;
    this.loaded = loaded;
    const ranks = Array.from({ length: loaded }, () => this.draws.fraction());
    this.#order = [...ranks.keys()].sort((a, b) => (ranks[a] ?? 0) - (ranks[b] ?? 0));
  }

  anyNumber(): number {
    return this.draws.between(0, this.loaded - 1);
  }

  /** Writes new items in random order. Those after the load are spread over the same partition keys. */
  async writeBatch(count = BATCH): Promise<number> {
    const items = Array.from({ length: Math.min(count, BATCH) }, () => this.#newItem());
    await this.store.writeBatch(items);
    return items.length;
  }

  #newItem(): Item {
    const number = this.#order[this.count] ?? this.count;
    const { pk } = keyOf(this.#order[this.count++ % this.loaded] ?? 0);
    const item: Item = { ...itemOf(this.shape, number), pk };
    const parsed = parseAttributeMap(item);
    if (!parsed.ok) throw new Error(`item ${number} is not valid`);
    this.bytes += sizeOfItem(parsed.value);
    if (Number((item['total'] as { N: string }).N) > LARGE_TOTAL) this.large++;
    return item;
  }
}

export interface Row {
  readonly title: string;
  /** The number of clients, if it is not that of `--connections`. */
  readonly clients?: number;
  /** How many times as long as `--seconds` a round takes. */
  readonly length?: number;
  /** A round goes on until it has so many items, so that the costs of idling do not count on a busy machine. */
  readonly itemsMin?: number;
  /** Sends one request, and returns the number of items that it was about. */
  run(table: Table): Promise<number>;
}

async function query(table: Table, isProjected: boolean): Promise<number> {
  const found = await table.store.query(keyOf(table.anyNumber()), isProjected);
  if (found !== ITEMS_PER_PARTITION) throw new Error(`a Query has found ${found} items`);
  return found;
}

/** The rows are measured in this order, since batches add items. Rounds of writes are longer, so that each has flushes. */
export const ROWS = {
  scan: {
    title: 'Scan with a filter',
    clients: 1,
    async run({ store, large, count }) {
      const found = await store.scan();
      if (found !== large) throw new Error(`a Scan has found ${found} items and not ${large}`);
      return count;
    },
  },
  projection: { title: 'Query of 50, three values', run: (table) => query(table, true) },
  query: { title: 'Query of 50', run: (table) => query(table, false) },
  get: {
    title: 'GetItem',
    run: (table) => table.store.get(keyOf(table.anyNumber())).then(() => 1),
  },
  batch: {
    title: 'BatchWriteItem of 25',
    length: 2,
    itemsMin: 8_000,
    run: (table) => table.writeBatch(),
  },
  put: {
    title: 'PutItem',
    itemsMin: 2_000,
    length: 2,
    async run(table) {
      // MongoDB writes nothing if a document stays as it is.
      const updatedAt = { S: table.draws.date() };
      await table.store.put({ ...itemOf(table.shape, table.anyNumber()), updatedAt });
      return 1;
    },
  },
  update: {
    title: 'UpdateItem of two values',
    itemsMin: 2_000,
    length: 2,
    async run(table) {
      await table.store.update(keyOf(table.anyNumber()), table.draws.status(), table.draws.date());
      return 1;
    },
  },
} as const satisfies Record<string, Row>;

export type RowName = keyof typeof ROWS | 'disk';

export const ROW_NAMES = [...Object.keys(ROWS), 'disk'] as RowName[];
