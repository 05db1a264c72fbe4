import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Json, TestApi, tableOf } from './helpers.ts';

// Any keys that an index can have, read in pages of one item in both directions.

type KeyType = 'S' | 'N' | 'B';
type Value = Readonly<Partial<Record<KeyType, string>>>;

const bytes = (text: string) => Buffer.from(text, 'latin1').toString('base64');
const LONG = 500;

/** Few values, so that items have equal ones, and concatenations of different ones are equal. */
const VALUES: Record<KeyType, readonly Value[]> = {
  S: ['a', 'aa', '\0', '\0\x01', 'a\0', 'b'.repeat(LONG)].map((S) => ({ S })),
  N: ['1', '1.0', '1e0', '-1', '0', '-0', '1e-130'].map((N) => ({ N })),
  B: ['\0', '\0\0', '\xff', '\0\x01', '\0\xff', '\0'.repeat(LONG)].map((B) => ({ B: bytes(B) })),
};
const keyTypes = (minLength: number) =>
  fc.array(fc.constantFrom<KeyType>('S', 'N', 'B'), { minLength, maxLength: 4 });

/** The value as the order of keys sees it. */
function rankOf(value: Value): string {
  if (value.N !== undefined) return String(Number(value.N) + 0);
  return value.S ?? Buffer.from(value.B ?? '', 'base64').toString('latin1');
}

test('[I2] an index with keys of any types finds each item once, in pages both ways', async () => {
  const items = fc.array(fc.array(fc.nat(41), { minLength: 8, maxLength: 8 }), {
    minLength: 1,
    maxLength: 12,
  });
  await fc.assert(
    fc.property(keyTypes(1), keyTypes(0), items, async (partition, sort, rows) => {
      const types = [...partition, ...sort];
      const names = types.map((_, i) => `k${i}`);
      const api = new TestApi();
      const base = tableOf('tab', 'pk:B');
      await api.ok('CreateTable', {
        ...base,
        AttributeDefinitions: [
          { AttributeName: 'pk', AttributeType: 'B' },
          ...types.map((AttributeType, i) => ({ AttributeName: `k${i}`, AttributeType })),
        ],
        GlobalSecondaryIndexes: [
          {
            IndexName: 'index',
            KeySchema: names.map((AttributeName, i) => ({
              AttributeName,
              KeyType: i < partition.length ? 'HASH' : 'RANGE',
            })),
            Projection: { ProjectionType: 'KEYS_ONLY' },
          },
        ],
      });
      const groups = new Map<string, { values: Value[]; keys: string[] }>();
      for (const [i, row] of rows.entries()) {
        const values = types.map((type, at) => {
          const all = VALUES[type];
          return all[(row[at] as number) % all.length] as Value;
        });
        const pk = bytes(`${i}`.padEnd(i % 2 ? 2_000 : 1, '\0'));
        const Item = {
          pk: { B: pk },
          ...Object.fromEntries(names.map((n, at) => [n, values[at]])),
        };
        await api.ok('PutItem', { TableName: 'tab', Item });
        const name = JSON.stringify(values.slice(0, partition.length).map(rankOf));
        const group = groups.get(name) ?? { values, keys: [] };
        group.keys.push(pk);
        groups.set(name, group);
      }
      for (const { values, keys } of groups.values()) {
        const condition = partition.map((_, at) => `k${at} = :${at}`).join(' AND ');
        const wanted = Object.fromEntries(partition.map((_, at) => [`:${at}`, values[at]]));
        const pages = async (ScanIndexForward: boolean) => {
          const found: string[] = [];
          let start: Json | undefined;
          do {
            const page = await api.ok('Query', {
              TableName: 'tab',
              IndexName: 'index',
              KeyConditionExpression: condition,
              ExpressionAttributeValues: wanted,
              ScanIndexForward,
              Limit: 1,
              ...(start && { ExclusiveStartKey: start }),
            });
            found.push(...(page['Items'] as { pk: { B: string } }[]).map(({ pk }) => pk.B));
            start = page['LastEvaluatedKey'] as Json | undefined;
          } while (start);
          return found;
        };
        const forward = await pages(true);
        expect(forward.toSorted()).toEqual(keys.toSorted());
        expect(await pages(false)).toEqual(forward.toReversed());
      }
    }),
    { numRuns: 40 },
  );
});
