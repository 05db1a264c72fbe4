import { PolicyError } from './json.ts';
import { matches, type Pattern, patternOf } from './pattern.ts';
import { isOtherService } from './resources.ts';

/** The actions of DynamoDB that every build knows, without the prefix `dynamodb:`. Source: the Service Authorization Reference of AWS. */
export const DYNAMODB_ACTIONS = [
  'BatchGetItem',
  'BatchWriteItem',
  'ConditionCheckItem',
  'CreateBackup',
  'CreateGlobalTable',
  'CreateTable',
  'CreateTableReplica',
  'DeleteBackup',
  'DeleteItem',
  'DeleteResourcePolicy',
  'DeleteTable',
  'DeleteTableReplica',
  'DescribeBackup',
  'DescribeBulkOperation',
  'DescribeContinuousBackups',
  'DescribeContributorInsights',
  'DescribeEndpoints',
  'DescribeExport',
  'DescribeGlobalTable',
  'DescribeGlobalTableSettings',
  'DescribeImport',
  'DescribeKinesisStreamingDestination',
  'DescribeLimits',
  'DescribeReservedCapacity',
  'DescribeReservedCapacityOfferings',
  'DescribeStream',
  'DescribeTable',
  'DescribeTableReplicaAutoScaling',
  'DescribeTimeToLive',
  'DisableKinesisStreamingDestination',
  'EnableKinesisStreamingDestination',
  'ExportTableToPointInTime',
  'GetItem',
  'GetRecords',
  'GetResourcePolicy',
  'GetShardIterator',
  'ImportTable',
  'ListBackups',
  'ListBulkOperations',
  'ListContributorInsights',
  'ListExports',
  'ListGlobalTables',
  'ListImports',
  'ListStreams',
  'ListTables',
  'ListTagsOfResource',
  'PartiQLDelete',
  'PartiQLInsert',
  'PartiQLSelect',
  'PartiQLUpdate',
  'PutItem',
  'PutResourcePolicy',
  'Query',
  'RestoreTableFromBackup',
  'RestoreTableToPointInTime',
  'Scan',
  'TagResource',
  'UntagResource',
  'UpdateContinuousBackups',
  'UpdateContributorInsights',
  'UpdateGlobalTable',
  'UpdateGlobalTableSettings',
  'UpdateItem',
  'UpdateKinesisStreamingDestination',
  'UpdateTable',
  'UpdateTableReplicaAutoScaling',
  'UpdateTimeToLive',
] as const;

/** The other actions that a policy may name. They include the operations that are authorized by the actions of their members. */
export const FURTHER_ACTIONS = [
  'AssociateTableReplica',
  'BatchExecuteStatement',
  'BulkPutItems',
  'CancelBulkOperation',
  'CreateGlobalTableWitness',
  'DeleteGlobalTableWitness',
  'ExecuteStatement',
  'ExecuteTransaction',
  'GetAbacStatus',
  'InjectError',
  'PurchaseReservedCapacityOfferings',
  'ReadDataForReplication',
  'ReplicateSettings',
  'RestoreTableFromAwsBackup',
  'SearchVectors',
  'StartAwsBackupJob',
  'StartBulkOperation',
  'StartBulkPutItems',
  'TransactGetItems',
  'TransactWriteItems',
  'UpdateAbacStatus',
  'UpdateGlobalTableVersion',
  'WriteDataForReplication',
] as const;

export type DynamoDbAction = (typeof DYNAMODB_ACTIONS)[number] | 'BulkPutItems' | 'SearchVectors';

/** The actions of administration, without the prefix `flotilla:`. */
export const ADMIN_ACTIONS = [
  'ChangeCluster',
  'ChangeKeys',
  'CheckIndexes',
  'GetMetrics',
  'GetStatus',
  'ListKeys',
  'OverrideResourcePolicy',
] as const;

export type AdminAction = (typeof ADMIN_ACTIONS)[number];

export const BACKUP_ACTIONS = [
  'DeleteBackups',
  'ListBackups',
  'RestoreBackups',
  'TakeBackups',
] as const;

export type BackupAction = (typeof BACKUP_ACTIONS)[number];

/** The action that lets another region replicate a table to this one. */
export const REPLICATE = 'flotilla:Replicate';

/** Exports and imports need these actions of another service. */
export const BUCKET_ACTIONS = ['s3:GetObject', 's3:PutObject'] as const;

export type BucketAction = (typeof BUCKET_ACTIONS)[number];

/** Trust policies allow these actions. The policy of a key or a role can only deny them. */
export const TRUST_ACTIONS = [
  'sts:AssumeRole',
  'sts:AssumeRoleWithWebIdentity',
  'sts:TagSession',
] as const;

export type TrustAction = (typeof TRUST_ACTIONS)[number];

const ACTIONS = [
  ...DYNAMODB_ACTIONS.map((action) => `dynamodb:${action.toLowerCase()}`),
  ...ADMIN_ACTIONS.map((action) => `flotilla:${action.toLowerCase()}`),
  ...FURTHER_ACTIONS.map((action) => `dynamodb:${action.toLowerCase()}`),
  ...BACKUP_ACTIONS.map((action) => `flotilla:${action.toLowerCase()}`),
  REPLICATE.toLowerCase(),
];

/**
 * The pattern for an `Action`, in lower case. Undefined if it is one of another service that has no effect. Any other action that can match nothing is refused,
 * because a Deny with it would protect nothing.
 */
export function actionPattern(text: string): Pattern | undefined {
  const lower = text.toLowerCase();
  const pattern = patternOf(lower);
  if (ACTIONS.some((action) => matches(pattern, action))) return pattern;
  if (isOfOtherService(lower)) return isOfBuckets(lower) || isOfRoles(lower) ? pattern : undefined;
  throw new PolicyError(`The action ${text} is unknown`);
}

export function isOfOtherService(action: string): boolean {
  return isOtherService(/^([^:]+):[\w*?-]+$/.exec(action.toLowerCase())?.[1] ?? '');
}

export function isOfRoles(action: string): boolean {
  return trustActionsMatching(action).length > 0;
}

export function trustActionsMatching(action: string): TrustAction[] {
  const pattern = patternOf(action.toLowerCase());
  return TRUST_ACTIONS.filter((one) => matches(pattern, one.toLowerCase()));
}

export function isOfBuckets(action: string): boolean {
  const pattern = patternOf(action.toLowerCase());
  return BUCKET_ACTIONS.some((one) => matches(pattern, one.toLowerCase()));
}
