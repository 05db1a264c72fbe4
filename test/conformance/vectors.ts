import { numbers, vectorIndex, vectorTable } from '../support/vectors.ts';
import { type Call, type Case, cases, equals, invalid, L, refuses, S } from './case.ts';
import { NAME } from './own-table.ts';

/** SearchVectors. test/api/dynamodb/vectors.test.ts has the other validations. */

const SEARCH = { TableName: NAME, IndexName: 'near', SearchVector: numbers(1, 0), TopK: 3 };
const CREATE: Call = [
  'CreateTable',
  vectorTable(NAME, [vectorIndex('near', { DistanceFunction: 'COSINE' })]),
];
const put = (id: string, ...vector: number[]): Call => [
  'PutItem',
  { TableName: NAME, Item: { id: S(id), v: L(...numbers(...vector)) } },
];
const where = (SearchConditionExpression: string) => ({
  ...SEARCH,
  SearchConditionExpression,
  ExpressionAttributeValues: { ':a': S('a') },
});

export const vectors: readonly Case[] = cases('SearchVectors', 'observed', [
  [
    'identical, orthogonal and opposite vectors',
    SEARCH,
    equals({
      SearchResults: ['same', 'across', 'back'].map((id, Score) => ({
        Item: { id: S(id) },
        Score,
      })),
    }),
    {
      before: [CREATE, put('back', -1, 0), put('same', 1, 0), put('across', 0, 1)],
      needsCluster: true,
      isEventual: true,
    },
  ],
  [
    'too few dimensions',
    { ...SEARCH, SearchVector: numbers(1) },
    invalid('Input search vector dimension 1 does not match vector index dimension 2'),
    { before: [CREATE] },
  ],
  [
    'too many results',
    { ...SEARCH, TopK: 101 },
    invalid(
      "Provided TopK value '101' is out of valid range. The value must be between 1 and 100 inclusive",
    ),
  ],
  [
    'a string in the vector',
    { ...SEARCH, SearchVector: [S('1'), S('0')] },
    invalid(/^Search vector contains invalid values/),
  ],
  [
    'a null in the vector',
    { ...SEARCH, SearchVector: [null] },
    refuses('SerializationException', /./),
    { isRaw: true },
  ],
  [
    'another function',
    where('begins_with(lang, :a)'),
    invalid(/not allowed in a search condition; function: begins_with$/),
    { source: 'documented' },
  ],
  [
    'a nested attribute',
    where('lang.code = :a'),
    invalid(/cannot have conditions on nested attributes$/),
    { source: 'documented' },
  ],
  [
    'an empty vector',
    { ...SEARCH, SearchVector: [] },
    invalid(/failed to satisfy constraint/),
    { source: 'derived' },
  ],
  ['an undefined value', where('lang = :b'), invalid(/:b/), { source: 'derived' }],
  [
    'a missing table',
    { ...SEARCH, TableName: 'missing' },
    refuses('ResourceNotFoundException', 'Requested resource not found'),
    { source: 'derived' },
  ],
]);
