import { type BucketTerms, fromMs, isKeyPrefix, toMs, wait } from '../../../base/ports/index.ts';
import type { Backups, ExportPlan, Transfer } from '../../../cluster/backups/index.ts';
import {
  exportFolderOf,
  isRestorableTo,
  nextSecond,
  SECOND,
} from '../../../cluster/backups/index.ts';
import type { ClusterMap, Table } from '../../../state/controller/index.ts';
import type { Place } from '../../policy/index.ts';
import { authorizeBucket } from '../access/authorize.ts';
import { defaultArn, tableArn } from '../arn.ts';
import { authorizeStored, backupOperation, presentTable } from '../backups/calls.ts';
import {
  beginTransfer,
  describedTransfer,
  describeFailure,
  describeTimes,
  listTransfers,
  transferParameters as shared,
  statusOf,
  tableNameIn,
  transferArn,
} from '../backups/transfer-calls.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { type Decoded, oneOf, string, timestamp } from '../decode/shape.ts';
import { ApiError, notBuilt, validationError } from '../errors.ts';

/** The tolerated clock skew of a client that asks for the present time. */
const AHEAD_MS_MAX = 2_000;

const input = structure('ExportTableToPointInTimeInput', {
  TableArn: required(string({ min: 1, max: 1024 })),
  ExportTime: optional(timestamp()),
  ClientToken: shared.token,
  S3Bucket: shared.bucket,
  S3BucketOwner: shared.owner,
  S3Prefix: shared.prefix,
  S3SseAlgorithm: optional(oneOf('AES256', 'KMS')),
  S3SseKmsKeyId: optional(string({ min: 1, max: 2048 })),
  ExportFormat: optional(oneOf('DYNAMODB_JSON', 'ION')),
  ExportType: optional(oneOf('FULL_EXPORT', 'INCREMENTAL_EXPORT')),
  IncrementalExportSpecification: optional(
    structure('IncrementalExportSpecification', {}),
    'later',
  ),
  FilterSpecification: optional(structure('FilterSpecification', {}), 'later'),
});

type Parameters = Decoded<typeof input>;

export const exportTableToPointInTime = backupOperation(
  'ExportTableToPointInTime',
  input,
  async (given, call) => {
    if (given.ExportType === 'INCREMENTAL_EXPORT') throw notBuilt('An incremental export');
    for (const name of ['IncrementalExportSpecification', 'FilterSpecification'] as const)
      if (given[name]) throw notBuilt(`The parameter ${name}`);
    const name = tableNameIn(given.TableArn);
    const terms = termsOf(given);
    const parameters = {
      ...given,
      // A repeated request must have the same parameters on every node.
      TableArn: defaultArn(name),
      S3SseAlgorithm: terms?.encryption ?? 'AES256',
      ExportFormat: given.ExportFormat ?? 'DYNAMODB_JSON',
      ExportType: 'FULL_EXPORT',
    } as const;
    const { S3Bucket: bucket, S3Prefix: folder = '' } = given;
    const prefix = `${folder}${folder === '' || folder.endsWith('/') ? '' : '/'}AWSDynamoDB/`;
    if (!isKeyPrefix(prefix))
      throw validationError(
        'Invalid Request: S3Prefix must not begin with a slash, or have an empty folder, "." or ".." as a folder, a backslash or a control character',
      );
    const table = await presentTable(call, name);
    authorizeStored(call, name, table, undefined);
    authorizeBucket(call, 's3:PutObject', bucket, prefix);
    const { backups } = call;
    if (!backups?.hasStore) throw unavailable(name, table);
    const begun = await beginTransfer(call, backups, 'export', parameters, async (map) => {
      if (!table?.archive || table.status === 'DELETING') throw unavailable(name, table);
      const plan: ExportPlan = {
        kind: 'export',
        bucket,
        prefix,
        ...(terms && { terms }),
        format: parameters.ExportFormat === 'ION' ? 'ion' : 'dynamodb-json',
        archive: table.archive.id,
        stamp: await exportTimestamp(backups, map, table, given.ExportTime),
        summary: {
          tableArn: tableArn(call.place, name),
          s3Bucket: bucket,
          s3Prefix: given.S3Prefix ?? null,
          s3SseAlgorithm: terms?.encryption ?? null,
          s3SseKmsKeyId: given.S3SseKmsKeyId ?? null,
          outputFormat: parameters.ExportFormat,
          exportType: parameters.ExportType,
        },
      };
      return { plan, tableName: name, uuid: table.uuid };
    });
    return { ExportDescription: describe(call.place, begun) };
  },
);

export const describeExport = backupOperation(
  'DescribeExport',
  structure('DescribeExportInput', { ExportArn: shared.arn }),
  async ({ ExportArn }, call) => ({
    ExportDescription: describe(call.place, await describedTransfer(call, 'export', ExportArn)),
  }),
);

export const listExports = backupOperation(
  'ListExports',
  structure('ListExportsInput', {
    TableArn: shared.table,
    MaxResults: shared.pageSize,
    NextToken: optional(string()),
  }),
  async ({ TableArn, MaxResults, NextToken: token }, call) => {
    const { page, NextToken } = await listTransfers(call, 'export', TableArn, token, MaxResults);
    const ExportSummaries = page.map(({ job }) => ({
      ExportArn: transferArn(call.place, job),
      ExportStatus: statusOf(job),
      ExportType: 'FULL_EXPORT',
    }));
    return { ExportSummaries, NextToken };
  },
);

/** Without any of the parameters, no header is sent, so that the default encryption of the bucket applies. */
function termsOf(given: Parameters): BucketTerms | undefined {
  const { S3BucketOwner: owner, S3SseKmsKeyId: kmsKey } = given;
  const encryption = given.S3SseAlgorithm ?? (kmsKey === undefined ? undefined : 'KMS');
  if (kmsKey !== undefined && encryption !== 'KMS')
    throw validationError('Invalid Request: S3SseKmsKeyId needs the S3SseAlgorithm KMS');
  if (kmsKey !== undefined && !/^[!-~]+$/.test(kmsKey))
    throw validationError('Invalid Request: S3SseKmsKeyId must be the id, alias or ARN of a key');
  return (owner ?? encryption) === undefined ? undefined : { owner, encryption, kmsKey };
}

function unavailable(name: string, table: Table | undefined): ApiError {
  if (!table || table.status === 'DELETING')
    return new ApiError('TableNotFoundException', `Table not found: ${name}`);
  const reason = table.archive ? 'is still being prepared' : 'is not enabled';
  return new ApiError(
    'PointInTimeRecoveryUnavailableException',
    `Point in time recovery ${reason} for table '${name}'`,
  );
}

/**
 * The export may be of a time that the archive has not reached yet. By default it is the next whole second (P13). The response waits for
 * that, so that the export has all writes that this node has acknowledged, and none that is sent after the response.
 */
async function exportTimestamp(
  backups: Backups,
  map: ClusterMap,
  table: Table,
  seconds: number | undefined,
): Promise<number> {
  const archived = (await backups.head(map))?.tables.find(({ id }) => id === table.archive?.id);
  if (!archived?.windows.length) throw unavailable(table.spec.name, table);
  const now = backups.now();
  const limit = fromMs(now + AHEAD_MS_MAX);
  if (seconds === undefined) {
    // Timestamps are ahead of this node's time if a leader's clock is, or if the time has been set back.
    const { timestamps, clock } = backups.client;
    const stamp = nextSecond(Math.max(fromMs(now + 1), timestamps.newest));
    if (stamp > limit) return timestamps.newest;
    await wait(clock, toMs(stamp) + 1 - now);
    return stamp;
  }
  const stamp = Math.round(SECOND * seconds);
  if (isRestorableTo(archived, stamp) || (stamp > archived.sealed && stamp <= limit)) return stamp;
  throw new ApiError(
    'InvalidExportTimeException',
    'ExportTime must be between EarliestRestorableDateTime and the present',
  );
}

function describe(place: Place, { job, request }: Transfer): object {
  const plan = request?.plan.kind === 'export' ? request.plan : undefined;
  const isComplete = job.end?.status === 'COMPLETED';
  return {
    ...(request?.parameters as Parameters | undefined),
    // Only what was demanded of S3 is known to hold. A directory encrypts nothing, and builds before 0.8.0 demanded nothing.
    S3SseAlgorithm: plan?.terms?.encryption,
    S3SseKmsKeyId: plan?.terms?.kmsKey,
    ExportArn: transferArn(place, job),
    ExportStatus: statusOf(job),
    TableArn: tableArn(place, job.tableName),
    TableId: job.uuid,
    // While timestamps are ahead of the clocks, many changes share a millisecond.
    ExportTime: plan && plan.stamp / 1e6,
    ...describeTimes(job),
    ...describeFailure(job),
    ...(isComplete && {
      ExportManifest: plan && `${exportFolderOf(plan, job.id)}manifest-summary.json`,
      BilledSizeBytes: job.counts.bytes,
      ItemCount: job.counts.items,
    }),
  };
}
