import type { DynamoDbAction } from '../policy/index.ts';
import type { Access } from './call.ts';
import { ABSENT_FROM_ACCOUNT, ABSENT_FROM_TABLES } from './operations/absent-features.ts';
import {
  createBackup,
  deleteBackup,
  describeBackup,
  listBackups,
  restoreTableFromBackup,
} from './operations/backups.ts';
import { batchExecuteStatement } from './operations/batch-execute-statement.ts';
import { batchGetItem } from './operations/batch-get-item.ts';
import { batchWriteItem } from './operations/batch-write-item.ts';
import {
  cancelBulkOperation,
  describeBulkOperation,
  listBulkOperations,
  startBulkPutItems,
} from './operations/bulk-operations.ts';
import { checkTable } from './operations/check-table.ts';
import {
  describeContinuousBackups,
  restoreTableToPointInTime,
  updateContinuousBackups,
} from './operations/continuous-backups.ts';
import {
  describeContributorInsights,
  listContributorInsights,
  updateContributorInsights,
} from './operations/contributor-insights.ts';
import { createTable } from './operations/create-table.ts';
import { deleteItem } from './operations/delete-item.ts';
import { deleteTable } from './operations/delete-table.ts';
import { describeEndpoints } from './operations/describe-endpoints.ts';
import { describeLimits } from './operations/describe-limits.ts';
import { describeStream } from './operations/describe-stream.ts';
import { describeTable } from './operations/describe-table.ts';
import { executeStatement } from './operations/execute-statement.ts';
import { executeTransaction } from './operations/execute-transaction.ts';
import { describeExport, exportTableToPointInTime, listExports } from './operations/exports.ts';
import { getItem } from './operations/get-item.ts';
import { getRecords } from './operations/get-records.ts';
import { getShardIterator } from './operations/get-shard-iterator.ts';
import { describeImport, importTable, listImports } from './operations/imports.ts';
import { listChanges } from './operations/list-changes.ts';
import { listStreams } from './operations/list-streams.ts';
import { listTables } from './operations/list-tables.ts';
import { listTagsOfResource } from './operations/list-tags-of-resource.ts';
import { putItem } from './operations/put-item.ts';
import { query, queryIndex } from './operations/query.ts';
import { replaceItem } from './operations/replace-item.ts';
import {
  deleteResourcePolicy,
  getResourcePolicy,
  putResourcePolicy,
} from './operations/resource-policies.ts';
import { scan } from './operations/scan.ts';
import { searchVectors } from './operations/search-vectors.ts';
import { tagResource } from './operations/tag-resource.ts';
import { describeTimeToLive, updateTimeToLive } from './operations/time-to-live.ts';
import { transactGetItems } from './operations/transact-get-items.ts';
import { transactWriteItems } from './operations/transact-write-items.ts';
import { untagResource } from './operations/untag-resource.ts';
import { updateItem } from './operations/update-item.ts';
import { updateTable } from './operations/update-table.ts';
import type { Operation } from './request/operation.ts';

/**
 * - `built`: does what DynamoDB does, with the exceptions in `notes`.
 * - `empty`: responds as for an account that uses nothing of the feature.
 * - `later`: refused with a ValidationException that names docs/compatibility.md.
 */
export type OperationState = 'built' | 'empty' | 'later';

/** The properties of an operation that the surrounding layers need before its body is read. */
export interface OperationTraits {
  /** The prefix of its X-Amz-Target in AWS's SDKs. Flotilla accepts both prefixes for every operation. */
  readonly service: (typeof SERVICES)[number];
  /** Whether it can change something. For statements of PartiQL, only parsing tells whether one does. */
  readonly mayChange: boolean;
  /** The class under which it is admitted. Operations of the class `control` concern tables and the account, and all others items. */
  readonly admission: 'single' | 'batch-read' | 'batch-write' | 'archive' | 'control';
  /** Whether its response may have 1 MB or more. */
  readonly hasLongResponse: boolean;
}

export interface OperationEntry extends OperationTraits {
  readonly name: string;
  readonly state: OperationState;
  readonly notes: string;
  readonly access: Access;
  /** Undefined if, and only if, the state is `later`. */
  readonly operation: Operation | undefined;
}

export const SERVICES = ['DynamoDB_20120810', 'DynamoDBStreams_20120810'] as const;

/** The traits and rights of an operation. Unless they say otherwise, its only action has its own name. */
type Kind = OperationTraits & Pick<Access, 'scope'> & Partial<Access>;

const DESCRIBE: Kind = {
  service: 'DynamoDB_20120810',
  scope: 'tables',
  mayChange: false,
  admission: 'control',
  hasLongResponse: false,
};
const MANAGE: Kind = { ...DESCRIBE, mayChange: true };
const ACCOUNT: Kind = { ...DESCRIBE, scope: 'account' };
const STREAMS: Kind = { ...DESCRIBE, service: 'DynamoDBStreams_20120810' };
const READ: Kind = { ...DESCRIBE, admission: 'single' };
const READ_MANY: Kind = { ...READ, hasLongResponse: true };
const WRITE: Kind = { ...READ, mayChange: true };
const STATEMENTS: Kind = {
  ...WRITE,
  hasLongResponse: true,
  actions: ['PartiQLSelect', 'PartiQLInsert', 'PartiQLUpdate', 'PartiQLDelete'],
};

const LEGACY = 'Legacy parameters are translated into expressions.';
const OF_STREAMS = 'See [Streams](streams.md).';
const OF_BACKUPS = 'See [Backup and restore](backup.md).';
const OF_BUCKETS = 'See [Exports and imports in buckets](buckets.md).';
const OF_INSIGHTS = 'The setting is kept, and has no effect.';
const PARTIQL = 'PartiQL, as described below.';

function entry(
  name: string,
  state: OperationState,
  { scope, actions = [name as DynamoDbAction], enclosing, ...traits }: Kind,
  operation?: Operation,
  notes = '',
): OperationEntry {
  const access = { scope, actions, ...(enclosing && { enclosing }) };
  return { ...traits, name, state, notes, access, operation };
}

function built(operation: Operation, kind: Kind, notes?: string): OperationEntry {
  return entry(operation.name, 'built', kind, operation, notes);
}

function transaction(operation: Operation, kind: Kind, notes?: string): OperationEntry {
  return built(operation, { ...kind, enclosing: operation.name }, notes);
}

function empty(operations: readonly Operation[], kind: Kind): OperationEntry[] {
  return operations.map((operation) => entry(operation.name, 'empty', kind, operation));
}

/**
 * Every operation that DynamoDB has, whether Flotilla has it or not. A new one needs a file in operations/ and a row here. Requests,
 * rights, admission, the audit log, metrics, random tests and docs/compatibility.md follow from this table.
 */
export const OPERATIONS: readonly OperationEntry[] = [
  built(batchExecuteStatement, STATEMENTS, PARTIQL),
  built(batchGetItem, { ...READ_MANY, admission: 'batch-read' }),
  built(batchWriteItem, { ...WRITE, admission: 'batch-write' }),
  built(cancelBulkOperation, MANAGE, OF_BUCKETS),
  built(createBackup, MANAGE, OF_BACKUPS),
  built(createTable, MANAGE),
  built(deleteBackup, MANAGE, OF_BACKUPS),
  built(deleteItem, WRITE, LEGACY),
  built(deleteResourcePolicy, MANAGE),
  built(deleteTable, MANAGE),
  built(describeBackup, DESCRIBE, OF_BACKUPS),
  built(describeBulkOperation, DESCRIBE, OF_BUCKETS),
  built(describeContinuousBackups, DESCRIBE, OF_BACKUPS),
  built(describeContributorInsights, DESCRIBE, OF_INSIGHTS),
  built(describeEndpoints, ACCOUNT, 'Names the node that was asked.'),
  built(describeExport, DESCRIBE, OF_BUCKETS),
  built(describeImport, DESCRIBE, OF_BUCKETS),
  built(describeLimits, ACCOUNT, "AWS's default quotas; none is enforced."),
  built(describeStream, STREAMS, OF_STREAMS),
  built(describeTable, DESCRIBE),
  built(describeTimeToLive, DESCRIBE),
  built(executeStatement, STATEMENTS, PARTIQL),
  transaction(executeTransaction, STATEMENTS, PARTIQL),
  built(exportTableToPointInTime, MANAGE, OF_BUCKETS),
  built(getItem, READ, LEGACY),
  built(getRecords, { ...STREAMS, admission: 'single', hasLongResponse: true }, OF_STREAMS),
  built(getResourcePolicy, DESCRIBE),
  built(getShardIterator, STREAMS, OF_STREAMS),
  built(importTable, MANAGE, OF_BUCKETS),
  built(listBackups, ACCOUNT, OF_BACKUPS),
  built(listBulkOperations, DESCRIBE, OF_BUCKETS),
  built(listContributorInsights, ACCOUNT, OF_INSIGHTS),
  built(listExports, ACCOUNT, OF_BUCKETS),
  built(listImports, ACCOUNT, OF_BUCKETS),
  built(listStreams, { ...STREAMS, scope: 'account' }, OF_STREAMS),
  built(listTables, ACCOUNT),
  built(listTagsOfResource, DESCRIBE),
  built(putItem, WRITE, LEGACY),
  built(putResourcePolicy, MANAGE, 'It has an effect only with [authentication](policies.md).'),
  built(query, READ_MANY, LEGACY),
  built(restoreTableFromBackup, MANAGE, OF_BACKUPS),
  built(restoreTableToPointInTime, MANAGE, OF_BACKUPS),
  built(scan, READ_MANY, LEGACY),
  built(searchVectors, READ_MANY, 'The search is [exact](vectors.md).'),
  built(startBulkPutItems, { ...MANAGE, actions: ['BulkPutItems'] }, OF_BUCKETS),
  built(tagResource, MANAGE),
  transaction(transactGetItems, { ...READ_MANY, actions: ['GetItem'] }),
  transaction(transactWriteItems, {
    ...WRITE,
    actions: ['PutItem', 'UpdateItem', 'DeleteItem', 'ConditionCheckItem'],
  }),
  built(untagResource, MANAGE),
  built(updateContinuousBackups, MANAGE, OF_BACKUPS),
  built(updateContributorInsights, MANAGE, OF_INSIGHTS),
  built(updateItem, WRITE, LEGACY),
  built(updateTable, MANAGE),
  built(updateTimeToLive, MANAGE, 'Items are deleted [within seconds](ttl.md).'),
  ...empty(ABSENT_FROM_ACCOUNT, ACCOUNT),
  ...empty(ABSENT_FROM_TABLES, DESCRIBE),
  entry('DescribeKinesisStreamingDestination', 'later', DESCRIBE),
  ...[
    'CreateGlobalTable',
    'DisableKinesisStreamingDestination',
    'EnableKinesisStreamingDestination',
    'UpdateGlobalTable',
    'UpdateGlobalTableSettings',
    'UpdateKinesisStreamingDestination',
    'UpdateTableReplicaAutoScaling',
  ].map((name) => entry(name, 'later', MANAGE)),
];

/** The operations that DynamoDB lacks, and that only Flotilla's own commands send. They need the rights of DynamoDB's actions. */
export const OWN_OPERATIONS: readonly OperationEntry[] = [
  built(checkTable, { ...DESCRIBE, actions: ['DescribeTable'] }),
  built(listChanges, { ...READ_MANY, admission: 'archive', actions: ['ExportTableToPointInTime'] }),
  built(queryIndex, { ...READ_MANY, actions: ['Query'] }),
  built(replaceItem, { ...WRITE, actions: ['PutItem', 'DeleteItem'] }),
];

const READING_ACTIONS: ReadonlySet<string> = new Set([
  ...OPERATIONS.flatMap(({ mayChange, access }) => (mayChange ? [] : access.actions)),
  'ConditionCheckItem',
  'PartiQLSelect',
]);

/** Whether an action may change something. Every action that is not known to be read-only counts. */
export function isChanging(action: string): boolean {
  return !READING_ACTIONS.has(action);
}
