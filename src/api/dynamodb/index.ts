/**
 * The DynamoDB API as a function of a request and the database. It uses no sockets.
 *
 * The folders are the steps of a request: decode/ (JSON to typed parameters, by declarations that
 * also state the constraints) → validate/ (constraints, all counted in one message) → expression/
 * and legacy/ (to the trees of item/expression.ts) → plan/ (keys, ranges, questions to the
 * database) → operations/ (one file each, with its parameters and its run) → encode/. The
 * statements of partiql/ become the same trees and plans. As soon as an operation has found its
 * table, it asks access/ whether the caller may do this, for each item of the request. It does its work
 * within the limits of the caller and the table, and charges for it (plan/charges.ts).
 *
 * After `decode` and `check` the parameters are what their declaration says, and no later step
 * validates them again. Every error that a client sees is in the table of errors.ts. Anything else
 * that is thrown is a broken invariant, and `handle` rejects with it. Input is bounded: the body by
 * http/, and JSON depth, expression length, operators and nesting here.
 */

export { mayScanKeys } from './access/may-scan-keys.ts';
export { replicationGate } from './access/regions.ts';
export { defaultArn, tableArn, tableNameOfArn } from './arn.ts';
export { AuditTrail } from './audit-trail.ts';
export { ApiJobGuard } from './backups/job-guard.ts';
export { BatchReads } from './batch-reads.ts';
export type { ApiContext } from './call.ts';
export { CapacityLeases } from './capacity-leases.ts';
export { isTableName } from './decode/table-name.ts';
export { DEFAULT_KMS_KEY, kmsKeyArn } from './encode/table-description.ts';
export { ApiError, ERRORS, type ErrorName, shortErrorName } from './errors.ts';
export { conjunctsOf } from './expression/condition-paths.ts';
export { keyEqualitiesOf } from './expression/key-equalities.ts';
export { type ApiRequest, type ApiResponse, errorResponse, handle, operationOf } from './handle.ts';
export { withKeyRates } from './key-rates.ts';
export { ITERATOR_EXPIRED, ITERATOR_LIFE_MS } from './operations/get-records.ts';
export { isChanging, OPERATIONS } from './operations.ts';
export { sortConditionOf } from './partiql/alternatives.ts';
export { partitionKeyValues } from './partiql/key-reads.ts';
export { valuesFor } from './partiql/key-values.ts';
export { requestOf } from './partiql/requests.ts';
export { summaryOf } from './partiql/summary.ts';
export { PAGE_ITEMS_MIN } from './plan/page-limits.ts';
export { attemptNumber, mayBeRetry } from './plan/retry-token.ts';
export { type EarlierItem, ReadProbe, type ReadReport } from './read-probe.ts';
export { tableNamedIn } from './request/named-table.ts';
export { decodeIterator, END_POSITION } from './stream-names.ts';
export { cancellation, errorFor } from './transactions/cancellation.ts';
