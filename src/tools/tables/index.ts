/**
 * Declared tables: those that a local cluster begins with, for `startCluster` and `flotilla dev`, and those of `flotilla apply`.
 *
 * In: inputs of CreateTable, outputs of DescribeTable, CloudFormation templates, services of Serverless Framework, models of NoSQL Workbench, and plain or typed items. Out: calls of the DynamoDB API,
 * which alone judges whether a table or an item is valid.
 * Promised: every error has one line that names the table or item, and every setting that has no effect is reported. No step deletes
 * anything that the user has not named. A plan that is carried out resumes after any interruption, and ends only when nothing differs.
 *
 * `declare.ts` reads the files, `plan.ts` compares a declaration with a table, and `apply.ts` takes the steps.
 */

export { carryOut, checkDefinition, type Plan, planOf, StepFailure } from './apply.ts';
export { type DeclaredTable, declareTables, parametersOf, readTemplate } from './declare.ts';
export { readDocuments } from './documents.ts';
export { errorAt } from './error-at.ts';
export { Ignored } from './ignored.ts';
export { type Attributes, Intrinsics, TABLE_TYPE, UNRESOLVED } from './intrinsics.ts';
export { readSeedItems } from './items.ts';
export { settledTable, timeToLiveOf } from './live-table.ts';
export { localClient } from './local-client.ts';
export { keyOf } from './plan-indexes.ts';
export { createTables, deleteAllTables, TABLES_PENDING } from './provision.ts';
export { describedRecoveryDays, enableRecovery, recoveryOf } from './recovery.ts';
export { createReplicas } from './replicas.ts';
export { merged, sectionOf } from './service.ts';
export type { Step } from './step.ts';
export { REPLICA_TYPE, type Template } from './template.ts';
