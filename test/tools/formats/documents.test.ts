import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { decodeStoredItem, ItemView } from '../../../src/state/item/index.ts';
import {
  dataFilesIn,
  manifestsOf,
  readBatches,
  readItems,
  writeItems,
} from '../../../src/tools/formats/index.ts';
import { chunked, DIGITS_38, EVERY_TYPE, KEYS, rowsOf } from './samples.ts';

const JSON_FILE = { format: 'json' } as const;
const ITEM = decodeStoredItem(Buffer.from(JSON.stringify(EVERY_TYPE)));
const [A, B] = [{ id: { S: 'a' } }, { id: { S: 'b' } }];
const PUTS = [A, B].map((Item) => ({ PutRequest: { Item } }));

test.each([
  ['dynamodb-json', 'json'],
  ['ion', 'ion'],
] as const)(
  '[M2] every type comes back from %s, wherever the chunks end',
  async (written, format) => {
    const file = await buffer(writeItems([ITEM, ITEM], { format: written }));
    for (const size of [1, 2, 3, 5, 11, 1_000])
      expect(await rowsOf(file, { format, isStrict: true }, size)).toEqual([
        EVERY_TYPE,
        EVERY_TYPE,
      ]);
  },
);

test.each([5, 37])('packs the lines of an export also in chunks of %i bytes', async (size) => {
  const file = `${JSON.stringify({ Item: A })}\n`.repeat(20);
  const packed: boolean[] = [];
  for await (const { item } of readItems(chunked(file, size), {
    ...JSON_FILE,
    keys: KEYS,
    isStrict: true,
  }))
    packed.push(item instanceof ItemView);
  expect(packed).toEqual(Array(20).fill(true));
});

test.each(['\n', '\r\n', '\r'])(
  '[M3] lines of an export that end with %j keep their numbers, whichever of them are packed',
  async (end) => {
    const long = { ...A, text: { S: 'é😀'.repeat(12_000) } };
    const [a, b, c] = [A, B, long].map((Item) => JSON.stringify({ Item }));
    const file = [a, b, '{"Item":{}}', a, '', ` ${b}`, `${a}${b}`, c, '{"Item":7}', a].join(end);
    const bad = (line: number) => expect.stringMatching(`^${line}: `);
    for (const size of [61, 65_536]) {
      const rows = await rowsOf(`\ufeff${file}`, { ...JSON_FILE, isStrict: true }, size);
      expect(rows).toEqual([A, B, bad(3), A, B, A, B, long, bad(9), A]);
    }
  },
);

test('the lines of an export come in batches of a bounded length', async () => {
  const line = `${JSON.stringify({ Item: A })}\n`;
  const options = { ...JSON_FILE, keys: KEYS, isStrict: true };
  const counts: number[] = [];
  for await (const rows of readBatches(chunked(line.repeat(5_000)), options))
    counts.push(rows.length);
  expect(counts.reduce((sum, count) => sum + count)).toBe(5_000);
  expect(Math.max(...counts)).toBe(Math.ceil((32 * 1024) / line.length));
});

test.each(['\xe2\x82', '\xe2\x82"}\n', '\x80"}\n', '\xed\xa0\x80"}\n'])(
  '[M3] the bytes %j are no character, wherever a chunk ends',
  async (bytes) => {
    const file = Buffer.from(`{"id":"\xc3\xa9"}\n{"id":"${bytes}`, 'latin1');
    for (const size of [1, 2, 3, 100])
      await expect(rowsOf(file, JSON_FILE, size)).rejects.toThrow('line 2: this is not UTF-8');
  },
);

test.each(['json', 'jsonl'] as const)('[M2] numbers keep 38 digits in plain %s', async (format) => {
  const file = await buffer(writeItems([ITEM, ITEM], { format }));
  const plain = { n: { N: DIGITS_38 }, b: { S: 'AAH/' }, ns: { L: [{ N: '-1' }, { N: '100' }] } };
  expect(await rowsOf(file, JSON_FILE, 3)).toMatchObject([plain, plain]);
});

test.each([
  '[{"id":"a"},\r\n{"ID":"b"}]',
  '{"id":"a"}\r\n\r\n\ufeff{"Item":{"id":{"S":"b"}}}',
  JSON.stringify({ Items: [A, B], Count: 2, ConsumedCapacity: null }, null, 4),
  JSON.stringify({ Count: 1, Items: [A], LastEvaluatedKey: A }) + JSON.stringify({ Items: [B] }),
  JSON.stringify({ Forum: PUTS }, null, 4),
  JSON.stringify({ RequestItems: { Items: PUTS }, ReturnConsumedCapacity: 'TOTAL' }),
  JSON.stringify({ ReturnConsumedCapacity: 'NONE', RequestItems: { Forum: PUTS } }),
  JSON.stringify({ Items: PUTS }),
  JSON.stringify(PUTS),
  '{"T":[{"PutRequest":{"Item":{"id":"a"}}}]}\n{"T":[{"PutRequest":{"Item":{"id":"b"}}}]}',
])('the items of %j are found', async (text) => {
  expect(await rowsOf(text, JSON_FILE, 2)).toEqual([A, B]);
  expect(await rowsOf(Buffer.from(`\ufeff${text}`, 'utf16le').swap16(), JSON_FILE, 3)).toEqual([
    A,
    B,
  ]);
});

test('an item with an attribute Items is no output of Scan, and a partial scan is pointed out', async () => {
  const order = await rowsOf('{"Items":[{"id":"part"}],"id":"order"}', JSON_FILE);
  expect(order).toMatchObject([{ id: { S: 'order' } }]);
  const notices: string[] = [];
  await rowsOf('{"Items":[],"NextToken":"x"}', {
    ...JSON_FILE,
    notice: (one) => notices.push(one),
  });
  expect(notices).toEqual([expect.stringContaining('only a part of the table')]);
});

test('[M3] each bad line is named, and the next one is read', async () => {
  const lines = [
    ['{"id":"a","x":', 'the line ends within its item'],
    ['{"id":"a","id":"b"}', 'the name "id" occurs twice'],
    ['{"id":"a","n":NaN}', 'expected a value, found "NaN"'],
    ['{"id":7}', 'the key "id" has the type N, and the table needs S'],
    ['{"x":1}', 'the key "id" is missing'],
    [`{"id":"${'é'.repeat(1_025)}"}`, 'the key "id" has 2050 bytes, and the limit is 2048'],
    ['{"id":"a","rank":null}', 'the index key "rank" has the type NULL, and the table needs N'],
    [
      `{"id":"a","n":${DIGITS_38}9}`,
      '"n": Attempting to store more than 38 significant digits in a Number',
    ],
    [
      `{"id":"a","t":"${'x'.repeat(409_597)}"}`,
      'the item has 409601 bytes, and the limit is 409600',
    ],
    [
      `{"id":"a","l":[${'1E125,'.repeat(24_000)}1]}`,
      'the item has 3240038 bytes as JSON, where numbers have all their digits, and the limit is 3145728',
    ],
    [`{"id":"a","l":${'['.repeat(100_000)}1`, 'the value has too many levels'],
    ['7', 'expected an object'],
  ];
  const text = `${lines.map(([line]) => line).join('\n')}\n{"id":"b"}`;
  expect(await rowsOf(text, JSON_FILE)).toEqual([
    ...lines.map(([, why], i) => `${i + 1}: ${why}`),
    B,
  ]);
});

test('[M3] an encoding is not guessed, and a file that needs an option says why it is refused', async () => {
  const unmarked = Buffer.from('{"id":"a"}\n', 'utf16le');
  for (const file of [unmarked, Buffer.from(unmarked).swap16()])
    await expect(rowsOf(file, JSON_FILE)).rejects.toThrow(
      'UTF-16 or UTF-32 without a byte order mark',
    );
  expect(await rowsOf(unmarked, { ...JSON_FILE, encoding: 'utf-16le' })).toEqual(
    await rowsOf('{"id":"a"}\n', JSON_FILE),
  );
  for (const hex of ['fffe00007b000000', '0000feff0000007b'])
    await expect(rowsOf(Buffer.from(hex, 'hex'), JSON_FILE)).rejects.toThrow('it is in UTF-32');
});

test('[M3] a fault in a list or in the encoding ends the file, and names its line', async () => {
  await expect(rowsOf('[{"id":"a"},\n{"id":"b"}\n', JSON_FILE)).rejects.toThrow(
    'line 3: expected "," or "]", found the end of the file',
  );
  const latin = Buffer.from('{"id":"a"}\n{"id":"\xe9\x80"}\n', 'latin1');
  for (const size of [1, 100])
    await expect(rowsOf(latin, JSON_FILE, size)).rejects.toThrow('line 2: this is not UTF-8');
  expect(await rowsOf(latin, { ...JSON_FILE, encoding: 'windows-1252' })).toEqual([
    A,
    { id: { S: 'é€' } },
  ]);
});

test('strictly read, JSON has only typed items in Item', async () => {
  const rows = await rowsOf('{"id":{"S":"a"}}\n{"Item":{"id":"a"}}\n{"Item":{"ID":{"S":"a"}}}', {
    ...JSON_FILE,
    isStrict: true,
  });
  expect(rows).toEqual(
    [/^1: .*Item/, /^2: "id"/, /^3: .*missing/].map((one) => expect.stringMatching(one)),
  );
});

test('Ion is read as other programs write it', async () => {
  const text = `$ion_1_0 [ // all items
    {Item:{'id':'''a''' /* joined */ '''\\x41'b''', size:4d2, hex:-0x1_f, none:null.string,
      "tags":$dynamodb_SS::["a",], blob:{{ AA H/ }}, e:note::1.5e0,}},
    {Item:{id:"b", at:2026-01-01T00:00Z}}, {Item:{id:"c", s:$dynamodb_NS::["1"]}},
  ]`;
  const item = { id: { S: "aA'b" }, size: { N: '400' }, hex: { N: '-31' }, none: { NULL: true } };
  for (const size of [1, 1_000]) {
    expect(await rowsOf(text, { format: 'ion', isStrict: true }, size)).toEqual([
      { ...item, tags: { SS: ['a'] }, blob: { B: 'AAH/' }, e: { N: '1.5' } },
      '4: DynamoDB has no type for "2026-01-01T00:00Z"',
      '4: DynamoDB has no type for this $dynamodb_NS',
    ]);
  }
});

test.each([
  ['json', '{"id":"', 'x'],
  ['ion', '/*', ' '],
  ['csv', 'id\n"', 'x'],
] as const)(
  '[M1] an endless row of %s is refused, and its source is closed',
  async (format, head, filler) => {
    let isClosed = false;
    const endless = async function* () {
      try {
        for (yield Buffer.from(head); ; ) yield Buffer.alloc(65_536, filler);
      } finally {
        isClosed = true;
      }
    };
    await expect(readItems(endless(), { format, keys: KEYS }).next()).rejects.toThrow(
      'longer than 16 MiB',
    );
    expect(isClosed).toBe(true);
  },
);

test('a list of files that was cut does not agree with its summary', () => {
  const file = { itemCount: 2, md5Checksum: 'x', etag: 'y', dataFileS3Key: 'data/a.json.gz' };
  const manifests = manifestsOf([file, file], {});
  const [list = '', summary = ''] = ['files', 'summary'].map((one) =>
    manifests.get(`manifest-${one}.json`),
  );
  expect(dataFilesIn(list, summary)).toEqual([file, file]);
  expect(() => dataFilesIn(list.slice(0, list.length / 2), summary)).toThrow('lists 2 items');
});

test('[M2] a typed number may lack its quotes, unless the file is read strictly', async () => {
  const file = `{"Item":{"id":{"S":"a"},"n":{"N":${DIGITS_38}},"l":{"L":[{"NS":[1.5]}]}}}`;
  expect(await rowsOf(file, JSON_FILE)).toEqual([
    { ...A, n: { N: DIGITS_38 }, l: { L: [{ NS: ['1.5'] }] } },
  ]);
  expect(await rowsOf(file, { ...JSON_FILE, isStrict: true })).toEqual([
    expect.stringMatching(/^1: "n": /),
  ]);
});

test('[M3] a number is not taken for an empty map', async () => {
  expect(await rowsOf('{"id":{"S":"a"},"m":{"M":5}}', { format: 'json' })).toEqual([
    expect.stringMatching(/^1: "m": /),
  ]);
});

test.each(['json', 'ion'] as const)(
  'a row of %s with more values than any item is a bad row, and the densest item is read to its end',
  async (format) => {
    const row = (count: number) => `{"id":"a","l":[${Array(count).fill('""').join()}]}\n`;
    const [dense, ...others] = await rowsOf(row(409_000) + row(410_000), { format });
    expect(dense).toMatch(/^1: the item has \d+ bytes as JSON/);
    expect(others).toEqual(['2: the row has more values than fit into an item of 400 KB']);
  },
);

test('[M3] a batch must not delete, nor mix tables, and an item that holds one stays an item', async () => {
  const rowsIn = (...values: object[]) =>
    rowsOf(values.map((one) => JSON.stringify(one)).join('\n'), JSON_FILE);
  expect(await rowsIn({ T: [{ DeleteRequest: { Key: A } }, ...PUTS] })).toEqual([
    '1: a DeleteRequest cannot be imported',
    A,
    B,
  ]);
  for (const values of [[{ T: PUTS, U: PUTS }], [{ T: PUTS }, { U: PUTS }]])
    await expect(rowsIn(...values)).rejects.toThrow('items of the tables "T" and "U"');
  expect(await rowsIn({ T: PUTS, id: 'job' })).toMatchObject([{ id: { S: 'job' } }]);
});

test('[M2] every type comes back from an export of Data Pipeline', async () => {
  const line = JSON.stringify(EVERY_TYPE).replaceAll(
    /\{"(S|N|B|BOOL|NULL|L|M|SS|NS|BS)":(?!\{"S":""\})/g,
    (_, type: string) =>
      `{"${type === 'NULL' ? 'nULLValue' : type.replace(/./, (first) => first.toLowerCase())}":`,
  );
  expect(line).toContain('"sS"');
  const nested = '{"id":{"s":"a"},"m":{"m":{"s":{"l":[{"m":{"n":{"n":"1"}}}]}}}}';
  expect(await rowsOf(`${line}\n${nested}\n`, JSON_FILE)).toEqual([
    EVERY_TYPE,
    { ...A, m: { M: { s: { L: [{ M: { n: { N: '1' } } }] } } } },
  ]);
});

test.each([
  ['{"$oid":"65a1f0c2e4b0a1b2c3d4e5f6"}', /the key "id" is a \$oid of MongoDB.*mongoexport.*jq/],
  ['{"$numberLong":"7"}', /is a \$numberLong of MongoDB/],
  ['{"country":"SE","number":7}', /the key "id" is an object without a type/],
  ['{}', /the key "id" is an object without a type/],
])('a key %s is named for what it is', async (key, problem) => {
  expect(await rowsOf(`{"id":${key}}`, JSON_FILE)).toEqual([expect.stringMatching(problem)]);
});

test.each(['json', 'csv'] as const)('the file of DynamoDB Local is not taken for %s', (format) =>
  expect(rowsOf(Buffer.from('SQLite format 3\0\x10\0\xff', 'latin1'), { format })).rejects.toThrow(
    /SQLite.*DynamoDB Local.*flotilla migrate/,
  ),
);
