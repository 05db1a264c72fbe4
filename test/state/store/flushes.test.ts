import { expect, test } from 'vitest';
import { putOf } from '../../support/world.ts';
import { install, TestReplica, write } from './machine.ts';

/** The number of records that a flush writes after one item has changed, in a group with so many tables. */
async function recordsOfFlush(tables: number): Promise<number> {
  const replica = await TestReplica.open();
  for (let id = 1; id <= tables; id++) replica.apply(0, install(id, { table: id }));
  expect([...replica.machine.shards()]).toHaveLength(tables);
  await replica.flush();
  replica.apply(1, write(7, 1, 'a'));
  return replica.machine.cacheWrites(replica.state).length;
}

test('[C9] a flush writes the records of the shards that have changed, however many there are', async () => {
  expect(await recordsOfFlush(200)).toBe(await recordsOfFlush(10));
});

// World 612 of five nodes: a flush read six megabytes of responses in one turn, only to see whether they had changed.
test('[E9] [G12] a flush does not read the responses that it has stored, and stores them again only when they change', async () => {
  let replica = await TestReplica.open();
  const operation = (i: number) =>
    ({ ...putOf('a', `${i}`.padEnd(100_000)), returnValues: 'ALL_OLD' }) as const;
  const unreleased = (i: number) =>
    write(7, i, 'a', { operation: operation(i), lowestUnanswered: 1 });
  const flush = async () => {
    const { machine, state } = replica;
    const before = state.work.bytes;
    const writes = machine.cacheWrites(state);
    const read = state.work.bytes - before;
    await replica.flush();
    return { read, written: writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) };
  };
  replica.apply(0, install());
  for (let i = 1; i <= 11; i++) replica.apply(i, unreleased(i));
  expect((await flush()).written).toBeGreaterThan(1_000_000);
  for (const restarts of [false, true]) {
    if (restarts) replica = await replica.restart();
    const { read, written } = await flush();
    expect(read + written).toBeLessThan(1_000);
  }
  const last = replica.apply(12, unreleased(12));
  const changed = await flush();
  expect(changed.read).toBeLessThan(1_000);
  expect(changed.written).toBeGreaterThan(1_100_000);
  replica = await replica.restart();
  expect(replica.apply(13, unreleased(12))).toEqual(last);
});
