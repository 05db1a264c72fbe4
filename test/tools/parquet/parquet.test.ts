import { zstdDecompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { parquetMetadata, parquetReadObjects } from 'hyparquet';
import { parquetWriteBuffer, type SchemaElement } from 'hyparquet-writer';
import { expect, test } from 'vitest';
import { attributeMapText } from '../../../src/state/item/index.ts';
import { FormatError, type Members } from '../../../src/tools/formats/index.ts';
import {
  isParquet,
  type ParquetColumn,
  ParquetFile,
  readParquet,
} from '../../../src/tools/parquet/index.ts';
import { itemOf } from '../../../src/tools/transfer/index.ts';
import { DIGITS_38, EVERY_TYPE, KEYS } from '../formats/samples.ts';

/** Each list of items becomes a group of rows. */
async function written(
  groups: readonly (readonly Members[])[],
  earlier?: readonly ParquetColumn[],
) {
  const notices: string[] = [];
  const file = new ParquetFile({
    keys: KEYS,
    earlier,
    hasChanges: false,
    notice: (line) => notices.push(line),
  });
  const parts: Uint8Array[] = [];
  const spool = {
    append: async (bytes: Uint8Array) => parts.push(bytes) - 1,
    read: async (position: number) => parts[position] as Uint8Array,
  };
  for (const items of groups) {
    for (const item of items) file.add(itemOf(item));
    await file.spill(spool);
  }
  const bytes = new Uint8Array(Buffer.concat(await Array.fromAsync(file.bytes(spool))));
  return { bytes, notices, columns: file.columns };
}

const fileOf = (bytes: Uint8Array, name = 'a.parquet') => ({
  name,
  size: bytes.length,
  read: async (position: number, length: number) => bytes.slice(position, position + length),
});

async function rowsOf(bytes: Uint8Array, name?: string): Promise<unknown[]> {
  const rows = await Array.fromAsync(readParquet(fileOf(bytes, name), { keys: KEYS }, () => {}));
  return rows.map(({ line, item, problem }) =>
    item ? JSON.parse(attributeMapText(item)) : `${line}: ${problem}`,
  );
}

const canonical = (item: Members): unknown => JSON.parse(attributeMapText(itemOf(item)));
const typesOf = (bytes: Uint8Array<ArrayBuffer>) =>
  parquetMetadata(bytes.buffer)
    .schema.slice(1)
    .map(({ name, type, converted_type, precision, scale }) =>
      [name, converted_type ?? type, precision, scale].filter((one) => one !== undefined).join(' '),
    );
const id = { S: 'a' };

test('[M10] any items come back as they were', async () => {
  const name = fc.constantFrom('a', 'A', 'a_2', 'a.b', '_other', '_KEY', '__proto__', '0', 'é');
  const number = fc.oneof(
    fc.integer().map(String),
    fc
      .tuple(fc.bigInt(-(10n ** 37n), 10n ** 37n), fc.integer({ min: -45, max: 5 }))
      .map(([digits, power]) => `${digits}e${power}`),
    fc.constantFrom('0', '-0.5', '9223372036854775808', '1e-130', '9.9e125'),
  );
  const [text, bytes] = [
    fc.string({ unit: 'binary' }),
    fc.uint8Array().map((one) => one.toBase64()),
  ];
  const setOf = (one: fc.Arbitrary<string>) => fc.uniqueArray(one, { minLength: 1, maxLength: 3 });
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 2 },
      ...Object.entries<fc.Arbitrary<unknown>>({
        S: text,
        N: number,
        B: bytes,
        BOOL: fc.boolean(),
        NULL: fc.constant(true),
        SS: setOf(text),
        BS: setOf(bytes),
        NS: number.map((one) => [one, '7e-77']),
        L: fc.array(tie('value'), { maxLength: 3 }),
        M: fc.dictionary(name, tie('value'), { maxKeys: 3 }),
      }).map(([type, content]) => content.map((one) => ({ [type]: one }))),
    ),
  }));
  const item = fc.dictionary(name, value).map((more) => ({ ...more, id }));
  await fc.assert(
    fc.property(fc.array(fc.array(item), { maxLength: 3 }), async (groups) => {
      expect(await rowsOf((await written(groups)).bytes)).toEqual(groups.flat().map(canonical));
    }),
    { seed: 1, numRuns: 60 },
  );
  const every = { ...EVERY_TYPE, bom: { S: '\ufeffa' } };
  expect(await rowsOf((await written([[every]])).bytes)).toEqual([every]);
});

test('[M10] columns get the types that all groups need, and the export names what they lack', async () => {
  const early = {
    id,
    price: { N: '12' },
    zip: { N: '1' },
    far: { N: '1e30' },
    name: id,
    gone: { NULL: true },
  };
  const late = {
    id,
    price: { N: '-0.125' },
    zip: { S: '01' },
    far: { N: '1e-9' },
    Name: id,
    long: { N: DIGITS_38 },
    count: { N: '7' },
    tags: { SS: ['x'] },
    address: { M: { city: id } },
  };
  const { bytes, notices } = await written([[early], [late, late]]);
  expect(typesOf(bytes)).toEqual([
    'id UTF8',
    'price DECIMAL 5 3',
    'zip UTF8',
    'far DOUBLE',
    'name UTF8',
    'Name_2 UTF8',
    'long DECIMAL 38 1',
    'count INT64',
    'tags LIST',
    'list',
    'element UTF8',
    'address JSON',
    '_other JSON',
  ]);
  const compressors = { ZSTD: (input: Uint8Array) => zstdDecompressSync(input) };
  expect(await parquetReadObjects({ file: bytes.buffer, compressors, rowEnd: 2 })).toMatchObject([
    {
      price: 12,
      zip: null,
      far: 1e30,
      count: null,
      _other: { zip: { N: '1' }, gone: { NULL: true } },
    },
    { price: -0.125, zip: '01', count: 7n, tags: ['x'], address: { city: 'a' } },
  ]);
  expect(notices).toEqual([
    expect.stringMatching(/rounded to DOUBLE.*"far"$/),
    expect.stringMatching(/which was taken: "Name_2"$/),
    expect.stringMatching(/another type.*"zip"$/),
  ]);
});

test('[M9] a later file of a feed keeps the names and types of the columns', async () => {
  const first = await written([[{ id, name: id, n: { N: '100' } }]]);
  const next = await written(
    [[{ id, Name: id, name: { N: '1' }, n: { N: '0.5' } }]],
    first.columns,
  );
  expect(typesOf(next.bytes)).toEqual([
    'id UTF8',
    'name UTF8',
    'n DECIMAL 4 1',
    'Name_2 UTF8',
    '_other JSON',
  ]);
});

test('[M10] thousands of names, large items and an empty table lose nothing', async () => {
  const items = Array.from({ length: 3_000 }, (_, i) => ({ id, [`a${i}`]: { N: `${i}` } }));
  const large = ['x', 'y', 'z', 'w'].map((letter) => ({ id, a0: { S: letter.repeat(400_000) } }));
  const { bytes, notices, columns } = await written([items, large]);
  expect(await rowsOf(bytes)).toEqual([...items, ...large]);
  expect(columns).toHaveLength(256);
  expect(notices[0]).toMatch(/^beyond 256 columns.*"a255".*…$/);
  expect(await rowsOf((await written([])).bytes)).toEqual([]);
});

test('a group of rows is full after a bounded size, whatever its items have', () => {
  const value = 'x'.repeat(100_000);
  for (const v of [{ S: value }, { SS: [value] }, { L: [{ S: value }] }, { B: btoa(value) }]) {
    const file = new ParquetFile({ keys: KEYS, hasChanges: false, notice() {} });
    const item = itemOf({ id, v });
    for (let i = 0; i < 200; i++) file.add(item);
    expect(file.isGroupFull).toBe(true);
  }
});

/** A file of another writer, with the keys `0`, `1` and so on, and the column `v`. */
function foreign(
  element: Omit<SchemaElement, 'name'>,
  data: unknown[],
  ...children: SchemaElement[]
) {
  const schema: SchemaElement[] = [
    { name: 'root', num_children: 2 },
    { name: 'id', type: 'BYTE_ARRAY', converted_type: 'UTF8', repetition_type: 'REQUIRED' },
    { name: 'v', repetition_type: 'OPTIONAL', ...element },
    ...children,
  ];
  const columnData = [
    { name: 'id', data: data.map((_, i) => `${i}`) },
    { name: 'v', data },
  ];
  return new Uint8Array(
    parquetWriteBuffer({ schema, columnData, rowGroupSize: 1e9, pageSize: 4_096 }),
  );
}

test.each<[Omit<SchemaElement, 'name'>, unknown, unknown]>([
  [{ type: 'INT64' }, 2n ** 63n - 1n, { N: '9223372036854775807' }],
  [{ type: 'INT64', converted_type: 'UINT_64' }, 2n ** 64n - 1n, { N: '18446744073709551615' }],
  [
    { type: 'BYTE_ARRAY', converted_type: 'DECIMAL', precision: 38, scale: 1 },
    -BigInt(DIGITS_38.replace('.', '')),
    { N: `-${DIGITS_38}` },
  ],
  [{ type: 'FLOAT' }, 0.1, { N: '0.1' }],
  [{ type: 'INT32', converted_type: 'DATE' }, -1, { S: '1969-12-31' }],
  [
    { type: 'INT64', converted_type: 'TIMESTAMP_MICROS' },
    -1n,
    { S: '1969-12-31T23:59:59.999999Z' },
  ],
  [{ type: 'INT64', converted_type: 'TIME_MICROS' }, 86_400_000_000n, { S: '24:00:00.000000Z' }],
  [{ type: 'BYTE_ARRAY' }, Uint8Array.of(255), { B: '/w==' }],
  [{ type: 'DOUBLE' }, null, undefined],
])('a value of %j is read exactly', async (element, value, v) => {
  expect(await rowsOf(foreign(element, [value]), 'day=a%2Fb/f')).toEqual([
    { id: { S: '0' }, day: { S: 'a/b' }, v },
  ]);
});

test('a decimal key of a map is written as a number is', async () => {
  const bytes = foreign(
    { converted_type: 'MAP', num_children: 1 },
    [[{ key: 150n, value: true }]],
    { name: 'key_value', repetition_type: 'REPEATED', num_children: 2 },
    {
      name: 'key',
      repetition_type: 'REQUIRED',
      type: 'INT64',
      converted_type: 'DECIMAL',
      precision: 3,
      scale: 2,
    },
    { name: 'value', repetition_type: 'OPTIONAL', type: 'BOOLEAN' },
  );
  expect(await rowsOf(bytes)).toEqual([{ id: { S: '0' }, v: { M: { '1.5': { BOOL: true } } } }]);
});

test('a cell that was edited takes precedence over _other', async () => {
  const exact = { N: DIGITS_38 };
  const columnData = [
    { name: 'id', data: ['kept', 'changed', 'filled'] },
    { name: 'v', type: 'DOUBLE' as const, data: [Number(DIGITS_38), 2, 3] },
    {
      name: '_other',
      type: 'JSON' as const,
      data: [{ v: exact }, { v: exact }, { v: { NULL: true } }],
    },
  ];
  expect(await rowsOf(new Uint8Array(parquetWriteBuffer({ columnData })))).toMatchObject([
    { v: exact },
    { v: { N: '2' } },
    { v: { N: '3' } },
  ]);
});

test('folders add attributes to an export only if another program has copied it', async () => {
  const { bytes } = await written([[{ id }]]);
  const rowsBy = (writer: string) =>
    rowsOf(
      new Uint8Array(
        Buffer.from(Buffer.from(bytes).toString('latin1').replace('hyparquet', writer), 'latin1'),
      ),
      'a=x/b=NULL/f',
    );
  expect(await rowsBy('hyparquet')).toEqual([{ id }]);
  expect(await rowsBy('DuckDB v1')).toEqual([{ id, a: { S: 'x' } }]);
  expect(await rowsBy('arrow 1.0')).toEqual([{ id, a: { S: 'x' }, b: { S: 'NULL' } }]);
});

test('one large group of rows is read page by page', async () => {
  const lists = Array.from({ length: 20_000 }, (_, i) =>
    i % 7 === 0 ? null : [i, null, -i].slice(0, i % 4),
  );
  const bytes = foreign(
    { converted_type: 'LIST', num_children: 1 },
    lists,
    { name: 'list', repetition_type: 'REPEATED', num_children: 1 },
    { name: 'element', repetition_type: 'OPTIONAL', type: 'INT32' },
  );
  const typed = (one: number | null) => (one === null ? { NULL: true } : { N: `${one}` });
  expect(await rowsOf(bytes)).toEqual(
    lists.map((list, i) => ({ id: { S: `${i}` }, ...(list && { v: { L: list.map(typed) } }) })),
  );
  const lengths: number[] = [];
  await readParquet(fileOf(bytes), { keys: KEYS }, (length) => lengths.push(length)).next();
  // The first read is that of the footer.
  expect(lengths.slice(1).reduce((a, b) => a + b)).toBeLessThan(bytes.length / 8);
});

test('[M3] bad values make bad rows, and a damaged file is refused', async () => {
  expect(await rowsOf(foreign({ type: 'DOUBLE' }, [Number.NaN, 1e300]))).toEqual([
    '1: "v": DynamoDB has no number NaN: replace it with null',
    expect.stringMatching(/^2: "v": .*overflow/),
  ]);
  const { bytes } = await written([[EVERY_TYPE]]);
  await expect(rowsOf(bytes.slice(0, -1))).rejects.toThrow(/damaged, cut off/);
  for (let at = 4; at < bytes.length; at += 7) {
    const damaged = bytes.with(at, (bytes[at] ?? 0) ^ 0x55);
    expect(await rowsOf(damaged).catch((error: unknown) => error)).toBeOneOf([
      expect.any(Array),
      expect.any(FormatError),
    ]);
  }
  expect(await isParquet(fileOf(bytes, 'part-0'))).toBe(true);
  expect(await isParquet(fileOf(new Uint8Array()))).toBe(true);
  await expect(rowsOf(new Uint8Array())).rejects.toThrow(/cut off/);
  expect(await isParquet(fileOf(Buffer.from('PAR1,PAR2\n'), 'a.csv'))).toBe(false);
});
