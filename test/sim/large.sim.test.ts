import { expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { nodeHost } from '../../src/platform/system/index.ts';
import {
  FILLINGS,
  ITEM_BYTES_MAX,
  LARGE_TABLE,
  LargeTable,
} from '../../src/sim/clients/large-table.ts';
import { isAnswered, Requests, requestOf } from '../../src/sim/clients/requests.ts';
import { runWorld } from '../../src/sim/index.ts';
import { SimRandom } from '../../src/sim/random.ts';
import { drawLarge } from '../../src/sim/run/drawn.ts';
import { formedWorld } from '../support/world.ts';

test('about one world in four has large items', () => {
  const worlds = Array.from({ length: 1000 }, (_, seed) =>
    drawLarge({}, new SimRandom(seed, 'item sizes')),
  );
  const { length } = worlds.filter(({ hasLargeItems }) => hasLargeItems);
  expect(length).toBeGreaterThan(200);
  expect(length).toBeLessThan(300);
});

test('the largest items of every filling are accepted, and one more byte is not', async () => {
  const world = await formedWorld(1, { nodes: 1, limits: { logSegmentBytes: 8 * 1024 * 1024 } });
  const random = new SimRandom(1, 'test');
  const table = new LargeTable(random);
  const send = async (operation: string, parameters: object) => {
    const sent = new Requests(world).send(requestOf(operation, parameters), random);
    const ending = await world.settle(sent);
    return isAnswered(ending) ? utf8Text(ending.body) : ending;
  };
  await send('CreateTable', table.definition);
  await world.run(3_000);
  for (const filling of FILLINGS) {
    const put = (bytes: number) => {
      const Item = table.item(1, {}, { bytes, filling, indexes: 0 }, random);
      return send('PutItem', { TableName: LARGE_TABLE, Item });
    };
    expect(await put(ITEM_BYTES_MAX), filling).toBe('{}');
    expect(await put(ITEM_BYTES_MAX + 1), filling).toContain('Item size has exceeded');
  }
});

test('[Q1] [D1] [S1] [I7] [E9] a world with large items serves a quiet table, and is clean under all faults', async () => {
  const { wrong, occurred } = await runWorld({
    seed: 1,
    nodes: 3,
    minutes: 0.2,
    host: nodeHost(),
    drawn: { hasLargeItems: true, beginsOld: false, endsInDisaster: false, changesReplicas: false },
  });
  expect(wrong).toEqual([]);
  expect(occurred.get('a noisy table was throttled')).toBeGreaterThan(0);
  expect(occurred.get('a quiet table was served')).toBeGreaterThan(50);
});
