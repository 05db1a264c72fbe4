import type { Subject } from '../harness/rounds.ts';

export type Key = Readonly<Record<'pk' | 'sk', { readonly S: string }>>;

/** The Scan keeps the items whose `total` is above this, which is one in a hundred. */
export const LARGE_TOTAL = 990;
export const PROJECTED = ['sk', 'status', 'total'] as const;

/** The bytes of one node, without its logs, which do not grow with the data. */
export interface DiskUse {
  /** The keys and values. Only this does not depend on when flushes happened. NaN if the system does not tell. */
  readonly records: number;
  /** The pages that hold records, with the free space inside them. */
  readonly pages: number;
  /** The files, which also have free pages. */
  readonly files: number;
}

/** One table on durable servers. Items are DynamoDB's JSON. Each request throws unless it has succeeded completely. */
export interface ItemStore extends Subject {
  /** Writes items that do not exist yet. */
  writeBatch(items: readonly string[]): Promise<void>;
  /** `node` is the position of the node that is asked, if the system allows a choice. */
  put(item: string, node?: number): Promise<unknown>;
  /** Sets two attributes of an item that exists. */
  update(key: Key, status: string, updatedAt: string): Promise<unknown>;
  get(key: Key): Promise<void>;
  /** Reads the items of the key's partition, and returns their number. */
  query(key: Key, isProjected: boolean): Promise<number>;
  /** Reads the whole table, and returns the number of items that pass the filter. */
  scan(): Promise<number>;
  /** Lets the servers flush what they have in memory, and measures their data. They may stop for that. */
  diskUse(): Promise<DiskUse>;
}
