import type { TableStatistics } from '../../../cluster/router/index.ts';
import {
  type GlobalIndexSpec,
  type IndexProjection,
  type IndexThroughput,
  type KeyAttribute,
  type Table,
  type TableId,
  visibleStatus,
} from '../../../state/controller/index.ts';
import type { ArnScope } from '../../policy/index.ts';
import { tableArn } from '../arn.ts';
import { indexedAttributes, keyAttributes } from '../key-attributes.ts';
import { streamArn, streamLabel } from '../stream-names.ts';
import { warmUnits } from '../warm-throughput.ts';
import { describeReplicas } from './replica-descriptions.ts';

/** The counts of a table and its indexes, while the table can be used. */
export interface TableCounts {
  readonly table: TableStatistics;
  /** Keyed by the ids of the indexes. Indexes that are being created or deleted are left out. */
  readonly indexes: ReadonlyMap<TableId, TableStatistics>;
  /** In the order of the local indexes. */
  readonly local: readonly TableStatistics[];
}

/**
 * TableDescription as JSON.stringify takes it. `counted` is undefined while the table is being
 * created. Without `startOfDay`, no decreases of throughput are counted.
 */
export function describeTable(
  arnScope: ArnScope,
  record: Table,
  counted: TableCounts | undefined,
  startOfDay?: () => number,
): object {
  // A table that is being restored gets its global indexes when it has its items.
  const planned = record.restore?.globalIndexes ?? [];
  const table =
    planned.length > 0 ? { ...record, spec: { ...record.spec, globalIndexes: planned } } : record;
  const { partitionKey, localIndexes } = table.spec;
  const ofKind = (isVector: boolean) => {
    const indexes = table.spec.globalIndexes?.filter(({ vector }) => !!vector === isVector);
    return indexes?.length ? indexes : undefined;
  };
  const historyOf = (id: TableId) => {
    const { increasedAt, decreasedAt = [] } = table.throughputHistory?.[id] ?? {};
    const last = decreasedAt.at(-1);
    return {
      LastIncreaseDateTime: increasedAt && seconds(increasedAt),
      LastDecreaseDateTime: last && seconds(last),
      NumberOfDecreasesToday: decreasedAt.filter((time) => startOfDay && time >= startOfDay())
        .length,
    };
  };
  const definitions = new Map(indexedAttributes(table).map((key) => [key.name, key]));
  return {
    AttributeDefinitions: Array.from(definitions.values(), ({ name, type }) => ({
      AttributeName: name,
      AttributeType: type,
    })),
    KeySchema: describeKey(keyAttributes(table)),
    LocalSecondaryIndexes: localIndexes?.map(({ name, sortKey, projection }, position) => ({
      IndexName: name,
      KeySchema: describeKey([partitionKey, sortKey]),
      Projection: describeProjection(projection),
      ...describeContent(arnScope, table, name, counted?.local[position]),
    })),
    GlobalSecondaryIndexes: ofKind(false)?.map((index) => ({
      IndexName: index.name,
      KeySchema: describeKey(index.partitionKey, index.sortKey),
      Projection: describeProjection(index.projection),
      ...describeStatus(table, index),
      ProvisionedThroughput: { ...describeThroughput(index.throughput), ...historyOf(index.table) },
      OnDemandThroughput: describeMaximum(index.throughput.onDemandMaximum),
      WarmThroughput: describeWarmThroughput(table, index.throughput),
      ...describeContent(arnScope, table, index.name, counted?.indexes.get(index.table)),
    })),
    VectorIndexes: ofKind(true)?.map((index) => ({
      ...describeVectorIndex(index),
      ...describeStatus(table, index),
      ...describeContent(arnScope, table, index.name, counted?.indexes.get(index.table)),
    })),
    CreationDateTime: seconds(table.createdAt),
    RestoreSummary: describeOrigin(arnScope, table),
    ...describeRest(arnScope, table, counted?.table),
    ProvisionedThroughput: { ...describeThroughput(table.spec), ...historyOf(table.id) },
    ...describeReplicas(arnScope, table),
  };
}

/** The definition of a vector index, as CreateTable takes it. */
export function describeVectorIndex({
  name,
  partitionKey,
  projection,
  vector,
}: GlobalIndexSpec): object {
  const schema = [
    ...partitionKey.map((key) => [key.name, 'HASH']),
    ...(vector?.filters ?? []).map((key) => [key.name, 'INLINE_FILTER']),
  ].map(([AttributeName, SearchSchemaElementType]) => ({ AttributeName, SearchSchemaElementType }));
  return {
    IndexName: name,
    VectorAttribute: { AttributeName: vector?.attribute },
    SearchSchema: schema.length > 0 ? schema : undefined,
    Projection: describeProjection(projection),
    Dimensions: vector?.dimensions,
    DistanceFunction: vector?.distance,
  };
}

/** `Backfilling` is there while the index gets the items that were there before it. */
function describeStatus({ status }: Table, { filled, isDeleted }: GlobalIndexSpec): object {
  if (isDeleted) return { IndexStatus: 'DELETING' };
  if (filled) return { IndexStatus: 'CREATING', Backfilling: filled.length > 0 };
  return { IndexStatus: status };
}

function describeOrigin(arnScope: ArnScope, { origin, restore }: Table): object | undefined {
  if (!origin) return undefined;
  const source = tableArn(arnScope, origin.tableName);
  return {
    SourceBackupArn: origin.backup && `${source}/backup/${origin.backup}`,
    SourceTableArn: source,
    RestoreDateTime: seconds(origin.time),
    RestoreInProgress: restore !== undefined,
  };
}

function describeProjection(projection: IndexProjection): object {
  return {
    ProjectionType: projection.kind,
    NonKeyAttributes: projection.kind === 'INCLUDE' ? projection.names : undefined,
  };
}

function describeContent(
  arnScope: ArnScope,
  { spec }: Table,
  index: string,
  statistics: TableStatistics | undefined,
): object {
  return {
    IndexSizeBytes: statistics?.bytes ?? 0,
    ItemCount: statistics?.items ?? 0,
    IndexArn: `${tableArn(arnScope, spec.name)}/index/${index}`,
  };
}

/** Without `sort`, the first attribute is the partition key and the second one the sort key. */
export function describeKey(
  keys: readonly KeyAttribute[],
  sort?: readonly KeyAttribute[],
): readonly object[] {
  const [partition, rest] = sort ? [keys, sort] : [keys.slice(0, 1), keys.slice(1)];
  return [
    ...partition.map(({ name }) => ({ AttributeName: name, KeyType: 'HASH' })),
    ...rest.map(({ name }) => ({ AttributeName: name, KeyType: 'RANGE' })),
  ];
}

function describeThroughput({
  readCapacity,
  writeCapacity,
}: Pick<IndexThroughput, 'readCapacity' | 'writeCapacity'>): object {
  return {
    NumberOfDecreasesToday: 0,
    ReadCapacityUnits: readCapacity,
    WriteCapacityUnits: writeCapacity,
  };
}

function describeMaximum(maximum: IndexThroughput['onDemandMaximum']): object | undefined {
  return maximum && { MaxReadRequestUnits: maximum.read, MaxWriteRequestUnits: maximum.write };
}

/** The response of DeleteTable, which leaves out the key and the time of creation. */
export function describeDeletedTable(arnScope: ArnScope, table: Table): object {
  return { ...describeRest(arnScope, table, undefined), TableStatus: 'DELETING' };
}

function describeRest(
  arnScope: ArnScope,
  table: Table,
  statistics: TableStatistics | undefined,
): object {
  const { spec, latestStream } = table;
  return {
    TableName: spec.name,
    TableStatus: visibleStatus(table),
    ProvisionedThroughput: describeThroughput(spec),
    TableSizeBytes: statistics?.bytes ?? 0,
    ItemCount: statistics?.items ?? 0,
    TableArn: tableArn(arnScope, spec.name),
    TableId: table.uuid,
    BillingModeSummary:
      spec.billingMode === 'PAY_PER_REQUEST' || spec.onDemandSince !== undefined
        ? {
            BillingMode: spec.billingMode,
            LastUpdateToPayPerRequestDateTime: seconds(spec.onDemandSince ?? table.createdAt),
          }
        : undefined,
    TableClassSummary:
      spec.tableClass === 'STANDARD' && !spec.namesTableClass
        ? undefined
        : { TableClass: spec.tableClass },
    StreamSpecification: spec.stream && { StreamEnabled: true, StreamViewType: spec.stream },
    LatestStreamLabel: latestStream && streamLabel(latestStream),
    LatestStreamArn: latestStream && streamArn(arnScope, { ...latestStream, tableName: spec.name }),
    DeletionProtectionEnabled: spec.deletionProtection,
    SSEDescription: spec.encryption && {
      Status: 'ENABLED',
      SSEType: spec.encryption.type,
      KMSMasterKeyArn: kmsKeyArn(arnScope, spec.encryption.key ?? DEFAULT_KMS_KEY),
    },
    OnDemandThroughput: describeMaximum(spec.onDemandMaximum),
    WarmThroughput: describeWarmThroughput(table, spec),
  };
}

export const DEFAULT_KMS_KEY = 'alias/aws/dynamodb';

/** A key may be named by its ARN, its alias or its id. */
export function kmsKeyArn({ region, account }: ArnScope, key: string): string {
  if (key.startsWith('arn:')) return key;
  const resource = key.startsWith('alias/') ? key : `key/${key}`;
  return `arn:aws:kms:${region}:${account}:${resource}`;
}

/** Every table has a WarmThroughput, since Terraform waits until its status is ACTIVE. */
function describeWarmThroughput({ spec, status }: Table, throughput: IndexThroughput): object {
  const { read, write } = warmUnits(spec.billingMode, throughput);
  return {
    ReadUnitsPerSecond: read,
    WriteUnitsPerSecond: write,
    Status: status === 'CREATING' ? 'UPDATING' : status,
  };
}

function seconds(milliseconds: number): number {
  return milliseconds / 1000;
}
