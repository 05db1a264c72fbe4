import { hash32, utf8 } from '../base/bytes/index.ts';
import type { GlobalIndexSpec, TableSpec } from '../state/controller/index.ts';

/** The table with the items of the clients. Its partition key is `pk`, a string. If it has a sort key, this is `sk`, a number. */
export const TABLE = 'simulated';

/** A local index with the sort key `n`, a number, which counters and versioned items have. */
export const INDEX = 'by-n';

/** A global index that the table has from the beginning, and one that is added and deleted while clients write. */
export const GLOBAL_INDEX = 'all-by-n';
export const LATER_INDEX = 'later-by-n';

/** An index with the partition key `n`. */
export function globalIndex(name: string): GlobalIndexSpec {
  return {
    name,
    table: 0,
    partitionKey: [{ name: 'n', type: 'N' }],
    sortKey: [],
    projection: { kind: 'ALL' },
    throughput: { readCapacity: 0, writeCapacity: 0 },
  };
}

/** A table with the partition key `pk`, and nothing else. */
export function tableSpec(name: string): TableSpec {
  return {
    name,
    partitionKey: { name: 'pk', type: 'S' },
    sortKey: undefined,
    billingMode: 'PAY_PER_REQUEST',
    readCapacity: 0,
    writeCapacity: 0,
    deletionProtection: false,
    tableClass: 'STANDARD',
    tags: [],
  };
}

/**
 * The kinds of items: registers, lists to which clients append, counters, and items that can be written only with their present
 * version.
 */
export const ITEM_KINDS = ['register', 'list', 'counter', 'versioned'] as const;
export type ItemKind = (typeof ITEM_KINDS)[number];

/** The attributes of an item that clients use. */
export type Item = Readonly<
  Record<string, { readonly S: string; readonly N: string; readonly L: { readonly S: string }[] }>
>;

/** Attributes whose names and order follow from a value, so that a table has layouts that are too rare to be shared. */
export function optionalAttributes(value: string): Record<string, { readonly BOOL: boolean }> {
  const bits = hash32(utf8(value), 0);
  const names = Array.from({ length: bits & 3 }, (_, i) => `flag${(bits >>> (2 + 3 * i)) & 7}`);
  return Object.fromEntries(names.map((name) => [name, { BOOL: true }]));
}

/** The key of an item, as requests have it. */
export interface ItemKey {
  readonly pk: { readonly S: string };
  readonly sk?: { readonly N: string };
}

/** The name of an item in the histories. */
export function itemName(kind: ItemKind, number: number): string {
  return `${kind} ${number}`;
}

export function kindOf(name: string): ItemKind {
  return name.slice(0, name.indexOf(' ')) as ItemKind;
}

/** The keys of the items. A number of items of one kind share a partition. If this number is 1, the table has no sort key. */
export class Layout {
  readonly #partitionItems: number;

  constructor(partitionItems: number) {
    this.#partitionItems = partitionItems;
  }

  /** A table with a sort key also has indexes. */
  get hasSortKey(): boolean {
    return this.#partitionItems > 1;
  }

  keyOf(name: string): ItemKey {
    if (!this.hasSortKey) return { pk: { S: name } };
    const kind = kindOf(name);
    const number = Number(name.slice(kind.length + 1));
    const sort = number % this.#partitionItems;
    const partition = (number - sort) / this.#partitionItems;
    return { pk: { S: `${kind} ${partition}` }, sk: { N: String(sort) } };
  }

  /** The inverse of {@link keyOf}. */
  nameOf({ pk, sk }: Partial<ItemKey>): string {
    const text = pk?.S ?? '';
    if (!this.hasSortKey) return text;
    const [kind, partition] = text.split(' ');
    return itemName(kind as ItemKind, Number(partition) * this.#partitionItems + Number(sk?.N));
  }
}
