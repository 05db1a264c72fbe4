import { isRead, isUnsent, OutcomeUnknownError } from '../client/index.ts';

/**
 * - `batch`: a write that may succeed in part. A copy could apply what the response calls unprocessed, so only a failover makes one.
 * - `other`: an operation on tables or backups. It is never copied.
 * - `anonymous`: a change without an invocation id, of which each attempt counts. It is neither copied nor given up.
 */
export type OperationKind = 'read' | 'write' | 'batch' | 'other' | 'anonymous';

const WRITE = /^((Put|Update|Delete)Item|TransactWriteItems|Execute(Statement|Transaction))$/;
const BATCH = /^Batch(WriteItem|ExecuteStatement)$/;

/** `target` is the header X-Amz-Target. */
export function operationKind(target: string): OperationKind {
  const name = target.slice(target.indexOf('.') + 1);
  if (isRead(name)) return 'read';
  if (WRITE.test(name)) return 'write';
  return BATCH.test(name) ? 'batch' : 'other';
}

/**
 * - `unsent`: there was no connection to the node that was meant. `lost`: it broke, and the request may have taken effect.
 * - `server`: a status of 500 or more, or a timeout. Overload causes both, so they are left to the SDK's backoff and retry quota.
 * - `retryable`: this attempt was refused, which says nothing about the others.
 * - `rejected`: the endpoint does not accept this client's signature, or has no such API. Another node may.
 * - `condition`: the outcome of a write, which all its attempts share. `final`: anything else.
 */
export type ErrorKind =
  'unsent' | 'lost' | 'server' | 'retryable' | 'rejected' | 'condition' | 'final';

/** The SDK gives this name to the error of an aborted call, and does not retry it. */
export function abortError(message: string, cause?: unknown): Error {
  return Object.assign(new Error(message, { cause }), { name: 'AbortError' });
}

const RETRYABLE =
  /^(Throttling|ProvisionedThroughputExceeded|(Request)?LimitExceeded|TransactionInProgress|TransactionConflict|ReplicatedWriteConflict)/;
const REJECTED = /^(InvalidSignature|UnrecognizedClient|ExpiredToken)/;
const REJECTED_STATUSES = [401, 403, 404, 405];
const CONDITION = /^(ConditionalCheckFailed|TransactionCanceled|DuplicateItem)/;
const NETWORK_CODE = /^(E(?!RR_)[A-Z_]+$|HPE_|ERR_(TLS|SSL|SOCKET|STREAM)_|UND_ERR_)|CERT/;

interface SdkError {
  readonly name?: string;
  readonly code?: unknown;
  readonly cause?: { readonly code?: unknown };
  readonly $metadata?: { readonly httpStatusCode?: number };
}

export function errorKind(error: unknown): ErrorKind {
  const { name = '', cause, code = cause?.code, $metadata }: SdkError = Object(error);
  const status = $metadata?.httpStatusCode ?? 0;
  if (name === 'AbortError') return 'final';
  if (error instanceof OutcomeUnknownError) return 'retryable';
  if (isUnsent(error)) return 'unsent';
  // The SDK also gives this name to a reset connection, which keeps its code.
  if (name === 'TimeoutError' && (code === undefined || code === 'ETIMEDOUT')) return 'server';
  if (typeof code === 'string' && NETWORK_CODE.test(code)) return 'lost';
  if (status >= 500) return 'server';
  if (RETRYABLE.test(name) || status === 408 || status === 429) return 'retryable';
  if (REJECTED.test(name) || REJECTED_STATUSES.includes(status)) return 'rejected';
  return CONDITION.test(name) ? 'condition' : 'final';
}
