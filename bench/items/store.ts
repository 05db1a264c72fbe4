import type { Item } from '../shapes.ts';

export type Key = Readonly<Record<'pk' | 'sk', { readonly S: string }>>;

/** The Scan keeps the items whose `total` is above this, which is one in a hundred. */
export const LARGE_TOTAL = 990;
export const PROJECTED = ['sk', 'status', 'total'] as const;

export interface DiskUse {
  /** The bytes of one node's files for items and their keys, with the free space inside them. */
  readonly engine: number;
  /** The bytes of its logs, which do not grow with the data. */
  readonly log: number;
}

/** Three durable servers with one table. Each request throws unless it has succeeded completely. */
export interface ItemStore {
  readonly name: string;
  readonly pids: readonly number[];
  /** Writes items that do not exist yet. */
  writeBatch(items: readonly Item[]): Promise<void>;
  put(item: Item): Promise<void>;
  /** Sets two attributes of an item that exists. */
  update(key: Key, status: string, updatedAt: string): Promise<void>;
  get(key: Key): Promise<void>;
  /** Reads the items of the key's partition, and returns their number. */
  query(key: Key, isProjected: boolean): Promise<number>;
  /** Reads the whole table, and returns the number of items that pass the filter. */
  scan(): Promise<number>;
  /** Lets the servers write what they have in memory, and ends them. */
  close(): Promise<DiskUse>;
}
