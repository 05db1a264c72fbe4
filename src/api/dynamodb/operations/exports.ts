import type { ExportPlan, Transfer } from '../../../cluster/backups/index.ts';
import { exportFolderOf, SECOND } from '../../../cluster/backups/index.ts';
import type { ArnScope } from '../../policy/index.ts';
import { authorizeBucket } from '../access/authorize.ts';
import { defaultArn, tableArn } from '../arn.ts';
import { authorizeStored, backupOperation } from '../backups/calls.ts';
import { filterInJson, filterSpecification, planExportFilter } from '../backups/export-filter.ts';
import { exportPeriod, exportTimestamp, unavailable } from '../backups/export-times.ts';
import {
  beginTransfer,
  bucketTermsOf,
  describedTransfer,
  describeFailure,
  describeTimes,
  listTransfers,
  outputPrefixOf,
  transferParameters as shared,
  tableNameIn,
  transferArn,
  transferStatus,
} from '../backups/transfer-calls.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { type Decoded, oneOf, string, timestamp } from '../decode/shape.ts';
import { validationError } from '../errors.ts';
import { presentTable } from '../plan/table.ts';

const input = structure('ExportTableToPointInTimeInput', {
  TableArn: required(string({ min: 1, max: 1024 })),
  ExportTime: optional(timestamp()),
  ClientToken: shared.token,
  S3Bucket: shared.bucket,
  S3BucketOwner: shared.owner,
  S3Prefix: shared.prefix,
  ...shared.encryption,
  ExportFormat: optional(oneOf('ION', 'DYNAMODB_JSON')),
  ExportType: optional(oneOf('FULL_EXPORT', 'INCREMENTAL_EXPORT')),
  IncrementalExportSpecification: optional(
    structure('IncrementalExportSpecification', {
      ExportFromTime: optional(timestamp()),
      ExportToTime: optional(timestamp()),
      ExportViewType: optional(oneOf('NEW_IMAGE', 'NEW_AND_OLD_IMAGES')),
    }),
  ),
  FilterSpecification: optional(filterSpecification),
});

type Parameters = Decoded<typeof input>;

export const exportTableToPointInTime = backupOperation(
  'ExportTableToPointInTime',
  input,
  async (given, call) => {
    const period = periodOf(given);
    const name = tableNameIn(call, given.TableArn);
    const terms = bucketTermsOf(given);
    const parameters = {
      ...given,
      // A repeated request must have the same parameters on every node.
      TableArn: defaultArn(name),
      S3SseAlgorithm: terms?.encryption ?? 'AES256',
      ExportFormat: given.ExportFormat ?? 'DYNAMODB_JSON',
      ExportType: given.ExportType ?? 'FULL_EXPORT',
      IncrementalExportSpecification: period,
      FilterSpecification: given.FilterSpecification && filterInJson(given.FilterSpecification),
    } as const;
    const { S3Bucket: bucket } = given;
    const prefix = outputPrefixOf('S3Prefix', given.S3Prefix);
    const table = await presentTable(call, name);
    authorizeStored(call, name, table, undefined);
    authorizeBucket(call, 's3:PutObject', bucket, prefix);
    const { backups } = call;
    if (!backups?.hasStore) throw unavailable(name, table);
    const begun = await beginTransfer(call, backups, 'export', parameters, async (map) => {
      if (!table?.archive || table.status === 'DELETING') throw unavailable(name, table);
      const filter = planExportFilter(given.FilterSpecification, table);
      const times =
        period &&
        (await exportPeriod(backups, map, table, period.ExportFromTime, period.ExportToTime));
      const plan: ExportPlan = {
        kind: 'export',
        bucket,
        prefix,
        ...(terms && { terms }),
        format: parameters.ExportFormat === 'ION' ? 'ion' : 'dynamodb-json',
        archive: table.archive.id,
        stamp: times?.stamp ?? (await exportTimestamp(backups, map, table, given.ExportTime)),
        changes: period && times && { from: times.from, view: period.ExportViewType },
        filter,
        summary: {
          tableArn: tableArn(call.arnScope, name),
          s3Bucket: bucket,
          s3Prefix: given.S3Prefix ?? null,
          s3SseAlgorithm: terms?.encryption ?? null,
          s3SseKmsKeyId: given.S3SseKmsKeyId ?? null,
          outputFormat: parameters.ExportFormat,
          exportType: parameters.ExportType,
          ...(period && { version: '2023-08-01', outputView: period.ExportViewType }),
        },
      };
      return { plan, tableName: name, uuid: table.uuid };
    });
    return { ExportDescription: describe(call.arnScope, begun) };
  },
);

export const describeExport = backupOperation(
  'DescribeExport',
  structure('DescribeExportInput', { ExportArn: shared.arn }),
  async ({ ExportArn }, call) => ({
    ExportDescription: describe(call.arnScope, await describedTransfer(call, 'export', ExportArn)),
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
    const ExportSummaries = page.map(({ job, request }) => ({
      ExportArn: transferArn(call.arnScope, job),
      ExportStatus: transferStatus(job),
      ExportType: (request?.parameters as Parameters | undefined)?.ExportType ?? 'FULL_EXPORT',
    }));
    return { ExportSummaries, NextToken };
  },
);

/** Undefined for a full export. Unlike in DynamoDB, the period may have any length. */
function periodOf({ ExportType, ExportTime, IncrementalExportSpecification: given }: Parameters) {
  if (ExportType !== 'INCREMENTAL_EXPORT') {
    if (!given) return undefined;
    throw validationError(
      'Invalid Request: IncrementalExportSpecification needs the ExportType INCREMENTAL_EXPORT',
    );
  }
  const { ExportFromTime, ExportToTime, ExportViewType = 'NEW_AND_OLD_IMAGES' } = given ?? {};
  if (ExportFromTime === undefined)
    throw validationError(
      'Invalid Request: an incremental export needs an IncrementalExportSpecification with ExportFromTime',
    );
  if (ExportTime !== undefined)
    throw validationError(
      'Invalid Request: an incremental export has ExportToTime, not ExportTime',
    );
  return { ExportFromTime, ExportToTime, ExportViewType };
}

function describe(arnScope: ArnScope, { job, request }: Transfer): object {
  const plan = request?.plan.kind === 'export' ? request.plan : undefined;
  const isComplete = job.end?.status === 'COMPLETED';
  return {
    ...(request?.parameters as Parameters | undefined),
    // Only what was demanded of S3 is known to hold. A directory encrypts nothing, and builds before 0.8.0 demanded nothing.
    S3SseAlgorithm: plan?.terms?.encryption,
    S3SseKmsKeyId: plan?.terms?.kmsKey,
    ExportArn: transferArn(arnScope, job),
    ExportStatus: transferStatus(job),
    TableArn: tableArn(arnScope, job.tableName),
    TableId: job.uuid,
    // While timestamps are ahead of the clocks, many changes share a millisecond.
    ExportTime: plan && !plan.changes ? plan.stamp / SECOND : undefined,
    IncrementalExportSpecification: plan?.changes && {
      ExportFromTime: plan.changes.from / SECOND,
      ExportToTime: (plan.stamp + 1) / SECOND,
      ExportViewType: plan.changes.view,
    },
    ...describeTimes(job),
    ...describeFailure(job),
    ...(isComplete && {
      ExportManifest: plan && `${exportFolderOf(plan, job.id)}manifest-summary.json`,
      BilledSizeBytes: job.counts.bytes,
      ItemCount: job.counts.items,
    }),
  };
}
