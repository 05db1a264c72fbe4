import {
  type Case,
  cases,
  contains,
  equals,
  invalid,
  type Json,
  OWN,
  type Row,
  refuses,
  S,
} from './case.ts';

/** Tables that are named by ARNs. Those of other regions and accounts are in test/api/dynamodb/arns.test.ts. */

const HERE = 'arn:aws:dynamodb:local:000000000000';
const [TREES, TAB] = [`${HERE}:table/trees`, `${HERE}:table/tab`];
const Key = { pk: S('fir') };
const TOTAL = { ReturnConsumedCapacity: 'TOTAL' };

/** Each ARN with the first constraint that it breaks. */
const BROKEN: readonly (readonly [string, string])[] = [
  ['arn:moon:s3:local:1:bucket/a', 'Invalid AWS partition'],
  ['arn:aws:sqs:local:1:queue/a', 'Invalid vendor code'],
  [`${HERE}:index/a`, 'Invalid resource type'],
  [`${HERE}:table/a`, 'Table name of ARN must have length greater than or equal to 3'],
  [
    `${HERE}:table/${'a'.repeat(256)}`,
    'Table name of ARN must have length less than or equal to 255',
  ],
  [`${HERE}:table/a b`, 'Table name of ARN must satisfy regular expression pattern'],
];
const MALFORMED = [
  `${TREES}/index/by-height`,
  `${HERE}:table`,
  'arn:aws:dynamodb::000000000000:table/trees',
];

function refusals(request: (arn: string) => Json, pattern: (broken: string) => string): Row[] {
  return [
    ...BROKEN.map(
      ([arn, broken]): Row => [broken, request(arn), invalid(new RegExp(pattern(broken)))],
    ),
    ...MALFORMED.map(
      (arn): Row => [arn, request(arn), invalid(/Valid (ARN|resource arn) format is/)],
    ),
  ];
}

const asConstraint = (broken: string) => `failed to satisfy constraint: ${broken}`;

export const arns: readonly Case[] = [
  ...cases('GetItem', 'captured', [
    [
      'the capacity has the ARN',
      { TableName: TREES, Key, ...TOTAL },
      contains({ ConsumedCapacity: { TableName: TREES } }),
    ],
    [
      'the ARN of a missing table',
      { TableName: `${TREES}2`, Key },
      refuses('ResourceNotFoundException', 'Requested resource not found'),
    ],
    ...refusals((TableName) => ({ TableName, Key }), asConstraint),
  ]),
  ...cases('TransactGetItems', 'captured', [
    [
      'the capacity has the ARN',
      { TransactItems: [{ Get: { TableName: TREES, Key } }], ...TOTAL },
      contains({ ConsumedCapacity: [{ TableName: TREES }] }),
    ],
    ...refusals((TableName) => ({ TransactItems: [{ Get: { TableName, Key } }] }), asConstraint),
  ]),
  ...cases(
    'BatchGetItem',
    'captured',
    refusals(
      (arn) => ({ RequestItems: { [arn]: { Keys: [Key] } } }),
      () => 'Valid resource name or resource arn',
    ),
  ),
  ...cases('BatchWriteItem', 'captured', [
    [
      'a table without local indexes has no metrics',
      {
        RequestItems: { [TAB]: [{ PutRequest: { Item: { pk: S(OWN) } } }] },
        ReturnItemCollectionMetrics: 'SIZE',
      },
      equals({ UnprocessedItems: {}, ItemCollectionMetrics: {} }),
    ],
  ]),
  ...cases('DescribeTable', 'captured', [
    ['by its ARN', { TableName: TREES }, contains({ Table: { TableName: 'trees' } })],
    ...refusals(
      (TableName) => ({ TableName }),
      (broken) => `^${broken}.* in 'arn:`,
    ),
  ]),
  ...cases('ListStreams', 'captured', [
    ['an ARN', { TableName: TREES }, invalid(/^TableName must be at least 3/), { isRaw: true }],
  ]),
];
