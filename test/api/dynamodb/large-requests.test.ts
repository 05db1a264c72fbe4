import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { refuseExcess } from '../../../src/api/dynamodb/decode/request-limits.ts';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { type Json, N, S, TestApi } from './helpers.ts';

let api: TestApi;
beforeEach(async () => {
  api = new TestApi();
  await api.table('tab', 'pk:S');
});
afterEach(() => vi.restoreAllMocks());

const times = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i));
const named = (count: number, value: unknown, prefix = '') =>
  Object.fromEntries(
    times(count, (i) => [`${prefix}${i.toString(36).padStart(4, 'a')}.${i}`, value]),
  );
const LONG = 'n'.repeat(16_400);
const TableName = 'tab';

describe('[B4] maps and lists without a bound of their own', () => {
  const Key = { pk: S('a') };
  const NOT_NULL = { ComparisonOperator: 'NOT_NULL' };
  const IN = { ComparisonOperator: 'IN', AttributeValueList: times(50_002, N) };

  test.each<[string, string, () => Json, RegExp]>([
    [
      'UpdateItem',
      'AttributeUpdates',
      () => ({ Key, AttributeUpdates: named(150_001, {}) }),
      /150000 members/,
    ],
    ['Scan', 'ScanFilter', () => ({ ScanFilter: named(193, NOT_NULL, LONG) }), /192 names/],
    [
      'DeleteItem',
      'Expected',
      () => ({ Key, Expected: named(193, NOT_NULL, 'é'.repeat(16_400)) }),
      /192 names/,
    ],
    ['Query', 'QueryFilter', () => ({ QueryFilter: named(3, IN) }), /150000 elements/],
    [
      'PutItem',
      'Item',
      () => ({ Item: { ...Key, m: { M: named(193, N(1), LONG) } } }),
      /192 names/,
    ],
    ['UntagResource', 'TagKeys', () => ({ TagKeys: times(150_001, String) }), /150000 elements/],
    [
      'BatchWriteItem',
      'RequestItems',
      () => ({ RequestItems: { tab: times(200_000, () => 0) } }),
      /150000 elements/,
    ],
  ])('%s is refused before its %s are parsed', async (operation, _, input, message) => {
    const parse = vi.spyOn(JSON, 'parse');
    expect(await api.invalid(operation, { TableName, ...input() })).toMatch(message);
    expect(parse.mock.calls.some(([text]) => text.length > 300_000)).toBe(false);
  });

  test('long names are also limited as the values of placeholders', async () => {
    const ExpressionAttributeNames = Object.fromEntries(times(193, (i) => [`#${i}`, LONG + i]));
    const ProjectionExpression = Object.keys(ExpressionAttributeNames).join();
    const input = { TableName, ProjectionExpression, ExpressionAttributeNames };
    expect(await api.invalid('Scan', input)).toMatch(/192 names/);
  });

  test('names count by their characters, and the lists of an item do not count', async () => {
    await api.ok('Scan', { TableName, ScanFilter: named(193, NOT_NULL, 'é'.repeat(9_000)) });
    const Value = { L: times(160_000, () => S('')) };
    await api.ok('UpdateItem', { TableName, Key, AttributeUpdates: { list: { Value } } });
  });
});

describe('[B4] more values than items can hold', () => {
  const ITEM_TOO_LARGE = /^Item size has exceeded the maximum allowed size$/;
  const TOO_MANY = /at most 969200 bytes/;
  const repeated = (count: number, text: string) => `${text},`.repeat(count - 1) + text;
  const listOf = (type: string, count: number, text: string) =>
    `{"${type}":[${repeated(count, text)}]}`;
  const numbers = listOf('NS', 340_000, '"1E-125"');
  const KEY = '"Key":{"pk":{"S":"a"}}';

  async function expectRefusal(operation: string, parameters: string, message: RegExp) {
    const parse = vi.spyOn(JSON, 'parse');
    expect(await api.invalid(operation, `{"TableName":"tab",${parameters}}`)).toMatch(message);
    expect(parse.mock.calls.some(([text]) => text.length > 300_000)).toBe(false);
  }

  test.each<[string, () => string]>([
    ['a set of numbers', () => listOf('NS', 150_000, '"1E-125"')],
    ['a set of strings', () => listOf('SS', 160_000, '"abcde"')],
    ['a list of empty objects', () => listOf('L', 410_000, '{}')],
    ['a list of numbers', () => listOf('L', 140_000, '{"N":"1"}')],
    ['many small sets', () => listOf('L', 5_000, listOf('BS', 100, '"AA=="'))],
    ['many small maps', () => listOf('L', 110_000, '{"M":{"abc":0}}')],
    ['nested lists', () => listOf('L', 5_000, '['.repeat(100) + ']'.repeat(100))],
    ['nested maps', () => listOf('L', 5_000, `${'{"M":'.repeat(100)}0${'}'.repeat(100)}`)],
  ])('an item with %s is refused before it is parsed', (_, value) =>
    expectRefusal('PutItem', `"Item":{"v":${value()}}`, ITEM_TOO_LARGE),
  );

  test.each<[string, string]>([
    ['GetItem', '"Key":{"pk":@}'],
    ['Scan', '"ExpressionAttributeValues":{":v":@}'],
    ['Query', '"QueryFilter":{"v":{"AttributeValueList":[@]}}'],
    ['UpdateItem', `${KEY},"AttributeUpdates":{"v":{"Value":@}}`],
    ['BatchGetItem', '"RequestItems":{"tab":{"Keys":[{"pk":@}]}}'],
    ['BatchWriteItem', '"RequestItems":{"tab":[{"DeleteRequest":{"Key":{"pk":@}}}]}'],
    ['TransactWriteItems', '"TransactItems":[{"Update":{"ExpressionAttributeValues":{":v":@}}}]'],
    ['ExecuteStatement', '"Parameters":[@]'],
    ['BatchExecuteStatement', '"Statements":[{"Parameters":[@]}]'],
    ['ListTables', '"Unknown":@'],
  ])('%s with %s is refused before it is parsed', (operation, parameters) =>
    expectRefusal(operation, parameters.replace('@', numbers), TOO_MANY),
  );

  test('the maps of a request count together', () => {
    const updates = `"AttributeUpdates":{${repeated(149_000, '"abc":{"Action":"DELETE"}')}}`;
    const expected = `"Expected":{${repeated(149_000, '"abc":{"Exists":false}')}}`;
    return expectRefusal('UpdateItem', `${KEY},${updates},${expected}`, TOO_MANY);
  });

  test('a repeated Item is not packed again and again', () =>
    expectRefusal(
      'PutItem',
      repeated(6, `"Item":{"v":${listOf('L', 60_000, '{"N":"1"}')}}`),
      TOO_MANY,
    ));

  /** Each fills an item. The limits do not look for duplicates, so that members stand for others of their size. */
  test.each<[string, () => string]>([
    ['empty strings', () => listOf('L', 409_590, '{"S":""}')],
    ['sets of an empty string', () => listOf('L', 409_590, '{"SS":[""]}')],
    ['fields that are null', () => listOf('L', 204_790, '{"N":null,"L":null,"BOOL":true}')],
    ['numbers', () => listOf('L', 136_530, '{"N":"1"}')],
    ['empty lists', () => listOf('L', 102_390, '{"L":[]}')],
    ['escaped names', () => listOf('L', 68_260, '{"M":{"\\u0001":{"\\u0053":""}}}')],
    ['attributes named like types', () => listOf('L', 68_260, '{"M":{"N":{"S":""}}}')],
    ['the largest set of binaries', () => listOf('BS', 158_548, '"AAAA"')],
    ['the largest set of numbers', () => listOf('NS', 140_755, '"1"')],
    ['small sets of binaries', () => listOf('L', 1_593, listOf('BS', 257, '"AA=="'))],
  ])('an item of %s passes, with a condition on as much', (_, make) => {
    const value = make();
    refuseExcess(utf8(`{"Item":{"v":${value}},"Expected":{"v":{"Value":${value}}}}`));
  });

  test('AttributeUpdates may set all attributes of the widest item', () => {
    const updates = repeated(143_000, '"abc":{"Action":"PUT","Value":{"S":""}}');
    refuseExcess(utf8(`{${KEY},"AttributeUpdates":{${updates}}}`));
  });
});

describe('[E9] a large batch or transaction', () => {
  const MEMBERS = 12;
  const NUMBERS = 2_500;
  // Numbers that are equal as doubles are sorted as texts, which the test can watch.
  const set = { NS: times(NUMBERS, (i) => `1.${String((i * 7919) % 100_003).padStart(18, '0')}1`) };
  const itemOf = (i: number) => ({ pk: S(`k${i}`), set });
  const insert = (i: number) => ({
    Statement: `INSERT INTO tab VALUE {'pk': 'k${i}', 'set': ?}`,
    Parameters: [set],
  });
  const update = (i: number) => ({
    TableName,
    Key: { pk: S(`k${i}`) },
    UpdateExpression: 'SET #s = :s',
    ExpressionAttributeNames: { '#s': 'set' },
    ExpressionAttributeValues: { ':s': set },
  });
  const puts = () => times<unknown>(MEMBERS, (i) => ({ PutRequest: { Item: itemOf(i) } }));

  test.each<[string, Json]>([
    ['BatchWriteItem', { RequestItems: { tab: puts() } }],
    [
      'TransactWriteItems',
      {
        ClientRequestToken: 't',
        TransactItems: times(MEMBERS, (i) =>
          i % 2 ? { Put: { TableName, Item: itemOf(i) } } : { Update: update(i) },
        ),
      },
    ],
    ['ExecuteTransaction', { ClientRequestToken: 't', TransactStatements: times(MEMBERS, insert) }],
    ['BatchExecuteStatement', { Statements: times(MEMBERS, insert) }],
  ])('%s sorts the set of one member in a turn', async (operation, input) => {
    const turns = vi.spyOn(api.database, 'nextTurn').mock;
    const { sort } = Array.prototype;
    const sortedIn: number[] = [];
    vi.spyOn(Array.prototype, 'sort').mockImplementation(function (this: unknown[], order) {
      const isGiven = this.length === NUMBERS && this[1] === set.NS[1];
      if (isGiven) sortedIn.push(turns.calls.length);
      return sort.call(this, order);
    });
    await api.ok(operation, input);
    expect(sortedIn).toEqual(times(MEMBERS, (i) => i));
    const { Items } = await api.ok('Scan', { TableName });
    const NS = set.NS.toSorted();
    expect(Items).toMatchObject(times(MEMBERS, () => ({ set: { NS } })));
  });

  test.each<[string, (members: unknown[]) => Json]>([
    ['a member of a wrong type', (tab) => ({ RequestItems: { tab: [...tab, 0] } })],
    ['a member like a stand-in', (tab) => ({ RequestItems: { tab: [...tab, { at: 0 }] } })],
    ['a list among the members', (tab) => ({ RequestItems: { tab: [[{ at: 0 }], ...tab] } })],
    ['a map of members', (tab) => ({ RequestItems: { tab: { ...tab } } })],
    [
      'an earlier wrong parameter',
      (tab) => ({ ReturnConsumedCapacity: 1, RequestItems: { tab: [...tab, { PutRequest: [] }] } }),
    ],
    [
      'a later wrong parameter',
      (tab) => ({ RequestItems: { tab: [...tab, { PutRequest: [] }] }, ReturnConsumedCapacity: 1 }),
    ],
    [
      'an invalid value',
      (tab) => ({
        RequestItems: { tab: [...tab, { PutRequest: { Item: { v: { NS: ['1', '1.0'] } } } }] },
      }),
    ],
    [
      'an unknown parameter',
      (tab) => ({ Other: [[{ PutRequest: 1 }]], RequestItems: { tab: [null, ...tab] } }),
    ],
  ])('with %s, it gets the response of a small one', async (_, request) => {
    const small = [{ PutRequest: { Item: { pk: S('k') } } }];
    expect(await api.call('BatchWriteItem', request(puts()))).toEqual(
      await api.call('BatchWriteItem', request(small)),
    );
  });

  test('each member has the limit of long names for itself', async () => {
    const Statements = times(9, (i) => ({
      Statement: `INSERT INTO tab VALUE {'pk': 'k${i}', 'm': ?}`,
      Parameters: [{ M: named(24, N(1), LONG) }],
    }));
    expect(await api.ok('BatchExecuteStatement', { Statements })).toEqual({
      Responses: times(9, () => ({ TableName })),
    });
  });
});

test('[B4] an item of zeros is judged by its true size, however they are spelled', async () => {
  const list = (length: number, ...texts: string[]) => ({
    TableName,
    Item: { pk: S('a'), l: { L: times(length, (i) => ({ N: texts[i % texts.length] })) } },
  });
  await api.ok('PutItem', list(204_796, '0', '-0', '0.0', '0e5'));
  expect(() => refuseExcess(utf8(JSON.stringify(list(140_000, '0.01'))))).toThrow(/Item size/);
});
