import { expect, test } from 'vitest';
import type { Machine } from '../../src/sim/index.ts';
import { ask } from '../support/nodes.ts';
import { SMALL } from '../support/scenario.ts';
import { callApi, createTable, formedWorld, get, put, routerOf } from '../support/world.ts';

/** The disk has forgotten a write that it took: the first item that is found there is gone. Returns its key. */
function forget({ engine }: Machine): { readonly key: string; readonly done: Promise<void> } {
  const cursor = engine.snapshot().range({ from: Uint8Array.of(0), to: Uint8Array.of(255) });
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    const [key] = /key-\d+/.exec(Buffer.from(pair.key).toString('latin1')) ?? [];
    if (key === undefined) continue;
    const { durable } = engine.commit([{ key: pair.key.slice(), value: undefined }]);
    cursor.close();
    return { key, done: durable };
  }
  throw new Error('no item');
}

test('[C3] [F5] an item that only the leader has lost is there after its shard has moved', async () => {
  const world = await formedWorld(1);
  const table = await createTable(world, 't');
  for (let i = 0; i < 60; i++) {
    await world.settle(put(routerOf(world, 'n1'), table, `key-${i}`, `v${i}`));
  }
  const [shard] = table.shards;
  const leader = shard && world.leader(shard.group);
  const replica = leader?.node?.replicas.get(shard?.group ?? 0);
  if (!shard || !leader || !replica) throw new Error('no leader');
  await world.settle(replica.flush());
  const { key, done } = forget(leader);
  await world.settle(done);
  const read = (via: string) => world.settle(get(routerOf(world, via), table, key));
  expect(await read(leader.name)).toBeUndefined();
  const to = (shard.group % 3) + 1;
  expect(await ask(world, { kind: 'move-shard', shard: shard.id, to })).toEqual({ kind: 'done' });
  const groupOf = () => world.map?.tables[0]?.shards.find(({ id }) => id === shard.id)?.group;
  await world.until(() => groupOf() === to);
  for (const { name } of world.machines) {
    expect(await read(name)).toBe(`v${key.slice('key-'.length)}`);
  }
});

/** A cluster in which a page of the leader of one shard has lost an item. */
async function withVanishedItem() {
  const world = await formedWorld(1, { limits: { ...SMALL, logSegmentsMax: 1 } });
  const table = await createTable(world, 'items');
  for (let i = 0; i < 60; i++) {
    await world.settle(put(routerOf(world, 'n1'), table, `key-${i}`, `v${i}`));
  }
  const group = table.shards[0]?.group ?? 0;
  const leader = world.leader(group) as Machine;
  await world.settle(leader.node?.replicas.get(group)?.flush() ?? Promise.resolve());
  const cursor = leader.engine.range({ from: Uint8Array.of(0), to: Uint8Array.of(255) });
  let pair = cursor.next();
  while (pair && !Buffer.from(pair.key).includes('key-')) pair = cursor.next();
  leader.engine.lose(pair?.key as Uint8Array);
  const hasFoundDamage = () => leader.exits.some(({ reason }) => reason?.includes('is damaged'));
  const other = world.machines.find((machine) => machine !== leader) as Machine;
  return { world, table, group, leader, other, hasFoundDamage };
}

test('[E13] [F4] a snapshot does not copy the loss of an item to another replica', async () => {
  const { world, table, group, leader, other, hasFoundDamage } = await withVanishedItem();
  world.kill(other.name);
  for (let i = 0; i < 100; i++) {
    await world.settle(put(routerOf(world, leader.name), table, `more ${i}`, 'x'.repeat(2_000)));
  }
  await world.run(1_000);
  await world.start(other.name);
  const hasSnapshot = () => other.notices.some((line) => line.includes(`group ${group} caught up`));
  await world.until(() => hasFoundDamage() || hasSnapshot());
  expect([hasFoundDamage(), hasSnapshot()]).toEqual([true, false]);
});

test('[E13] [I5] a new index does not become active without an item that has vanished', async () => {
  const { world, other, hasFoundDamage } = await withVanishedItem();
  const Create = {
    IndexName: 'by-value',
    KeySchema: [{ AttributeName: 'v', KeyType: 'HASH' }],
    Projection: { ProjectionType: 'ALL' },
  };
  const update = {
    TableName: 'items',
    AttributeDefinitions: [{ AttributeName: 'v', AttributeType: 'S' }],
    GlobalSecondaryIndexUpdates: [{ Create }],
  };
  await callApi(world, 'UpdateTable', update, other.name);
  await world.run(5_000);
  expect(hasFoundDamage()).toBe(true);
});
