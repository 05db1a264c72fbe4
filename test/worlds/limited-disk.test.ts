import { expect, test } from 'vitest';
import { checkStatus } from '../../src/server/doctor/index.ts';
import { createTable, formedWorld, get, put, routerOf, statusOf } from '../support/world.ts';

const MIB = 1024 * 1024;
const LIMITS = {
  memtableBytes: MIB / 2,
  memtablesBytesMax: 1.5 * MIB,
  memtablesExtraBytes: 4.5 * MIB,
};
const LIMITED = 'the disk of n1 limits its writes';

/** A single node, whose clients put items of 1 KB with new keys. */
async function nodeOn(requestsPerSecond: number, groups = 1) {
  const world = await formedWorld(1, { nodes: 1, groups, limits: LIMITS });
  const table = await createTable(world, 't');
  const machine = world.machine('n1');
  machine.diskRequestsPerSecond = requestsPerSecond;
  const written: string[] = [];
  let next = 0;
  const memtableBytes = () =>
    [...(machine.node?.replicas.all() ?? [])].reduce(
      (sum, one) => sum + one.state.memtableBytes,
      0,
    );

  async function load(rate: number, seconds: number) {
    const latencies: number[] = [];
    const puts: Promise<void>[] = [];
    let mostBytes = 0;
    for (let ms = 0; ms < 1000 * seconds; ms += 5) {
      while (puts.length <= (rate * ms) / 1000) {
        const [key, began] = [`k${next++}`, world.time.now];
        const sent = put(routerOf(world, 'n1'), table, key, key.padEnd(1000));
        puts.push(
          sent.then(({ kind }) => {
            if (kind === 'written') written.push(key);
            latencies.push(world.time.now - began);
          }),
        );
      }
      await world.run(5);
      mostBytes = Math.max(mostBytes, memtableBytes());
    }
    await world.settle(Promise.all(puts));
    const p99 = latencies.sort((a, b) => a - b)[Math.floor(0.99 * latencies.length)];
    return { p99, mostBytes };
  }

  const findings = async () =>
    checkStatus(await statusOf(world, 'n1'), ['disks']).map(({ message }) => message);
  const lost = async () => {
    const some = written.filter((_, i) => i % 10 === 0 || i > written.length - 50);
    const read = some.map((key) => get(routerOf(world, 'n1'), table, key));
    const values = await world.settle(Promise.all(read));
    return some.filter((key, i) => values[i] !== key.padEnd(1000));
  };
  return { world, machine, load, memtableBytes, findings, lost };
}

test.each([1, 8])(
  '[E1] with %i groups on a disk of 3 000 requests a second, the log waits only for small commits',
  async (groups) => {
    const { load, findings } = await nodeOn(3_000, groups);
    await load(600, 4);
    const { p99, mostBytes } = await load(600, 4);
    // A usual commit would take 85 ms.
    expect(p99).toBeLessThan(30);
    expect(mostBytes).toBeLessThan(LIMITS.memtablesBytesMax);
    expect(await findings()).not.toContain(LIMITED);
  },
);

test('[S4] a disk that is the limit gets more memory and is reported, until it is fast again', async () => {
  const { machine, load, findings, lost } = await nodeOn(500);
  const { mostBytes } = await load(700, 12);
  expect(mostBytes).toBeGreaterThan(2 * LIMITS.memtablesBytesMax);
  expect(mostBytes).toBeLessThan(LIMITS.memtablesBytesMax + LIMITS.memtablesExtraBytes + 10_000);
  expect(await findings()).toContain(LIMITED);
  machine.diskRequestsPerSecond = Number.POSITIVE_INFINITY;
  await load(700, 3);
  expect((await load(700, 2)).mostBytes).toBeLessThan(LIMITS.memtablesBytesMax);
  expect(await findings()).not.toContain(LIMITED);
  expect(await lost()).toEqual([]);
});

test.each([
  { groups: 1, seconds: 7 },
  { groups: 4, seconds: 6 },
])(
  '[S4] the replay of $groups groups waits for no flush, although the interrupted one is small',
  async ({ groups, seconds }) => {
    const { world, machine, load, memtableBytes } = await nodeOn(500, groups);
    await load(700, seconds);
    expect(memtableBytes()).toBeGreaterThan(LIMITS.memtablesBytesMax);
    machine.powerOff();
    await world.start('n1');
    await world.until(() => memtableBytes() > 1.25 * LIMITS.memtablesBytesMax, 2_000);
  },
);

test.each(['stop', 'power cut'])(
  '[E1] [L3] a node with extra memtables is back soon after a %s, and has all writes',
  async (end) => {
    const { world, machine, load, memtableBytes, lost } = await nodeOn(500);
    await load(700, 7);
    expect(memtableBytes()).toBeGreaterThan(LIMITS.memtablesBytesMax);
    const began = world.time.now;
    if (end === 'stop') await world.stop('n1');
    else machine.powerOff();
    expect(world.time.now - began).toBeLessThan(2_000);
    await world.start('n1');
    await world.until(() => world.isReady, 10_000);
    expect(await lost()).toEqual([]);
  },
);
