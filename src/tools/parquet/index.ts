/**
 * Items in Parquet files. It is apart from `formats/`, so that no node, worker or console carries it, and it loads its libraries only
 * when a file is read or written.
 *
 * In: items and a temporary file, or a file that can be read at any position. Out: bytes, or one `Row` for each row.
 * Promised: a file that was written here gives the same items when it is read (M10). No number or time of another writer's file is rounded.
 * Memory holds one group of rows or a page of each column, and the footer. A file that cannot be read throws a `FormatError`.
 */
export type { ParquetColumn } from './columns.ts';
export { isParquet, readParquet } from './read.ts';
export { ParquetFile } from './write.ts';
