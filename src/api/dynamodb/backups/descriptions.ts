import type { BackupEntry, FoundBackup } from '../../../cluster/backups/index.ts';
import type { ArnScope } from '../../policy/index.ts';
import { tableArn } from '../arn.ts';
import { describeTable, describeVectorIndex } from '../encode/table-description.ts';
import type { Units } from '../plan/throughput.ts';
import { backupArn } from './calls.ts';

export function describeBackupDetails(
  arnScope: ArnScope,
  entry: BackupEntry,
  status: string = entry.status,
): object {
  return {
    BackupArn: backupArn(arnScope, entry),
    BackupName: entry.name,
    BackupSizeBytes: entry.bytes,
    BackupStatus: status,
    BackupType: entry.type,
    BackupCreationDateTime: entry.time / 1000,
    BackupExpiryDateTime: entry.expiresAt && entry.expiresAt / 1000,
  };
}

export function describeBackupSummary(arnScope: ArnScope, entry: BackupEntry): object {
  const { tableName, uuid } = entry;
  return {
    TableName: tableName,
    TableId: uuid,
    TableArn: tableArn(arnScope, tableName),
    ...describeBackupDetails(arnScope, entry),
  };
}

/** BackupDescription. Most of it is picked from the description of the table as it was. */
export function describeFoundBackup(
  arnScope: ArnScope,
  backup: FoundBackup,
  status?: string,
): object {
  const { uuid, createdAt, spec } = backup.definition;
  const table = describeTable(
    arnScope,
    { id: 0, spec, status: 'ACTIVE', createdAt, uuid, deletion: '', shards: [] },
    undefined,
  ) as Readonly<Record<string, unknown>>;
  const picked = (from: object, ...names: readonly string[]) =>
    Object.fromEntries(Object.entries(from).filter(([name]) => names.includes(name)));
  const units = ({ readCapacity, writeCapacity }: Units) => ({
    ReadCapacityUnits: readCapacity,
    WriteCapacityUnits: writeCapacity,
  });
  const indexes = (member: string) =>
    (table[member] as readonly object[] | undefined)?.map((index) =>
      picked(index, 'IndexName', 'KeySchema', 'Projection', 'OnDemandThroughput'),
    );
  const { globalIndexes = [] } = spec;
  const ordinary = globalIndexes.filter(({ vector }) => !vector);
  const vectors = globalIndexes.filter(({ vector }) => vector);
  return {
    BackupDetails: describeBackupDetails(arnScope, backup, status),
    SourceTableDetails: {
      ...picked(table, 'TableName', 'TableId', 'TableArn', 'KeySchema', 'OnDemandThroughput'),
      TableSizeBytes: backup.bytes,
      ItemCount: backup.items,
      TableCreationDateTime: createdAt / 1000,
      ProvisionedThroughput: units(spec),
      BillingMode: spec.billingMode,
    },
    SourceTableFeatureDetails: {
      LocalSecondaryIndexes: indexes('LocalSecondaryIndexes'),
      GlobalSecondaryIndexes: indexes('GlobalSecondaryIndexes')?.map((index, i) => ({
        ...index,
        ProvisionedThroughput: ordinary[i] && units(ordinary[i].throughput),
      })),
      VectorIndexes: vectors.length > 0 ? vectors.map(describeVectorIndex) : undefined,
      StreamDescription: table['StreamSpecification'],
      TimeToLiveDescription: spec.timeToLive && {
        TimeToLiveStatus: 'ENABLED',
        AttributeName: spec.timeToLive.attribute,
      },
      SSEDescription: table['SSEDescription'],
    },
  };
}
