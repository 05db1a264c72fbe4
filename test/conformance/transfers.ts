import { type Case, cases, equals, invalid, type Json, type Row, refuses } from './case.ts';
import { ARN, MADE } from './own-table.ts';

/** The answers that do not depend on a backup store. test/worlds/transfers.test.ts has exports and imports that succeed. */

const CONSTRAINT = invalid(/failed to satisfy constraint/);
const MISSING_ARN = 'arn:aws:dynamodb:local:000000000000:table/missing';
const ID = '01489602797149-73d8d5bc';
const BAD_BUCKETS = ['', 'a', '..', '../backups', 'a/b', 'http://127.0.0.1', 'x'.repeat(256)];
const BAD_PREFIXES = ['../x', 'a/../../b/', 'a//../b', './a', 'a\\..\\b', 'a\u0000'];

const EXPORT = { TableArn: MISSING_ARN, S3Bucket: 'exchange' };
const INCREMENTAL = { ...EXPORT, ExportType: 'INCREMENTAL_EXPORT' };
const PERIOD = { IncrementalExportSpecification: { ExportFromTime: 1 } };
const TABLE = {
  TableName: 'imported',
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
};
const IMPORT = {
  S3BucketSource: { S3Bucket: 'exchange' },
  InputFormat: 'CSV',
  TableCreationParameters: TABLE,
};
const csv = (Csv: Json) => ({ ...IMPORT, InputFormatOptions: { Csv } });
const table = (more: Json) => ({ ...IMPORT, TableCreationParameters: { ...TABLE, ...more } });

function badPlaces(request: (bucket: string, prefix?: string) => Json): Row[] {
  return [
    ...BAD_BUCKETS.map(
      (name): Row => [`[P10] the bucket "${name.slice(0, 16)}"`, request(name), CONSTRAINT],
    ),
    ...BAD_PREFIXES.map(
      (prefix): Row => [
        `[P10] the prefix ${JSON.stringify(prefix)}`,
        request('exchange', prefix),
        invalid(/Prefix must not/),
      ],
    ),
    ['a prefix of 1025 characters', request('exchange', 'x'.repeat(1025)), CONSTRAINT],
  ];
}

function described(noun: 'Export' | 'Import'): readonly Case[] {
  const kind = noun.toLowerCase();
  const none = refuses(`${noun}NotFoundException`, new RegExp(`^${noun} not found: `));
  const arns = {
    'a missing table': `${MISSING_ARN}/${kind}/${ID}`,
    'another region and account': `arn:aws:dynamodb:eu-west-1:123456789012:table/missing/${kind}/${ID}`,
    'an id of another form': `${MISSING_ARN}/${kind}/nightly`,
    'no id': `${MISSING_ARN}/${kind}/`,
    'a path as the id': `${MISSING_ARN}/${kind}/../${ID}`,
    'a table': MISSING_ARN,
    'a backup': `${MISSING_ARN}/backup/${ID}`,
  };
  return cases(`Describe${noun}`, 'derived', [
    ...Object.entries(arns).map(
      ([title, arn]): Row => [`the ARN of ${title}`, { [`${noun}Arn`]: arn }, none],
    ),
    ['a table that has none', { [`${noun}Arn`]: `${ARN}/${kind}/${ID}` }, none, MADE],
    ['no ARN', {}, CONSTRAINT],
    ['an ARN of 1025 characters', { [`${noun}Arn`]: 'x'.repeat(1025) }, CONSTRAINT],
  ]);
}

function listed(operation: string, member: string, limit: string): readonly Case[] {
  const none = equals({ [member]: [] });
  return cases(operation, 'derived', [
    ['of a table', { TableArn: ARN }, none, MADE],
    ['of a missing table', { TableArn: MISSING_ARN }, none],
    ['of a table by its name', { TableArn: 'missing' }, none],
    ['of something else', { TableArn: 'arn:aws:s3:::exchange' }, invalid(/Table ARN is invalid/)],
    ['a page of 25', { [limit]: 25 }, none],
    ['a page of 26', { [limit]: 26 }, CONSTRAINT],
    ['a page of 0', { [limit]: 0 }, CONSTRAINT],
    ['a token that no page had', { NextToken: 'f'.repeat(112) }, invalid('Invalid NextToken')],
  ]);
}

function ofBulkOperation(operation: string): readonly Case[] {
  const arn = 'arn:aws:dynamodb:local:000000000000:bulk-operation/';
  const arns = {
    'a missing operation': arn + ID,
    'another region': arn.replace('local', 'eu-west-1') + ID,
    'an id of another form': `${arn}nightly`,
    'no id': arn,
    'a path as the id': `${arn}../${ID}`,
    'a wildcard': `${arn}*`,
    'a table': MISSING_ARN,
    'an import': `${MISSING_ARN}/import/${ID}`,
  };
  const none = refuses('ResourceNotFoundException', /Bulk operation: .* not found/);
  return cases(operation, 'derived', [
    ...Object.entries(arns).map(
      ([title, BulkOperationArn]): Row => [`the ARN of ${title}`, { BulkOperationArn }, none],
    ),
    ['no ARN', {}, CONSTRAINT],
    ['an ARN of 1025 characters', { BulkOperationArn: 'x'.repeat(1025) }, CONSTRAINT],
  ]);
}

const bulk = (input: Json, output: Json = {}) => ({
  TableName: 'missing',
  InputS3Configuration: { S3Bucket: 'exchange', InputFormat: 'ION', ...input },
  OutputS3Configuration: { S3Bucket: 'exchange', OutputType: ['ERROR'], ...output },
});
const NO_BULK_OPERATIONS = equals({ BulkOperationsSummaryList: [] });

export const transfers: readonly Case[] = [
  ...cases('StartBulkPutItems', 'derived', [
    ...badPlaces((S3Bucket, S3KeyPrefix) => bulk({ S3Bucket, S3KeyPrefix })),
    ['nothing', {}, CONSTRAINT],
    ['CSV', bulk({ InputFormat: 'CSV' }), CONSTRAINT],
    ['no type of output', bulk({}, { OutputType: [] }), CONSTRAINT],
    ['an output outside its bucket', bulk({}, { S3KeyPrefix: '..' }), invalid(/Prefix must not/)],
    [
      'a key for AES256',
      bulk({}, { S3SseAlgorithm: 'AES256', S3SseKmsKeyId: 'k' }),
      invalid(/KMS/),
    ],
    ['too few units', { ...bulk({}), MaxWriteRequestUnits: 1023 }, CONSTRAINT],
    ['an unknown tier', { ...bulk({}), PerformanceTier: 'FAST' }, CONSTRAINT],
  ]),
  ...ofBulkOperation('DescribeBulkOperation'),
  ...ofBulkOperation('CancelBulkOperation'),
  ...cases('ListBulkOperations', 'derived', [
    ['no parameters', {}, NO_BULK_OPERATIONS],
    ...[1, 10, 25].map(
      (MaxResults): Row => [`a page of ${MaxResults}`, { MaxResults }, NO_BULK_OPERATIONS],
    ),
    ...[-1, 0, 26].map(
      (MaxResults): Row => [`a page of ${MaxResults}`, { MaxResults }, CONSTRAINT],
    ),
    ...['', 'x', 'f'.repeat(112)].map(
      (NextToken): Row => [
        `a wrong token of ${NextToken.length} characters`,
        { NextToken },
        invalid('Invalid NextToken'),
      ],
    ),
  ]),
  ...cases('ExportTableToPointInTime', 'derived', [
    ...badPlaces((S3Bucket, S3Prefix) => ({ ...EXPORT, S3Bucket, S3Prefix })),
    ...['/etc', 'a//b'].map(
      (S3Prefix): Row => [
        `[P10] the prefix ${S3Prefix}`,
        { ...EXPORT, S3Prefix },
        invalid(/Prefix must not/),
      ],
    ),
    ['a missing table', EXPORT, refuses('TableNotFoundException', 'Table not found: missing')],
    [
      'a table without recovery',
      { ...EXPORT, TableArn: ARN },
      refuses('PointInTimeRecoveryUnavailableException', /is not enabled/),
      MADE,
    ],
    ['no table', { S3Bucket: 'exchange' }, CONSTRAINT],
    ['no bucket', { TableArn: MISSING_ARN }, CONSTRAINT],
    ['CSV', { ...EXPORT, ExportFormat: 'CSV' }, CONSTRAINT],
    ['a token with a dollar sign', { ...EXPORT, ClientToken: 'a$' }, CONSTRAINT],
    ['an owner that is no account', { ...EXPORT, S3BucketOwner: '12' }, CONSTRAINT],
    ['an incremental export without a period', INCREMENTAL, invalid(/with ExportFromTime/)],
    [
      'a period for a full export',
      { ...EXPORT, ...PERIOD },
      invalid(/needs the ExportType/),
      { isRaw: true },
    ],
    [
      'a period and an instant',
      { ...INCREMENTAL, ...PERIOD, ExportTime: 1 },
      invalid(/not ExportTime/),
      { isRaw: true },
    ],
  ]),
  ...cases('ImportTable', 'derived', [
    ...badPlaces((S3Bucket, S3KeyPrefix) => ({
      ...IMPORT,
      S3BucketSource: { S3Bucket, S3KeyPrefix },
    })),
    ['nothing', {}, CONSTRAINT],
    ['an unknown format', { ...IMPORT, InputFormat: 'XML' }, CONSTRAINT],
    ['an unknown compression', { ...IMPORT, InputCompressionType: 'ZIP' }, CONSTRAINT],
    ['an unknown delimiter', csv({ Delimiter: '#' }), CONSTRAINT],
    ['an empty header', csv({ HeaderList: [] }), CONSTRAINT],
    ['a header with a comma', csv({ HeaderList: ['pk', 'a,b'] }), CONSTRAINT],
    ['a header without the key', csv({ HeaderList: ['a'] }), invalid(/lacks the key pk/)],
    ['a header with a name twice', csv({ HeaderList: ['pk', 'pk'] }), invalid(/twice/)],
    [
      'options of CSV for Ion',
      { ...csv({}), InputFormat: 'ION' },
      invalid(/Unsupported InputFormatOptions/),
    ],
    ['an empty vector index', table({ VectorIndexes: [{}] }), CONSTRAINT, { isRaw: true }],
    ['a short name', table({ TableName: 'ab' }), CONSTRAINT],
    ['no capacity', table({ BillingMode: 'PROVISIONED' }), invalid(/must both be specified/)],
    [
      'a key that is not defined',
      table({ KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }] }),
      invalid(/not defined/),
    ],
  ]),
  ...cases('ImportTable', 'observed', [
    ...['', '$', 'has$dollar'].map(
      (ClientToken): Row => [
        `the token "${ClientToken}"`,
        { ...IMPORT, ClientToken },
        invalid(/[Cc]lientToken/),
      ],
    ),
    [
      'a bucket with a bad character',
      { ...IMPORT, S3BucketSource: { S3Bucket: '-nope!' } },
      invalid(/[Ss]3Bucket/),
    ],
    ['a long name', table({ TableName: 'n'.repeat(256) }), invalid(/[Tt]ableName/)],
    ['a name with spaces', table({ TableName: 'not a name' }), invalid(/[Tt]ableName/)],
    [
      'options of CSV for JSON',
      { ...csv({ Delimiter: ',' }), InputFormat: 'DYNAMODB_JSON' },
      invalid(/InputFormatOptions/),
    ],
  ]),
  ...cases('DescribeImport', 'observed', [
    [
      'the ARN of a table with a short name',
      { ImportArn: `${MISSING_ARN.replace('missing', 'x')}/import/${ID}` },
      invalid('Invalid Import ARN'),
    ],
  ]),
  ...described('Export'),
  ...described('Import'),
  ...listed('ListExports', 'ExportSummaries', 'MaxResults'),
  ...listed('ListImports', 'ImportSummaryList', 'PageSize'),
];
