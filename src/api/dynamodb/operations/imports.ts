import type { ImportPlan, Transfer } from '../../../cluster/backups/index.ts';
import { newUuid } from '../../../cluster/router/index.ts';
import {
  BAD_ROWS,
  type KeyAttribute,
  type TableSpec,
  withoutRows,
} from '../../../state/controller/index.ts';
import {
  MAX_PARTITION_KEY_BYTES,
  MAX_SORT_KEY_BYTES,
  vectorRulesOf,
} from '../../../state/item/index.ts';
import type { ArnScope } from '../../policy/index.ts';
import { authorizeBucket, authorizeItems, isAuthorized } from '../access/authorize.ts';
import { authorizePage } from '../access/items.ts';
import { tableArn } from '../arn.ts';
import { backupOperation } from '../backups/calls.ts';
import {
  beginTransfer,
  describedTransfer,
  describeFailure,
  describeTimes,
  inputPrefixOf,
  listTransfers,
  transferParameters as shared,
  transferArn,
  transferStatus,
} from '../backups/transfer-calls.ts';
import type { Call } from '../call.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { type Decoded, oneOf, string } from '../decode/shape.ts';
import { otherName } from '../decode/table-name.ts';
import { validationError } from '../errors.ts';
import { checkEncryption } from '../plan/encryption.ts';
import { globalIndex } from '../plan/global-indexes.ts';
import { attributeDefinitions, keySchema } from '../plan/key-schema.ts';
import { presentTable } from '../plan/table.ts';
import { settingsParameters } from '../plan/table-settings.ts';
import { throughput } from '../plan/throughput.ts';
import { vectorIndex } from '../plan/vector-indexes.ts';
import { planTable } from './create-table.ts';

const columnName = string({
  min: 1,
  max: 65_536,
  pattern: ['[\\x20-\\x21\\x23-\\x2B\\x2D-\\x7E]*', /^[ !#-+\--~]*$/],
});

export const bucketLocation = {
  S3BucketOwner: shared.owner,
  S3Bucket: shared.bucket,
  S3KeyPrefix: shared.prefix,
};

const input = structure('ImportTableInput', {
  ClientToken: shared.token,
  S3BucketSource: required(structure('S3BucketSource', bucketLocation)),
  InputFormat: required(oneOf('DYNAMODB_JSON', 'ION', 'CSV')),
  InputFormatOptions: optional(
    structure('InputFormatOptions', {
      Csv: optional(
        structure('CsvOptions', {
          Delimiter: optional(string({ min: 1, max: 1, pattern: ['[,;:|\\t ]', /^[,;:|\t ]$/] })),
          HeaderList: optional(list(columnName, { min: 1, max: 255 })),
        }),
      ),
    }),
  ),
  InputCompressionType: optional(oneOf('GZIP', 'ZSTD', 'NONE')),
  TableCreationParameters: required(
    structure('TableCreationParameters', {
      TableName: required(otherName()),
      AttributeDefinitions: required(attributeDefinitions),
      KeySchema: required(keySchema),
      BillingMode: optional(oneOf('PROVISIONED', 'PAY_PER_REQUEST')),
      ProvisionedThroughput: optional(throughput),
      OnDemandThroughput: settingsParameters.OnDemandThroughput,
      SSESpecification: settingsParameters.SSESpecification,
      GlobalSecondaryIndexes: optional(list(globalIndex)),
      VectorIndexes: optional(list(vectorIndex)),
    }),
  ),
});

type Parameters = Decoded<typeof input>;

/** DynamoDB's message begins like this. */
const SOME_FAILED = 'Some of the items failed validation checks and were not imported.';
export const FORMATS = { DYNAMODB_JSON: 'json', ION: 'ion', CSV: 'csv' } as const;
export const COMPRESSIONS = { GZIP: 'gzip', ZSTD: 'zstd', NONE: 'none' } as const;

export const importTable = backupOperation('ImportTable', input, async (given, call) => {
  const spec = planTable(given.TableCreationParameters);
  const plan = planImport(given, spec);
  authorizeItems(call, spec);
  authorizeBucket(call, 's3:GetObject', plan.bucket, plan.prefix);
  checkEncryption(call, spec.encryption !== undefined);
  const { backups } = call;
  if (!backups?.hasStore) throw validationError('ImportTable needs nodes with --backup-store');
  const parameters = { ...given, InputCompressionType: given.InputCompressionType ?? 'NONE' };
  const draft = async () => ({
    plan,
    spec,
    tableName: spec.name,
    uuid: newUuid(backups.client.random),
  });
  const begun = await beginTransfer(call, backups, 'import', parameters, draft, spec.name);
  // The next request to this node finds the table.
  await backups.client.refreshMap();
  return { ImportTableDescription: describe(call.arnScope, begun) };
});

export const describeImport = backupOperation(
  'DescribeImport',
  structure('DescribeImportInput', { ImportArn: shared.arn }),
  async ({ ImportArn }, call) => {
    const transfer = await describedTransfer(call, 'import', ImportArn);
    return {
      ImportTableDescription: describe(call.arnScope, transfer, await mayReadRows(call, transfer)),
    };
  },
);

export const listImports = backupOperation(
  'ListImports',
  structure('ListImportsInput', {
    TableArn: shared.table,
    PageSize: shared.pageSize,
    NextToken: optional(string({ min: 112, max: 1024 })),
  }),
  async ({ TableArn, PageSize, NextToken: token }, call) => {
    const { page, NextToken } = await listTransfers(call, 'import', TableArn, token, PageSize);
    return { ImportSummaryList: page.map((one) => summarize(call.arnScope, one)), NextToken };
  },
);

/** A caller may see the bad rows of an import if it could read them from the bucket, or scan the table for which they were meant. */
async function mayReadRows(call: Call, { job, request }: Transfer): Promise<boolean> {
  if (!call.caller || !request || job.end?.failure?.code !== BAD_ROWS) return !call.caller;
  const { bucket, prefix } = request.plan;
  const table = await presentTable(call, job.tableName);
  const unaudited = { ...call, trail: undefined };
  return (
    isAuthorized(() => authorizeBucket(unaudited, 's3:GetObject', bucket, prefix)) ||
    (table?.uuid === job.uuid && isAuthorized(() => authorizePage(unaudited, 'Scan', table, {})))
  );
}

function planImport(parameters: Parameters, spec: TableSpec): ImportPlan {
  const {
    S3BucketSource,
    InputFormat,
    InputFormatOptions,
    InputCompressionType = 'NONE',
  } = parameters;
  const { S3Bucket: bucket, S3BucketOwner: owner } = S3BucketSource;
  const prefix = inputPrefixOf(S3BucketSource.S3KeyPrefix);
  if (InputFormatOptions?.Csv && InputFormat !== 'CSV')
    throw validationError(
      `Invalid Request: Unsupported InputFormatOptions for the given input format: ${InputFormat}`,
    );
  const { Delimiter: delimiter, HeaderList: header } = InputFormatOptions?.Csv ?? {};
  const own = keysOfRows([spec.partitionKey], spec.sortKey ? [spec.sortKey] : [], false);
  if (header && new Set(header).size < header.length)
    throw validationError('Invalid Request: HeaderList has a name twice');
  const lacking = header && own.find(({ name }) => !header.includes(name));
  if (lacking) throw validationError(`Invalid Request: HeaderList lacks the key ${lacking.name}`);
  const indexed = (spec.globalIndexes ?? []).flatMap(({ partitionKey, sortKey, vector }) =>
    vector ? vectorRulesOf(partitionKey, vector) : keysOfRows(partitionKey, sortKey, true),
  );
  return {
    kind: 'import',
    bucket,
    prefix,
    ...(owner !== undefined && { terms: { owner } }),
    format: FORMATS[InputFormat],
    compression: COMPRESSIONS[InputCompressionType],
    delimiter,
    header,
    keys: [...own, ...indexed],
  };
}

export function keysOfRows(
  partition: readonly KeyAttribute[],
  sort: readonly KeyAttribute[],
  isOfIndex: boolean,
): ImportPlan['keys'] {
  return [
    ...partition.map((key) => ({ ...key, bytesMax: MAX_PARTITION_KEY_BYTES, isOfIndex })),
    ...sort.map((key) => ({ ...key, bytesMax: MAX_SORT_KEY_BYTES, isOfIndex })),
  ];
}

function summarize(arnScope: ArnScope, { job, request }: Transfer): object {
  const { S3BucketSource, InputFormat } = (request?.parameters ?? {}) as Partial<Parameters>;
  return {
    ImportArn: transferArn(arnScope, job),
    ImportStatus: transferStatus(job),
    TableArn: tableArn(arnScope, job.tableName),
    S3BucketSource,
    InputFormat,
    ...describeTimes(job),
  };
}

/** Items count as imported once the table is ACTIVE with them. */
function describe(arnScope: ArnScope, transfer: Transfer, mayRead = false): object {
  const { job, request } = transfer;
  const { items, bytes, errors } = job.counts;
  const failure = job.end?.failure;
  const hasTable = job.end?.status === 'COMPLETED' || failure?.code === BAD_ROWS;
  return {
    ...request?.parameters,
    ...summarize(arnScope, transfer),
    TableId: job.uuid,
    ErrorCount: errors,
    ProcessedSizeBytes: job.end || bytes > 0 ? bytes : undefined,
    ProcessedItemCount: items,
    ImportedItemCount: hasTable ? items - errors : 0,
    ...describeFailure(job),
    ...(failure?.code === BAD_ROWS && {
      FailureMessage: `${SOME_FAILED} ${mayRead ? failure.message : withoutRows(failure.message)}`,
    }),
  };
}
