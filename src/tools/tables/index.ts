/**
 * The tables that a local cluster begins with, for `startCluster` and `flotilla dev --tables`.
 *
 * In: inputs of CreateTable, outputs of DescribeTable, CloudFormation templates, and plain or typed items. Out: calls of the DynamoDB API,
 * which alone judges whether a table or an item is valid.
 * Promised: every error has one line that names the table or item, and every setting that has no effect is reported. Creating tables never
 * changes one that exists.
 */

export { type DeclaredTable, declareTables } from './declare.ts';
export { localClient } from './local-client.ts';
export { createTables, deleteAllTables, TABLES_PENDING } from './provision.ts';
