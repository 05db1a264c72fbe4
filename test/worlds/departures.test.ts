import { describe, expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { TICK_MS } from '../../src/base/timing/index.ts';
import { requestOf } from '../../src/sim/clients/requests.ts';
import type { World } from '../../src/sim/index.ts';
import { createTable, formedWorld } from '../support/world.ts';

const itemOf = (pk: string) => ({ pk: { S: pk }, v: { N: '1' } });
const WRITES = {
  PutItem: { TableName: 'ships', Item: itemOf('a') },
  BatchWriteItem: {
    RequestItems: { ships: [...'abcdefgh'].map((pk) => ({ PutRequest: { Item: itemOf(pk) } })) },
  },
  TransactWriteItems: {
    TransactItems: [...'abcd'].map((pk) => ({ Put: { TableName: 'ships', Item: itemOf(pk) } })),
  },
  ExecuteStatement: { Statement: `INSERT INTO ships VALUE {'pk': 'a'}` },
  DeleteTable: { TableName: 'ships' },
};
type Operation = keyof typeof WRITES;
const OF_ITEMS = Object.keys(WRITES).slice(0, -1) as Operation[];

function send(world: World, via: string, operation: string, input: object, hasLeft = () => false) {
  const { api } = world.machine(via);
  if (!api) throw new Error(`${via} does not run`);
  const source = { address: '', isSecure: false, hasLeft };
  const { body } = requestOf(operation, input);
  return api({ target: `DynamoDB_20120810.${operation}`, body, source });
}

async function itemCount(world: World): Promise<number | undefined> {
  await world.run(10_000);
  const scan = send(world, 'n1', 'Scan', { TableName: 'ships', ConsistentRead: true });
  return JSON.parse(utf8Text((await world.settle(scan)).body)).Count;
}

async function withTable(): Promise<World> {
  const world = await formedWorld(1);
  await createTable(world, 'ships');
  await world.run(1_000);
  return world;
}

/** While this holds, the leaders keep all writes in their queues. */
function congest(world: World, isCongested: () => boolean): void {
  for (const { created } of world.machines) {
    for (const { replica } of created?.replicas.allData() ?? [])
      Object.defineProperty(replica, 'isCongested', { get: isCongested });
  }
}

describe('a write whose client has left', () => {
  test.each(Object.keys(WRITES) as Operation[])('[S11] %s does not begin', async (operation) => {
    const world = await withTable();
    await world.settle(send(world, 'n1', operation, WRITES[operation], () => true));
    expect(await itemCount(world)).toBe(0);
  });

  test.each(OF_ITEMS)('[S11] %s is withdrawn from the queues of its leaders', async (operation) => {
    const world = await withTable();
    const leaveAt = world.time.now + 500;
    congest(world, () => world.time.now < leaveAt + 2 * TICK_MS);
    const hasLeft = () => world.time.now >= leaveAt;
    const sent = ['n1', 'n2', 'n3'].map((via) =>
      send(world, via, operation, WRITES[operation], hasLeft),
    );
    await world.settle(Promise.all(sent));
    expect(await itemCount(world)).toBe(0);
    // Nothing stays locked, and the same write of a client that stays takes effect.
    const again = await world.settle(send(world, 'n2', operation, WRITES[operation]));
    expect(again.status).toBe(200);
  });

  test('[S11] is not sent again after its leader has refused it', async () => {
    const world = await withTable();
    const from = world.time.now;
    congest(world, () => world.time.now < from + 3_000);
    const hasLeft = () => world.time.now >= from + 1_600;
    const response = await world.settle(send(world, 'n1', 'PutItem', WRITES.PutItem, hasLeft));
    expect(response.error).toBe('ThrottlingException');
    expect(await itemCount(world)).toBe(0);
  });

  test.each(Object.keys(WRITES) as Operation[])(
    '[S11] %s is not sent again when a majority is back',
    async (operation) => {
      const world = await withTable();
      await world.stop('n2');
      await world.stop('n3');
      await world.run(1_800);
      const leaveAt = world.time.now + 200;
      const sent = send(world, 'n1', operation, WRITES[operation], () => world.time.now >= leaveAt);
      await world.run(250);
      await world.start('n2');
      await world.start('n3');
      await world.settle(sent);
      expect(await itemCount(world)).toBe(0);
    },
  );
});
