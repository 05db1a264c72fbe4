import { describe, expect, test } from 'vitest';
import { type Json, N, S } from './helpers.ts';
import {
  apiOfEachTest,
  at,
  CAPACITY,
  INVALID,
  KEY,
  member,
  ONE,
  put,
  RETURN_VALUES,
  refused,
} from './refusals.ts';

const api = apiOfEachTest();

const OVER =
  'Number overflow. Attempting to store a number with magnitude larger than supported range';
const UNDER =
  'Number underflow. Attempting to store a number with magnitude smaller than supported range';
const NOT_A_NUMBER = 'The parameter cannot be converted to a numeric value';

describe('[DB8] numbers', () => {
  const MANY = 'Attempting to store more than 38 significant digits in a Number';
  const numbers: readonly (readonly [string, string])[] = [
    ['1e126', OVER],
    ['0e126', OVER],
    ['1e99999999999', OVER],
    ['1e-131', UNDER],
    ['0e-131', UNDER],
    ['1e-99999999999', UNDER],
    ['1e-9223372036854775808', UNDER],
    ['1e-9223372036854775809', `${NOT_A_NUMBER}: 1e-9223372036854775809`],
    ['1e9223372036854775808', `${NOT_A_NUMBER}: 1e9223372036854775808`],
    ['1'.repeat(39), MANY],
    ...[' 1', '0x10', 'Infinity', '1e', '', '+', '.', '1_000', '1.2e3.4'].map(
      (text) => [text, `${NOT_A_NUMBER}: ${text}`] as const,
    ),
  ];
  refused(
    numbers.map(([text, message]) => [
      'PutItem',
      put({ Item: { ...KEY, n: N(text) } }),
      ONE + message,
    ]),
  );

  const wrong = N('abc');
  const message = `${NOT_A_NUMBER}: abc`;
  const nested = { M: { x: { L: [{ NS: ['1', 'abc'] }] } } };
  const condition = { ExpressionAttributeValues: { ':v': wrong, ':p': S('a') } };
  refused([
    ['PutItem', { Item: { pk: wrong } }, ONE + message],
    ['PutItem', put({ Item: { ...KEY, nested } }), ONE + message],
    ['DeleteItem', { Key: { pk: wrong } }, ONE + message],
    [
      'DeleteItem',
      at({ ConditionExpression: 'a = :v', ExpressionAttributeValues: { ':v': wrong } }),
      ONE + message,
    ],
    [
      'UpdateItem',
      at({ UpdateExpression: 'SET a = :v', ExpressionAttributeValues: { ':v': nested } }),
      ONE + message,
    ],
    ['UpdateItem', at({ AttributeUpdates: { a: { Value: wrong } } }), ONE + message],
    ['GetItem', { Key: { pk: wrong } }, message],
    [
      'Query',
      { ...condition, KeyConditionExpression: 'pk = :p', FilterExpression: 'a = :v' },
      message,
    ],
    [
      'Scan',
      { FilterExpression: 'a = :v', ExpressionAttributeValues: { ':v': wrong } },
      `ExpressionAttributeValues contains invalid value: ${message} for key :v`,
    ],
  ]);

  test.each([
    ['0e125', '0'],
    ['0e-130', '0'],
    ['-0', '0'],
    ['+.5', '0.5'],
    ['1.', '1'],
    ['00042', '42'],
    ['1.23E10', '12300000000'],
    ['+1.5', '1.5'],
    ['0.1e126', `1${'0'.repeat(125)}`],
  ])('%s is stored as %s', async (written, stored) => {
    await api().put('tab', { ...KEY, n: N(written) });
    expect(await api().ok('GetItem', { TableName: 'tab', Key: KEY })).toEqual({
      Item: { ...KEY, n: N(stored) },
    });
  });
});

describe('[DB12] duplicates in sets', () => {
  const text = { SS: ['b', 'a', 'b'] };
  const bytes = { BS: ['/w==', 'AA==', 'AA=='] };
  const numbers = { NS: ['2', '1', '2'] };
  refused([
    [
      'GetItem',
      { Key: { pk: text } },
      `${INVALID}Input collection ["a", "b", "b"] contains duplicates.`,
    ],
    [
      'GetItem',
      { Key: { pk: { SS: ['d', 'c', 'd', 'a', 'c'] } } },
      `${INVALID}Input collection ["c", "d", "d", "a", "c"] contains duplicates.`,
    ],
    [
      'UpdateItem',
      at({ AttributeUpdates: { a: { Value: bytes } } }),
      `${ONE}${INVALID}Input collection ["AA==","/w==","AA=="]of type BS contains duplicates.`,
    ],
    [
      'PutItem',
      put({ Item: { ...KEY, numbers } }),
      `${ONE}${INVALID}Input collection contains duplicates.`,
    ],
    [
      'Query',
      {
        KeyConditionExpression: 'pk = :p',
        FilterExpression: 'a = :v',
        ExpressionAttributeValues: { ':p': S('a'), ':v': numbers },
      },
      `${INVALID}Input collection contains duplicates.`,
    ],
    [
      'PutItem',
      put({ Item: { ...KEY, s: { SS: ['', ''] } } }),
      `${ONE}${INVALID}Input collection ["", ""] contains duplicates.`,
    ],
  ]);

  test('one empty member is fine', async () => {
    const update = (expression: string, v: Json) =>
      api().ok('UpdateItem', {
        TableName: 'tab',
        Key: KEY,
        UpdateExpression: expression,
        ExpressionAttributeValues: { ':v': v },
        ReturnValues: 'ALL_NEW',
      });
    expect(await update('ADD s :v', { SS: [''] })).toEqual({
      Attributes: { ...KEY, s: { SS: [''] } },
    });
    await update('ADD s :v', { SS: ['a'] });
    expect(await update('DELETE s :v', { SS: ['a'] })).toEqual({
      Attributes: { ...KEY, s: { SS: [''] } },
    });
  });
});

describe('[DB8] [DB12] BatchWriteItem speaks in older words, and reads numbers as Java does', () => {
  const JAVA: readonly (readonly [Json, string])[] = [
    [N('abc'), `${NOT_A_NUMBER}: abc`],
    [N(''), NOT_A_NUMBER],
    [N('1e126'), OVER],
    [N('0e126'), OVER],
    [N('1e-131'), UNDER],
    [N('1e2147483646'), OVER],
    [N('1e2147483647'), UNDER],
    [N('1e-2147483647'), UNDER],
    [N('1.5e-2147483647'), `${NOT_A_NUMBER}: 1.5e-2147483647`],
    [N('1e2147483648'), `${NOT_A_NUMBER}: 1e2147483648`],
    [{ SS: ['b', 'a', 'b'] }, `${INVALID}Input collection [b, a, b] contains duplicates.`],
    [
      { BS: ['/w==', 'AA==', 'AA=='] },
      `${INVALID}Input collection [/w==, AA==, AA==]of type BS contains duplicates.`,
    ],
    [{ NS: ['2', '1', '2'] }, 'Input collection contains duplicates'],
  ];
  refused(
    JAVA.map(([v, message]) => [
      'BatchWriteItem',
      { TableName: undefined, RequestItems: { tab: [{ PutRequest: { Item: { ...KEY, v } } }] } },
      message,
    ]),
  );
});

describe('[DB11] sizes', () => {
  const TOO_LARGE = 'Item size has exceeded the maximum allowed size';
  const TOO_LARGE_UPDATE = 'Item size to update has exceeded the maximum allowed size';
  const text = (length: number) => S('x'.repeat(length));
  const update = (UpdateExpression: string, v: Json, more: Json = {}) => ({
    TableName: 'tab',
    Key: KEY,
    UpdateExpression,
    ExpressionAttributeValues: { ':v': v },
    ...more,
  });

  test('409 600 bytes fit, with the key and what an update leaves as it is', async () => {
    const room = 409_600 - 'pka'.length;
    await api().put('tab', { ...KEY, v: text(room - 1) });
    expect(
      await api().invalid('PutItem', { TableName: 'tab', Item: { ...KEY, v: text(room) } }),
    ).toBe(TOO_LARGE);
    await api().ok('DeleteItem', { TableName: 'tab', Key: KEY });
    await api().ok('UpdateItem', update('SET v = :v', text(room - 1)));
    expect(await api().invalid('UpdateItem', update('SET v = :v', text(room)))).toBe(
      TOO_LARGE_UPDATE,
    );
    expect(await api().invalid('UpdateItem', update('SET w = :v', text(0)))).toBe(TOO_LARGE_UPDATE);
    expect(
      await api().invalid('UpdateItem', {
        TableName: 'tab',
        Key: KEY,
        AttributeUpdates: { w: { Value: text(0) } },
      }),
    ).toBe(TOO_LARGE_UPDATE);
  });

  test('UpdateItem counts the names and values of its SET clauses, used or not, before anything else', async () => {
    await api().put('tab', { ...KEY, a: N(1), b: N(1) });
    const half = text(204_799);
    const both = 'SET a = if_not_exists(a, :v), b = if_not_exists(b, :v)';
    await api().ok('UpdateItem', update(both, half));
    for (const more of [{}, { ConditionExpression: 'attribute_not_exists(pk)' }]) {
      expect(await api().invalid('UpdateItem', update(both, text(204_800), more))).toBe(
        TOO_LARGE_UPDATE,
      );
    }
    // The real name of an alias, and nothing of the condition.
    const long = { ExpressionAttributeNames: { '#n': 'n'.repeat(101) } };
    const alias = 'SET #n = if_not_exists(a, :v)';
    await api().ok('UpdateItem', update(alias, text(409_499), long));
    expect(await api().invalid('UpdateItem', update(alias, text(409_500), long))).toBe(
      TOO_LARGE_UPDATE,
    );
    const condition = update('REMOVE b', text(500_000), { ConditionExpression: 'a <> :v' });
    await api().ok('UpdateItem', condition);
  });

  const expression = (bytes: number) => `attribute_exists(${'a'.repeat(bytes - 18)})`;
  const projection = {
    KeyConditionExpression: 'pk = :p',
    ExpressionAttributeValues: { ':p': S('a') },
  };
  const SIZE = 'Expression size has exceeded the maximum allowed size;';
  test('[DB6] expressions of 4 096 bytes fit', async () => {
    await api().ok('Scan', { TableName: 'tab', FilterExpression: expression(4096) });
  });
  refused([
    ['Scan', { FilterExpression: expression(4097) }, `Invalid FilterExpression: ${SIZE}`],
    [
      'Query',
      { ...projection, ProjectionExpression: 'a'.repeat(4097) },
      `Invalid ProjectionExpression: ${SIZE}`,
    ],
    [
      'UpdateItem',
      at({ UpdateExpression: `REMOVE ${'a'.repeat(4097)}` }),
      `${ONE}Invalid UpdateExpression: ${SIZE}`,
    ],
    [
      'DeleteItem',
      at({ ConditionExpression: expression(4109) }),
      `${ONE}Invalid ConditionExpression: ${SIZE}`,
    ],
  ]);

  const NEST =
    'Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit';
  const maps = (count: number): Json => (count === 0 ? S('x') : { M: { m: maps(count - 1) } });
  test('31 maps around a string are stored', async () => {
    await api().put('tab', { ...KEY, v: maps(31) });
  });
  refused([
    ['PutItem', put({ Item: { ...KEY, v: maps(32) } }), ONE + NEST],
    [
      'BatchWriteItem',
      {
        TableName: undefined,
        RequestItems: { tab: [{ PutRequest: { Item: { ...KEY, v: maps(32) } } }] },
      },
      NEST,
    ],
    [
      'UpdateItem',
      at({ UpdateExpression: 'SET a = :v', ExpressionAttributeValues: { ':v': maps(32) } }),
      ONE + NEST,
    ],
    [
      'DeleteItem',
      at({ ConditionExpression: 'a = :v', ExpressionAttributeValues: { ':v': maps(62) } }),
      `ExpressionAttributeValues contains invalid value: ${NEST} for key :v`,
    ],
    // One that is very deep is judged as one without item or key.
    [
      'UpdateItem',
      at({
        ReturnValues: 'rv',
        ReturnConsumedCapacity: 'rcc',
        ConditionExpression: 'a = :v',
        ExpressionAttributeValues: { ':v': maps(62) },
      }),
      `2 validation errors detected: ${member('rcc', 'returnConsumedCapacity', CAPACITY)}; ${member('rv', 'returnValues', RETURN_VALUES)}`,
    ],
    // The depth is looked at last.
    ['PutItem', put({ Item: { ...KEY, v: maps(32), n: N('abc') } }), `${ONE}${NOT_A_NUMBER}: abc`],
    [
      'PutItem',
      put({ Item: { ...KEY, v: maps(32) }, ConditionExpression: '' }),
      `${ONE}Invalid ConditionExpression: The expression can not be empty;`,
    ],
  ]);
});

test('[DB21] a condition may compare with a value that is one level too deep to be stored', async () => {
  const deepest = (levels: number): Json =>
    levels === 1 ? { L: [] } : { L: [deepest(levels - 1)] };
  await api().put('tab', { ...KEY, v: deepest(32) });
  const request = (ConditionExpression: string, levels: number) => ({
    TableName: 'tab',
    Key: KEY,
    UpdateExpression: 'SET w = :w',
    ConditionExpression,
    ExpressionAttributeValues: { ':v': deepest(levels), ':w': N(1) },
  });
  await api().ok('UpdateItem', request('v = :v', 32));
  expect(await api().error('UpdateItem', request('v = :v', 33))).toMatch(/^ConditionalCheck/);
  await api().ok('UpdateItem', request('v <> :v', 33));
  for (const levels of [34, 62])
    expect(await api().onlyError('UpdateItem', request('v <> :v', levels))).toMatch(/^Nesting/);
});
