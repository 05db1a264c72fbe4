/**
 * The router presents all groups as one database. Every node runs one, and each accepts any request.
 *
 * In: reads, writes, pages and transactions on tables (`Database`).
 * Out: their outcome, or a `Failure`.
 * Assumed: a `Cluster` that reaches the nodes and whose promises never reject.
 * Promised: a write takes effect at most once, however often it is sent (S1). Its outcome is never
 * guessed: with `unavailable`, it may have taken effect or not. A consistent read is linearizable
 * (D1, R6). A table that the controller has is found even if the map of this node is old.
 *
 * `ClusterClient` has the loop that retries every request, and knows which node leads which group. A new kind of request is a
 * `RetriedRequest`: it sends one attempt and interprets the reply.
 */
export {
  type ClientAttempt,
  FINGERPRINT_BYTES,
  memberAttempt,
  TRANSACTION_BYTES_MAX,
  tokenOf,
} from '../../state/store/index.ts';
export { asStep, CallRegistry, withReceiptNote } from './call-registry.ts';
export { ClusterCatalogue } from './catalogue.ts';
export type { Cluster } from './cluster.ts';
export { ClusterClient } from './cluster-client.ts';
export { ControllerClient } from './controller-client.ts';
export { Fence } from './fence.ts';
export { whenDelivered } from './indexes/delivery-request.ts';
export { heldIndexesOf, heldSiblingIndexes } from './indexes/held-indexes.ts';
export { awaitMapEverywhere } from './map-spread.ts';
export { onlyPartition } from './page-parts.ts';
export { Router } from './router.ts';
export { RoutingTable } from './routing-table.ts';
export { COMMAND_BYTES_MAX, COMMAND_TOO_LARGE, SUPERSEDED, UNAVAILABLE } from './shard-request.ts';
export { mapSettled } from './table-settled.ts';
export { isUnchanged, readRound, type SeenItem } from './transactions/read-round.ts';
export { TransactionResolver } from './transactions/transaction-resolver.ts';
export type {
  AlterTableOutcome,
  AttemptOnTable,
  BatchWrite,
  CancellationReason,
  Catalogue,
  CreateTableOutcome,
  Database,
  DeleteTableOutcome,
  Failure,
  Found,
  ItemAction,
  ItemAddress,
  Origin,
  Page,
  ReadTogetherOutcome,
  SegmentBounds,
  SetPolicyOutcome,
  Streams,
  TableStatistics,
  TagTableOutcome,
  TransactionIdentity,
  TransactionOutcome,
  UsedKey,
  Waiter,
  Written,
} from './types.ts';
export { newUuid } from './uuid.ts';
