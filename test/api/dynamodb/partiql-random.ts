import * as fc from 'fast-check';
import type { Json } from './helpers.ts';

// Requests with random statements: valid ones from the grammar, the same with some tokens exchanged, and ones that repeat a
// few tokens as often as they fit.

const name = fc.constantFrom('pk', 'sk', 'v', 'm.a', 'l[0]', '"pk"', "m['a']", 'absent', '"a b"');
/** Mostly one of the first, so that many statements are valid. */
const mostly = <T>(usual: readonly T[], ...odd: T[]) =>
  fc.oneof(
    { weight: 20, arbitrary: fc.constantFrom(...usual) },
    { weight: 1, arbitrary: fc.constantFrom(...odd) },
  );
const scalar = mostly(
  ["'a'", "'b'", "'it''s'", '1', '2', '-1.5e3', '?'],
  ...['1e126', 'true', 'null', 'missing', '<<1, 2>>', "<<'a'>>", '[1]', "{'a': 1}", "''"],
);
const comparator = fc.constantFrom('=', '=', '=', '<>', '!=', '<', '<=', '>', '>=');
const type = mostly(['MISSING', 'NULL', 'STRING', 'LIST'], 'NUMERIC(1)', 'INT');

const leaf = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(name, comparator, scalar).map((parts) => parts.join(' ')) },
  fc.tuple(fc.constantFrom('pk', 'sk'), scalar).map(([key, value]) => `${key} = ${value}`),
  fc.tuple(name, scalar, scalar).map(([a, b, c]) => `${a} BETWEEN ${b} AND ${c}`),
  fc
    .tuple(name, fc.array(scalar, { minLength: 1, maxLength: 4 }))
    .map(([a, list]) => `${a} IN [${list}]`),
  fc.tuple(name, type).map(([a, b]) => `${a} IS NOT ${b}`),
  fc
    .tuple(fc.constantFrom('begins_with', 'contains', 'attribute_type'), name, scalar)
    .map(([f, a, b]) => `${f}(${a}, ${b})`),
  fc
    .tuple(mostly(['attribute_exists', 'attribute_not_exists'], 'size', 'foo'), name)
    .map(([f, a]) => `${f}(${a})`),
);

const { condition } = fc.letrec<{ condition: string }>((tie) => ({
  condition: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    leaf,
    fc
      .tuple(tie('condition'), fc.constantFrom('AND', 'OR'), tie('condition'))
      .map(([a, b, c]) => `${a} ${b} ${c}`),
    tie('condition').map((one) => `(${one})`),
    tie('condition').map((one) => `NOT ${one}`),
  ),
}));

const from = mostly(['tab'], '"pairs"', 'pairs', '"pairs"."by-v"', 'none');
const key = fc.constantFrom("pk = 'a'", "pk = 'a' AND sk = 1", "pk IN ['a', 'b']", 'pk = ?');
export const randomWhere = fc.oneof(
  key,
  condition,
  fc.tuple(key, condition).map(([a, b]) => `${a} AND (${b})`),
);
const value = fc.oneof(
  scalar,
  fc.tuple(name, fc.constantFrom('+', '-', '*'), scalar).map((parts) => parts.join(' ')),
  fc
    .tuple(fc.constantFrom('list_append', 'if_not_exists', 'set_add', 'set_delete'), name, scalar)
    .map(([f, a, b]) => `${f}(${a}, ${b})`),
);
const change = fc.oneof(
  fc.tuple(name, value).map(([a, b]) => `SET ${a} = ${b}`),
  name.map((one) => `REMOVE ${one}`),
);
const returning = fc.constantFrom('', '', ' RETURNING ALL OLD *', ' RETURNING MODIFIED NEW *');
const order = mostly(['', ' ORDER BY pk'], ' ORDER BY pk, sk DESC', ' ORDER BY v');

const valid = fc.oneof(
  fc
    .tuple(fc.constantFrom('*', 'pk', 'm.a, v'), from, randomWhere, order)
    .map(([a, b, c, d]) => `SELECT ${a} FROM ${b} WHERE ${c}${d}`),
  fc
    .tuple(from, fc.array(change, { minLength: 1, maxLength: 3 }), randomWhere, returning)
    .map(([a, b, c, d]) => `UPDATE ${a} ${b.join(' ')} WHERE ${c}${d}`),
  fc.tuple(from, randomWhere, returning).map(([a, b, c]) => `DELETE FROM ${a} WHERE ${b}${c}`),
  fc
    .tuple(from, scalar, scalar)
    .map(([a, b, c]) => `INSERT INTO ${a} VALUE {'pk': 'a', 'sk': ${b}, 'v': ${c}}`),
);

const token = fc.constantFrom(
  ...'( ) [ ] { } << >> , : . ; ? = <> < + - * / || -- /* */ # @ \' " \n \0 é 😀 \ud800'.split(' '),
  ...'SELECT FROM WHERE AND OR NOT IN IS BETWEEN LIKE ORDER BY SET REMOVE VALUE RETURNING EXISTS NULL'.split(
    ' ',
  ),
  ...'pk sk v tab 1 1e5 1e999999999999 .5 \'a\' "a" size( set_add( m.a l[0] __proto__ constructor'.split(
    ' ',
  ),
);

/** Some tokens of a statement are left out, doubled or exchanged. */
const mutated = fc
  .tuple(
    valid,
    fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 2), token), { minLength: 1, maxLength: 4 }),
  )
  .map(([statement, changes]) => {
    const parts = statement.split(/(?=[ ()[\],.'])/);
    for (const [at, removed, added] of changes) {
      parts.splice(at % (parts.length + 1), removed, ` ${added} `);
    }
    return parts.join('');
  });

/** Few tokens, again and again, up to the length that a statement may have. */
const repeated = fc
  .tuple(
    fc.constantFrom(
      'SELECT * FROM tab WHERE ',
      "SELECT * FROM pairs WHERE pk = 'a' AND ",
      'UPDATE tab SET v = ',
      "INSERT INTO tab VALUE {'pk': ",
      "SELECT * FROM tab WHERE pk = 'a' ORDER BY pk",
      'SELECT ',
      '',
    ),
    fc.array(fc.oneof(token, leaf, fc.constantFrom('[pk]', '[0]', '.a', ', pk', 'size(pk),')), {
      minLength: 1,
      maxLength: 4,
    }),
    fc.constantFrom('', ' ', ' AND ', ' OR ', ' = '),
    fc.constantFrom(10, 100, 8000),
  )
  .map(([head, unit, between, length]) => {
    const text = unit.join(' ') + between;
    return (head + text.repeat(Math.ceil(length / text.length))).slice(0, head.length + length);
  });

const parameter = mostly<Json>(
  [{ S: 'a' }, { N: '1' }],
  ...[{ SS: ['a'] }, { L: [{ N: '1' }] }, { M: {} }, { N: 'x' }, { B: 'AA==' }, { NULL: true }],
);
const options = mostly<Json>([{}, { Limit: 1 }, { ReturnConsumedCapacity: 'INDEXES' }], {
  NextToken: 'WzFd',
});

/** The parameters of a statement, which mostly fit it. */
export const randomStatement: fc.Arbitrary<Json> = fc
  .tuple(
    fc.oneof(valid, valid, mutated, repeated),
    fc.array(parameter, { minLength: 8, maxLength: 8 }),
    options,
  )
  .map(([Statement, parameters, more]) => {
    const count = Math.min(Statement.split('?').length - 1, parameters.length);
    return { Statement, ...(count > 0 && { Parameters: parameters.slice(0, count) }), ...more };
  });
