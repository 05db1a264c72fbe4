import { expect, test } from 'vitest';
import { newestWrites, type UnsentWrite } from '../../../src/tools/transfer/index.ts';

test('[U9] only the newest write of each key in several lists is imported', async () => {
  const [a, b] = [{ S: 'a' }, { S: 'b' }];
  const deletion = (Key: UnsentWrite['Key'], timestamp: number) =>
    ({ table: 'orders', action: 'delete', time: '', Key, timestamp }) as const;
  const writes = await newestWrites(async function* () {
    yield* [deletion({ pk: a, sk: b }, 1), deletion({ pk: b, sk: a }, 4)];
    yield* [deletion({ sk: b, pk: a }, 2), deletion({ pk: b, sk: a }, 3)];
  });
  const imported = [];
  for await (const { timestamp } of writes) imported.push(timestamp);
  expect(imported).toEqual([4, 2]);
});
