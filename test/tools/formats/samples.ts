import { attributeMapText } from '../../../src/state/item/index.ts';
import {
  type Bytes,
  keysOfTable,
  type ReadOptions,
  readItems,
  surveyColumns,
} from '../../../src/tools/formats/index.ts';

export const KEYS = keysOfTable({
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'rank', AttributeType: 'N' },
  ],
  GlobalSecondaryIndexes: [{ KeySchema: [{ AttributeName: 'rank', KeyType: 'HASH' }] }],
});

export const DIGITS_38 = '1234567890123456789012345678901234567.8';

/** An item with every type, in the canonical form. */
export const EVERY_TYPE = {
  id: { S: 'a "b"\\\n\u0001 é 😀' },
  n: { N: DIGITS_38 },
  tiny: { N: `-0.${'0'.repeat(129)}1` },
  b: { B: 'AAH/' },
  null: { NULL: true },
  'a b': { BOOL: false },
  ss: { SS: ['', 'x'] },
  ns: { NS: ['-1', '100'] },
  bs: { BS: ['AA==', 'AQ=='] },
  ['__proto__']: { L: [{ M: { S: { S: '' } } }, { L: [] }, { M: {} }, { B: '' }] },
};

export async function* chunked(content: string | Buffer, size = 65_536): Bytes {
  const bytes = Buffer.from(content);
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

/** The typed item of each row, or `LINE: PROBLEM`. */
export async function rowsOf(
  content: string | Buffer,
  given: Omit<ReadOptions, 'keys'>,
  size?: number,
): Promise<unknown[]> {
  let options: ReadOptions = { keys: KEYS, ...given };
  if (given.format === 'csv' && !given.isStrict) {
    const files = [{ name: 'f', bytes: chunked(content, size) }];
    options = { ...options, columns: await surveyColumns(files, options) };
  }
  const rows: unknown[] = [];
  for await (const { line, item, problem } of readItems(chunked(content, size), options))
    rows.push(item ? JSON.parse(attributeMapText(item)) : `${line}: ${problem}`);
  return rows;
}
