import {
  type Case,
  cases,
  type Expected,
  equals,
  invalid,
  type Json,
  member,
  missing,
  N,
  OWN,
  oneInvalid,
  type Row,
  refuses,
  S,
} from './case.ts';
import { LINE, ZOO } from './tables.ts';

/** BatchExecuteStatement. Each statement has its own response, and an error of one leaves the others alone. */

type Statement = string | Json;
const batch = (...statements: readonly Statement[]): Json => ({
  Statements: statements.map((one) => (typeof one === 'string' ? { Statement: one } : one)),
});
const answers = (...Responses: readonly Json[]) => equals({ Responses });
const error = (Code: string, Message: string, more: Json = {}): Json => ({
  Error: { Code, Message },
  ...more,
});

const select = (sk: number) => `SELECT * FROM zoo WHERE pk = 'line' AND sk = ${sk}`;
const found = (place: number): Json => ({ TableName: 'zoo', Item: LINE[place] });
const NEEDS_KEY = error(
  'ValidationError',
  'Select statements within BatchExecuteStatement must specify the primary key in the where clause.',
);

const reads: readonly Row[] = [
  ['items, each at its position', batch(select(20), select(10)), answers(found(1), found(0))],
  [
    'a missing item has no Item',
    batch(select(10), select(11)),
    answers(found(0), { TableName: 'zoo' }),
  ],
  [
    'parameters',
    batch({ Statement: 'SELECT s FROM zoo WHERE pk = ? AND sk = ?', Parameters: [S('zoo'), N(1)] }),
    answers({ TableName: 'zoo', Item: { s: ZOO['s'] } }),
  ],
  [
    'a statement that is none',
    batch('SLECT *', select(10)),
    answers(
      error(
        'ValidationError',
        "Statement wasn't well formed, can't be processed: Expected data manipulation",
      ),
      found(0),
    ),
  ],
  [
    'a missing table',
    batch(select(10), "SELECT * FROM nowhere WHERE pk = 'a'"),
    answers(found(0), error('ResourceNotFound', 'Requested resource not found')),
  ],
  ...[
    "SELECT * FROM zoo WHERE v = 'a'",
    "SELECT * FROM zoo WHERE pk = 'line'",
    'SELECT * FROM "boats"."by-crew" WHERE crew = 1',
    'SELECT * FROM "boats"."by-crew" WHERE pk = \'ann\' AND crew = 1',
  ].map((statement): Row => [statement, batch(statement), answers(NEEDS_KEY)]),
];

const units = (CapacityUnits: number, place: number): Expected =>
  equals({ Responses: [found(place)], ConsumedCapacity: [{ TableName: 'zoo', CapacityUnits }] });
const priced = (...statements: readonly Statement[]) => ({
  ...batch(...statements),
  ReturnConsumedCapacity: 'TOTAL',
});
const consistent = { Statement: select(10), ConsistentRead: true };
const prices: readonly Row[] = [
  ['half a unit', priced(select(10)), units(0.5, 0)],
  ['one with ConsistentRead', priced(consistent), units(1, 0)],
  ['ConsistentRead: false', priced({ ...consistent, ConsistentRead: false }), units(0.5, 0)],
  [
    'each statement has its own ConsistentRead',
    priced(consistent, select(20)),
    equals({
      Responses: [found(0), found(1)],
      ConsumedCapacity: [{ TableName: 'zoo', CapacityUnits: 1.5 }],
    }),
  ],
];

const TableName = 'tab';
const KEY = { pk: S(OWN) };
const ITEM = { ...KEY, n: N(1) };
const WHERE = `WHERE pk = '${OWN}'`;
const before = { before: [['PutItem', { TableName, Item: ITEM }] as const] };
const then = (item?: Json) => ({
  after: [
    [
      'GetItem',
      { TableName, Key: KEY, ConsistentRead: true },
      equals(item ? { Item: item } : {}),
    ] as const,
  ],
});
const FAILED = 'The conditional request failed';

const writes: readonly Row[] = [
  [
    'INSERT and UPDATE',
    batch(`INSERT INTO tab VALUE {'pk': '${OWN}-2'}`, `UPDATE tab SET n = 2 ${WHERE}`),
    answers({ TableName }, { TableName }),
    { ...before, ...then({ ...ITEM, n: N(2) }) },
  ],
  [
    'INSERT of an item that is there',
    batch(`INSERT INTO tab VALUE {'pk': '${OWN}'}`),
    answers(error('DuplicateItem', 'Duplicate primary key exists in table', { TableName })),
    { ...before, ...then(ITEM) },
  ],
  [
    'a failed condition',
    batch(`UPDATE tab SET n = 3 ${WHERE} AND n = 2`),
    answers(error('ConditionalCheckFailed', FAILED, { TableName })),
    { ...before, ...then(ITEM) },
  ],
  [
    'a failed condition with its item',
    batch({
      Statement: `UPDATE tab SET n = 3 ${WHERE} AND n = 2`,
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    }),
    answers({ Error: { Code: 'ConditionalCheckFailed', Message: FAILED, Item: ITEM }, TableName }),
    before,
  ],
  [
    'DELETE RETURNING',
    batch(`DELETE FROM tab ${WHERE} RETURNING ALL OLD *`),
    answers({ TableName, Item: ITEM }),
    { ...before, ...then() },
  ],
  ...(
    [
      ['SET n = 2', 'ALL NEW', { Item: { ...ITEM, n: N(2) } }],
      ['SET n = 2', 'MODIFIED NEW', { Item: { n: N(2) } }],
      ['REMOVE n', 'MODIFIED NEW', {}],
    ] as const
  ).map(
    ([changes, what, item]): Row => [
      `${changes} RETURNING ${what}`,
      batch(`UPDATE tab ${changes} ${WHERE} RETURNING ${what} *`),
      answers({ TableName, ...item }),
      before,
    ],
  ),
  [
    'a wrong RETURNING',
    batch(`DELETE FROM tab ${WHERE} RETURNING MODIFIED OLD *`),
    answers(
      error(
        'ValidationError',
        'Invalid returning clause: RETURNING MODIFIED OLD *. Only RETURNING ALL OLD * is allowed in DELETE statements.',
      ),
    ),
    { ...before, ...then(ITEM) },
  ],
];

const whole: readonly Row[] = [
  [
    'reads and writes together',
    batch(select(10), `DELETE FROM tab ${WHERE}`),
    invalid('Read and write requests together in the same batch is not supported.'),
    { ...before, ...then(ITEM) },
  ],
  [
    'one item twice',
    batch(select(10), select(10)),
    invalid('Provided list of item keys contains duplicates'),
  ],
  [
    'no statements',
    batch(),
    oneInvalid(member('[]', 'statements', 'have length greater than or equal to 1')),
  ],
  [
    '26 statements',
    batch(...Array.from({ length: 26 }, (_, i) => select(i))),
    invalid(/Member must have length less than or equal to 25$/),
  ],
  ['no list', {}, oneInvalid(missing('statements'))],
  ['a text', { Statements: 'x' }, refuses('SerializationException', /./), { isRaw: true }],
];

export const statementBatches: readonly Case[] = [
  ...cases('BatchExecuteStatement', 'captured', [...reads, ...prices, ...writes]),
  ...cases('BatchExecuteStatement', 'documented', whole),
];
