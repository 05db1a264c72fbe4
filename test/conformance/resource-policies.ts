import {
  type Case,
  cases,
  contains,
  equals,
  FINE,
  invalid,
  type Json,
  missing,
  oneInvalid,
  type Row,
  refuses,
} from './case.ts';
import { ARN, MADE, made, NAME } from './own-table.ts';

/** PutResourcePolicy, GetResourcePolicy, DeleteResourcePolicy, and the policy of a new table. */

const policy = (more: Json = {}) =>
  JSON.stringify({
    Version: '2012-10-17',
    Statement: [
      {
        Effect: 'Allow',
        Principal: { AWS: 'arn:aws:iam::000000000000:user/ann' },
        Action: 'dynamodb:GetItem',
        Resource: ARN,
        ...more,
      },
    ],
  });
const Policy = policy();
const OTHER = policy({ Action: 'dynamodb:Query' });
const IT = { ResourceArn: ARN };
const NONE = refuses('PolicyNotFoundException', /not found/);
const MISTAKE = invalid(/Invalid policy document/);
const before = [made({ ResourcePolicy: Policy })];
const has = (text?: string) =>
  [['GetResourcePolicy', IT, text ? contains({ Policy: text }) : NONE]] as const;

function withResources(operation: string, rest: Json, rows: readonly Row[]): readonly Case[] {
  return [
    ...cases(operation, 'documented', rows),
    ...cases(operation, 'derived', [
      ['no resource', rest, oneInvalid(missing('resourceArn'))],
      ['an empty resource', { ...rest, ResourceArn: '' }, invalid(/greater than or equal to 1/)],
      [
        'a long resource',
        { ...rest, ResourceArn: 'a'.repeat(1284) },
        invalid(/less than or equal to 1283/),
      ],
      ['a name for an ARN', { ...rest, ResourceArn: NAME }, invalid(/ARNs must start with/)],
      ['an index', { ...rest, ResourceArn: `${ARN}/index/by-x` }, invalid(/Invalid ResourceArn/)],
      ['a missing table', { ...rest, ...IT }, refuses('ResourceNotFoundException', /not found/)],
    ]),
  ];
}

export const resourcePolicies: readonly Case[] = [
  ...withResources('PutResourcePolicy', { Policy }, [
    [
      'a first policy',
      { ...IT, Policy, ExpectedRevisionId: 'NO_POLICY' },
      FINE,
      { ...MADE, after: has(Policy) },
    ],
    ['in place of another', { ...IT, Policy: OTHER }, FINE, { before, after: has(OTHER) }],
    [
      'NO_POLICY where there is one',
      { ...IT, Policy: OTHER, ExpectedRevisionId: 'NO_POLICY' },
      NONE,
      { before, after: has(Policy) },
    ],
    ['no Policy', IT, oneInvalid(missing('policy'))],
    [
      'no principal',
      { ...IT, Policy: policy({ Principal: undefined }) },
      MISTAKE,
      { ...MADE, source: 'derived' },
    ],
    ['more than 20 KB', { ...IT, Policy: Policy.padEnd(20 * 1024 + 1) }, invalid(/20480/), MADE],
  ]),
  ...withResources('GetResourcePolicy', {}, [
    ['the policy of a new table', IT, contains({ Policy }), { before }],
    [
      'after a change of tags',
      IT,
      contains({ Policy }),
      { before: [...before, ['TagResource', { ...IT, Tags: [{ Key: 'a', Value: 'b' }] }]] },
    ],
    [
      'after a change of the table',
      IT,
      contains({ Policy }),
      {
        before: [
          ...before,
          ['UpdateTable', { TableName: NAME, TableClass: 'STANDARD_INFREQUENT_ACCESS' }],
        ],
      },
    ],
  ]),
  ...withResources('DeleteResourcePolicy', {}, [
    ['a policy', IT, FINE, { before, after: has() }],
    ['no policy', IT, equals({}), MADE],
    ['another revision', { ...IT, ExpectedRevisionId: '0' }, NONE, { before, after: has(Policy) }],
    ['a revision where there is none', { ...IT, ExpectedRevisionId: '0' }, NONE, MADE],
  ]),
  ...cases('CreateTable', 'derived', [
    ['a policy that is no JSON', made({ ResourcePolicy: '{' })[1], MISTAKE],
  ]),
];
