import {
  type Case,
  cases,
  contains,
  type Expected,
  equals,
  FINE,
  invalid,
  type Json,
  type Row,
  refuses,
} from './case.ts';

/** Operations that need no table, and those on features that a table does not use. */

const anything: readonly (readonly [string, Json])[] = [
  ['without parameters', {}],
  ...['', 'x', '__proto__', 'TableName', 'Limit', 'é'].map(
    (name) => [`an unknown parameter "${name}"`, { [name]: 1 }] as const,
  ),
  [
    'many unknown parameters',
    Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`p${i}`, i])),
  ],
];

const ofAccount = (operation: string, answer: Expected): readonly Case[] => [
  ...cases(
    operation,
    'documented',
    anything.map(
      ([title, request]): Row => [
        title,
        request,
        answer,
        { isRaw: title !== 'without parameters' },
      ],
    ),
  ),
  ...cases(operation, 'observed', [
    ['a list as body', '[]', refuses('SerializationException', /./)],
    ['a text as body', '"x"', refuses('SerializationException', /./)],
    ['no JSON', '{', refuses('SerializationException', /./)],
  ]),
];

const LIMITS = equals({
  AccountMaxReadCapacityUnits: 80_000,
  AccountMaxWriteCapacityUnits: 80_000,
  TableMaxReadCapacityUnits: 40_000,
  TableMaxWriteCapacityUnits: 40_000,
});
const ENDPOINTS = contains({ Endpoints: [{ CachePeriodInMinutes: 1440 }] });

/** Lists of which there is nothing, by the name of their member. */
const lists = {
  ListBackups: 'BackupSummaries',
  ListContributorInsights: 'ContributorInsightsSummaries',
  ListExports: 'ExportSummaries',
  ListGlobalTables: 'GlobalTables',
  ListImports: 'ImportSummaryList',
};

const ofTable: Readonly<Record<string, Json>> = {
  DescribeContinuousBackups: {
    ContinuousBackupsDescription: {
      ContinuousBackupsStatus: 'ENABLED',
      PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: 'DISABLED' },
    },
  },
  DescribeContributorInsights: { TableName: 'zoo', ContributorInsightsStatus: 'DISABLED' },
  DescribeTimeToLive: { TimeToLiveDescription: { TimeToLiveStatus: 'DISABLED' } },
};

const missing: readonly (readonly [string, string, string])[] = [
  ['DescribeBackup', 'BackupArn', 'BackupNotFoundException'],
  ['DescribeExport', 'ExportArn', 'ExportNotFoundException'],
  ['DescribeGlobalTable', 'GlobalTableName', 'GlobalTableNotFoundException'],
  ['DescribeImport', 'ImportArn', 'ImportNotFoundException'],
];

const ZOO_ARN = 'arn:aws:dynamodb:local:000000000000:table/zoo';
const NOT_FOUND = refuses('ResourceNotFoundException', /not found/);

const others: Readonly<Record<string, readonly [Json, Expected]>> = {
  ListStreams: [{ TableName: 'zoo' }, equals({ Streams: [] })],
  DescribeStream: [{ StreamArn: `${ZOO_ARN}/stream/2026-01-01T00:00:00.000` }, NOT_FOUND],
  DescribeGlobalTableSettings: [
    { GlobalTableName: 'zoo' },
    refuses('GlobalTableNotFoundException', /zoo/),
  ],
  DescribeTableReplicaAutoScaling: [
    { TableName: 'zoo' },
    contains({ TableAutoScalingDescription: { TableName: 'zoo', Replicas: [] } }),
  ],
  GetResourcePolicy: [{ ResourceArn: ZOO_ARN }, refuses('PolicyNotFoundException', /not found/)],
};

const NOT_A_STRING = refuses('SerializationException', /./);

/** The cases that the description and the update of contributor insights share. None changes the setting. */
function ofInsights(operation: string, more: Json): readonly Case[] {
  const zoo = { TableName: 'zoo', ...more };
  return cases(operation, 'derived', [
    ['no table', more, invalid(/tableName/i)],
    [
      'a missing table with an index',
      { ...zoo, TableName: 'missing', IndexName: 'any' },
      NOT_FOUND,
    ],
    ['a missing index', { ...zoo, IndexName: 'missing' }, NOT_FOUND],
    ['a short name of an index', { ...zoo, IndexName: 'ab' }, invalid(/indexName/i)],
    ['a long name of an index', { ...zoo, IndexName: 'a'.repeat(256) }, invalid(/indexName/i)],
    ['a number as the index', { ...zoo, IndexName: 1 }, NOT_A_STRING, { isRaw: true }],
    [
      'an ARN of another partition',
      { ...zoo, TableName: ZOO_ARN.replace(':aws:', ':moon:') },
      invalid(/^Invalid AWS partition/),
    ],
  ]);
}

const DISABLE = { TableName: 'zoo', ContributorInsightsAction: 'DISABLE' };
const NO_INSIGHTS = equals({ ContributorInsightsSummaries: [] });

export const account: readonly Case[] = [
  ...ofInsights('DescribeContributorInsights', {}),
  ...ofInsights('UpdateContributorInsights', { ContributorInsightsAction: 'DISABLE' }),
  ...cases('UpdateContributorInsights', 'derived', [
    [
      'switching off',
      DISABLE,
      equals({ TableName: 'zoo', ContributorInsightsStatus: 'DISABLING' }),
    ],
    ['no action', { TableName: 'zoo' }, invalid(/contributorInsightsAction/i)],
    ['an unknown action', { ...DISABLE, ContributorInsightsAction: 'ON' }, invalid(/ENABLE/)],
    ['an unknown mode', { ...DISABLE, ContributorInsightsMode: 'ALL' }, invalid(/THROTTLED_KEYS/)],
  ]),
  ...cases('ListContributorInsights', 'derived', [
    ['a table by its ARN', { TableName: ZOO_ARN }, NO_INSIGHTS],
    ['a short name', { TableName: 'ab' }, invalid(/tableName/i)],
    ['the largest page', { MaxResults: 100 }, NO_INSIGHTS],
    ['a page of the default size', { MaxResults: 0 }, NO_INSIGHTS],
    ['too large a page', { MaxResults: 101 }, invalid(/maxResults/i)],
    ['a negative size', { MaxResults: -1 }, invalid(/maxResults/i)],
    ['a number as the token', { NextToken: 1 }, NOT_A_STRING, { isRaw: true }],
  ]),
  ...ofAccount('DescribeLimits', LIMITS),
  ...ofAccount('DescribeEndpoints', ENDPOINTS),
  // The SDK's client for DynamoDB does not have all of these.
  ...Object.entries(others).flatMap(([operation, [request, expected]]) =>
    cases(operation, 'derived', [['nothing', request, expected, { isRaw: true }]]),
  ),
  ...Object.entries(lists).flatMap(([operation, name]) =>
    cases(operation, 'documented', [
      ['nothing', {}, equals({ [name]: [] })],
      ['nothing of a table', { TableName: 'zoo' }, FINE, { isRaw: true }],
      ['a list as body', '[]', refuses('SerializationException', /./), { source: 'observed' }],
    ]),
  ),
  ...Object.entries(ofTable).flatMap(([operation, answer]) =>
    cases(operation, 'documented', [
      ['a table that does not use it', { TableName: 'zoo' }, equals(answer)],
      ['a table by its ARN', { TableName: 'arn:aws:dynamodb:local:000000000000:table/zoo' }, FINE],
      [
        'a missing table',
        { TableName: 'missing' },
        operation === 'DescribeContinuousBackups'
          ? refuses('TableNotFoundException', 'Table not found: missing')
          : refuses('ResourceNotFoundException', /not found/),
      ],
      [
        'a short name',
        { TableName: 'ab' },
        invalid(/^1 validation error detected: Value 'ab' at 'tableName' /),
      ],
    ]),
  ),
  ...missing.flatMap(([operation, parameter, error]) =>
    cases(operation, 'documented', [
      [
        'by an ARN',
        {
          [parameter]:
            'arn:aws:dynamodb:local:000000000000:table/zoo/backup/01489602797149-73d8d5bc',
        },
        refuses(error, /./),
      ],
      [
        'by a name',
        { [parameter]: 'some-name-that-is-long-enough-for-any-of-the-parameters' },
        refuses(error, /./),
      ],
    ]),
  ),
];
