import { expect, test } from 'vitest';
import { parseBodyWithItems } from '../../../src/api/dynamodb/decode/packed-items.ts';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { ItemView } from '../../../src/state/item/index.ts';
import { Prng } from '../../support/prng.ts';
import { TestApi, tableOf } from './helpers.ts';

const ITEM =
  '{"pk": {"S": "M\\u00fcller"}, "n": {"NS": ["2.50", "1"]}, "m": {"M": {"b": {"B": "AA=="}}}}';
const PUT = `{"TableName": "Things", "Item": ${ITEM}, "ConditionExpression": "attribute_not_exists(x)"}`;
const BATCH = `{"RequestItems": {"Things": [{"PutRequest": {"Item": ${ITEM}}}, {"PutRequest": {"Item": {"pk": {"S": "b"}}}}]}}`;

test('only the items of a request are packed', () => {
  const body = `{"Note": "Item", "Names": {"Item": {"S": "a"}}, "Item" : ${ITEM}}`;
  expect(parseBodyWithItems(utf8(body), { path: [] })).toEqual({
    Note: 'Item',
    Names: { Item: { S: 'a' } },
    Item: expect.any(ItemView),
  });
});

test.each([', "Item": 0', ', "It\\u0065m": 0', '.0', 'e0'])(
  'an item that is followed by %s is left to the parser',
  (rest) => {
    expect(parseBodyWithItems(utf8(`{"Item": ${ITEM}${rest}}`), { path: [] })).toBeUndefined();
  },
);

test.each([
  ['PutItem', PUT],
  ['BatchWriteItem', BATCH],
])('a damaged %s has the same response and effect as without the packer', async (name, body) => {
  const random = new Prng(1);
  const [packing, parsing] = [new TestApi(), new TestApi()];
  for (const api of [packing, parsing]) await api.ok('CreateTable', tableOf('Things', 'pk:S'));
  const statuses = new Set<number>();
  for (let i = 0; i < 600; i++) {
    const at = random.below(body.length);
    const added = '{}[]",: 0x'.charAt(random.below(12));
    const damaged = body.slice(0, at) + added + body.slice(at + random.below(2));
    const response = await packing.call(name, damaged);
    // A name with an escape keeps the packer away.
    const escaped = damaged.replaceAll('"Item"', '"It\\u0065m"');
    expect(response, damaged).toEqual(await parsing.call(name, escaped));
    statuses.add(response.status);
  }
  expect([...statuses].sort()).toEqual([200, 400]);
  const scan = { TableName: 'Things' };
  expect(await packing.ok('Scan', scan)).toEqual(await parsing.ok('Scan', scan));
});
