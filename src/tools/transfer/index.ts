/**
 * Moves items between files and tables, and between two endpoints: `flotilla import`, `export`, `undo` and `migrate`, and the many writes of `sql`. It uses only
 * the DynamoDB API, except for the items and changes in an archive and their undo (`changes.ts`), and never runs in a node.
 *
 * In: clients, names of tables, and paths. Out: items in a table or a file, a `status` that can be read at any time, and a result.
 * Promised: memory does not grow with the data, but for a bit for each row of an import. An import writes nothing before it has
 * checked all rows (M3), and an export has its name only when it is whole (M5). An import or a migration that was interrupted in any
 * way resumes when it is started again (M4, M6). Work whose table is deleted or replaced fails. Every error has one line.
 *
 * Begin with `import/import.ts`, `export.ts` or `migrate/table-migration.ts`.
 */
export { BulkWrite, type Search } from './bulk-write.ts';
export { Export, type ExportOptions } from './export.ts';
export { readSaved, replaceFile } from './files.ts';
export { Import, type ImportOptions, type Problem } from './import/import.ts';
export { Migration } from './migrate/migration.ts';
export type { TableStatus } from './migrate/table-migration.ts';
export { compareReplicas } from './replica-comparison.ts';
export { retryingClient } from './retrying-client.ts';
export { itemOf, Table, TableReplaced } from './table.ts';
export { type UndoCounts, type UndoStep, undo } from './undo.ts';
export {
  importUnsent,
  newestWrites,
  type RecoveryClient,
  type UnsentWrite,
  unsentWrites,
} from './unsent-writes.ts';
