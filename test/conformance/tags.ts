import {
  type Case,
  cases,
  type Expected,
  equals,
  invalid,
  type Json,
  member,
  missing,
  OWN,
  oneInvalid,
  type Row,
  refuses,
} from './case.ts';
import { table } from './tables.ts';

/** TagResource, UntagResource and ListTagsOfResource. */

const NAME = `${OWN}-tags`;
const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${NAME}`;
const tag = (Key: string, Value: string) => ({ Key, Value });
const made = (...Tags: readonly Json[]) =>
  ['CreateTable', table(NAME, 'pk:S', Tags.length > 0 ? { Tags } : {})] as const;
const has = (...Tags: readonly Json[]) =>
  [['ListTagsOfResource', { ResourceArn }, equals({ Tags })]] as const;
const one = { before: [made(tag('a', '1'))] };

/** What each of them says of the resource, with the rest of the request. */
const resources = (operation: string, rest: Json, notFound: Expected): readonly Case[] => {
  const of = (arn: string): Json => ({ ResourceArn: arn, ...rest });
  return cases(operation, 'observed', [
    ['no resource', rest, invalid('Invalid TableArn')],
    ...['a:b:c:d:e:f/g', 'arn:aws:dynamodb:local:000000000000:table/ab'].map(
      (arn): Row => [
        `the resource ${arn}`,
        of(arn),
        invalid(`Invalid TableArn: Invalid ResourceArn provided as input ${arn}`),
      ],
    ),
    ['a missing table', of('arn:aws:dynamodb:local:000000000000:table/missing'), notFound],
  ]);
};

const NOT_FOUND = refuses(
  'ResourceNotFoundException',
  'Requested resource not found: ResourceArn: arn:aws:dynamodb:local:000000000000:table/missing not found',
);

const tagged: readonly Row[] = [
  [
    'a tag',
    { ResourceArn, Tags: [tag('b', '2')] },
    equals({}),
    { ...one, after: has(tag('a', '1'), tag('b', '2')) },
  ],
  [
    'a tag in place of another',
    { ResourceArn, Tags: [tag('a', '2')] },
    equals({}),
    { ...one, after: has(tag('a', '2')) },
  ],
  [
    'an empty value',
    { ResourceArn, Tags: [tag('a', '')] },
    equals({}),
    { before: [made()], after: has(tag('a', '')) },
  ],
  [
    'a key of 128 and a value of 256 characters',
    { ResourceArn, Tags: [tag('k'.repeat(128), 'v'.repeat(256))] },
    equals({}),
    { before: [made()] },
  ],
];
const untaggable: readonly Row[] = [
  ['no Tags', { ResourceArn }, oneInvalid(missing('tags')), one],
  [
    'an empty list',
    { ResourceArn, Tags: [] },
    invalid('Atleast one Tag needs to be provided as Input.'),
    one,
  ],
  [
    'a key of 129 characters',
    { ResourceArn, Tags: [tag('k'.repeat(129), '')] },
    oneInvalid(
      member('k'.repeat(129), 'tags.1.member.key', 'have length less than or equal to 128'),
    ),
    { ...one, source: 'documented' },
  ],
  [
    'a value of 257 characters',
    { ResourceArn, Tags: [tag('k', 'v'.repeat(257))] },
    oneInvalid(
      member('v'.repeat(257), 'tags.1.member.value', 'have length less than or equal to 256'),
    ),
    { ...one, source: 'documented' },
  ],
  [
    'an empty key',
    { ResourceArn, Tags: [tag('', 'v')] },
    oneInvalid(member('', 'tags.1.member.key', 'have length greater than or equal to 1')),
    { ...one, source: 'documented' },
  ],
  [
    'a reserved key',
    { ResourceArn, Tags: [tag('aws:x', 'v')] },
    invalid(/aws:/),
    { ...one, source: 'documented' },
  ],
];

const untagged: readonly Row[] = [
  [
    'a tag',
    { ResourceArn, TagKeys: ['a'] },
    equals({}),
    { before: [made(tag('a', '1'), tag('b', '2'))], after: has(tag('b', '2')) },
  ],
  [
    'all tags',
    { ResourceArn, TagKeys: ['b', 'a'] },
    equals({}),
    { before: [made(tag('a', '1'), tag('b', '2'))], after: has() },
  ],
  [
    'a tag that is not there',
    { ResourceArn, TagKeys: ['lost'] },
    equals({}),
    { ...one, after: has(tag('a', '1')) },
  ],
  [
    'another case',
    { ResourceArn, TagKeys: ['A'] },
    equals({}),
    { ...one, after: has(tag('a', '1')) },
  ],
];
const notUntagged: readonly Row[] = [
  ['no TagKeys', { ResourceArn }, oneInvalid(missing('tagKeys')), one],
  [
    'an empty list',
    { ResourceArn, TagKeys: [] },
    invalid('Atleast one Tag Key needs to be provided as Input.'),
    one,
  ],
];

const listed: readonly Row[] = [
  ['no tags', { ResourceArn }, equals({ Tags: [] }), { before: [made()] }],
  ['tags of a new table', { ResourceArn }, equals({ Tags: [tag('a', '1')] }), one],
  [
    'tags by the default ARN',
    { ResourceArn: `arn:aws:dynamodb:local:000000000000:table/${NAME}` },
    equals({ Tags: [tag('a', '1')] }),
    { ...one, source: 'derived' },
  ],
  [
    'a table of the usual tests',
    { ResourceArn: 'arn:aws:dynamodb:local:000000000000:table/zoo' },
    equals({ Tags: [] }),
  ],
  ...[1, 2, 3].map(
    (count): Row => [
      `${count} tags in their order`,
      { ResourceArn },
      equals({ Tags: ['x', 'y', 'z'].slice(0, count).map((key) => tag(key, `${count}`)) }),
      { before: [made(...['x', 'y', 'z'].slice(0, count).map((key) => tag(key, `${count}`)))] },
    ],
  ),
];

export const tags: readonly Case[] = [
  ...cases('TagResource', 'documented', tagged),
  ...cases('TagResource', 'observed', untaggable),
  ...resources('TagResource', { Tags: [tag('a', 'b')] }, NOT_FOUND),
  ...cases('UntagResource', 'documented', untagged),
  ...cases('UntagResource', 'observed', notUntagged),
  ...resources(
    'UntagResource',
    { TagKeys: ['a'] },
    refuses('ResourceNotFoundException', 'Requested resource not found'),
  ),
  ...cases('ListTagsOfResource', 'documented', listed),
  ...resources('ListTagsOfResource', {}, NOT_FOUND),
];
