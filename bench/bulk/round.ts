import type { Subject } from '../harness/rounds.ts';

/** The titles of the rows. They run in this order, so that the replaced node gets only the imported table. */
export const ROWS = {
  import: 'ImportTable',
  json: 'flotilla export to JSON',
  parquet: 'flotilla export to Parquet',
  backup: 'backup',
  replace: 'a node replaced',
  index: 'a new index of keys only',
  restore: 'restore',
  delete: 'DeleteTable',
  batches: 'BatchWriteItem',
  archive: 'first copy for point-in-time recovery',
  instant: 'flotilla export of one instant to Parquet',
  export: 'export',
  reimport: 'ImportTable of that export',
  update: 'an UPDATE of all items',
  erase: 'a DELETE of all items',
};

/** They change the imported table. */
export const STATEMENTS = ['update', 'erase'] as const;

/** These rows run unless `--rows` names others. MongoDB has only these and the statements. */
export const USUAL = ['import', 'backup', 'replace', 'index', 'restore', 'delete'] as const;

export type Row = keyof typeof ROWS;

/** The new servers of one round, whose rows build on each other. */
export interface Round extends Pick<Subject, 'pids'> {
  /** Each resolves when its work is done. */
  readonly work: Readonly<Partial<Record<Row, () => Promise<unknown>>>>;
  /** Overwrites a small item beside the table that is deleted. */
  readonly neighbour?: () => Promise<unknown>;
  /** Bytes that a tool only passes to the next one through a pipe. */
  readonly pipedBytes?: Readonly<Partial<Record<Row, number>>>;
  /** Makes the servers write what they have only in memory and in their logs. This is part of a row's cost. */
  flush(): Promise<void>;
  /** Makes the servers ready for the next row, and returns the number of items in the result of this one. */
  count(row: Row): Promise<number>;
  end(): Promise<void>;
}
