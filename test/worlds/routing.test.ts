import { describe, expect, test } from 'vitest';
import { HINT_BYTES_MAX, parseHint } from '../../src/base/hints/index.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import type { ShardRecord } from '../../src/state/controller/index.ts';
import { S, tableOf } from '../api/dynamodb/helpers.ts';
import { type Application, FailoverWorld, processAddress } from '../support/failover-world.ts';
import { ask, isEven, mapOf } from '../support/nodes.ts';
import { allow, callerWith, deny } from '../support/policies.ts';
import { createTable, formedWorld, sendApi } from '../support/world.ts';

const TableName = 'Calls';
const CALLS = 60;
const SEEDS = ['n1:8000'];

function shardsOf(world: World, name = TableName): readonly ShardRecord[] {
  return mapOf(world).tables.find(({ spec }) => spec.name === name)?.shards ?? [];
}

/** Waits until the replicas, the leaders and the shards are where they belong. */
async function atRest(world: World): Promise<void> {
  const isLedAsPlanned = () =>
    mapOf(world).groups.every(({ id, replicas }) => world.leader(id)?.name === replicas[0]?.node);
  const isHome = ({ group, home, becomes }: ShardRecord) => group === home && !becomes;
  await world.until(
    () => isEven(world) && isLedAsPlanned() && shardsOf(world).every(isHome),
    120_000,
  );
  await world.run(1_000);
}

async function sceneOf(seed: number, options: Partial<WorldOptions>): Promise<FailoverWorld> {
  const scene = await FailoverWorld.start(seed, options);
  await atRest(scene.world);
  return scene;
}

function forwardedIn({ machines }: World): number {
  const counts = machines.flatMap(({ node }) => Object.values(node?.monitor.keyUses ?? {}));
  return counts.reduce((sum, { forwarded }) => sum + forwarded, 0);
}

/** Makes calls one after the other, and returns how many of their keys the nodes have forwarded. */
async function forwardedOf(
  world: World,
  application: Application,
  operation = 'DeleteItem',
  inputOf = (i: number): object => ({ TableName, Key: { pk: S(`key ${i}`) } }),
): Promise<number> {
  const before = forwardedIn(world);
  application.sent.length = 0;
  for (let i = 0; i < CALLS; i++) await world.settle(application.call(operation, inputOf(i)));
  return forwardedIn(world) - before;
}

describe('a client that routes by key', () => {
  test('[FO5] is right after one hint, and after a move, an election, a split and a new table', async () => {
    const scene = await sceneOf(1, { nodes: 6, groups: 6 });
    const { world } = scene;
    const application = scene.application({ seeds: SEEDS });
    const forwarded = (operation?: string) => forwardedOf(world, application, operation);
    const unrouted = scene.application({ seeds: SEEDS, routeByKey: false });
    expect(await forwardedOf(world, unrouted)).toBeGreaterThan(CALLS / 2);
    expect(unrouted.hints).toBe(0);
    expect(await forwarded()).toBeLessThanOrEqual(2);
    expect([await forwarded(), await forwarded('GetItem'), application.hints]).toEqual([0, 0, 1]);

    const [first, second] = shardsOf(world) as [ShardRecord, ShardRecord];
    await ask(world, { kind: 'move-shard', shard: first.id, to: second.group });
    await atRest(world);
    expect([await forwarded(), application.hints]).toEqual([1, 2]);

    await ask(world, { kind: 'split-shard', shard: second.id });
    await world.until(() => shardsOf(world).every(({ id }) => id !== second.id));
    expect([await forwarded(), application.hints]).toEqual([0, 2]);

    const leader = world.leader(second.group)?.name as string;
    const led = mapOf(world).groups.filter(({ id }) => world.leader(id)?.name === leader);
    world.kill(leader);
    expect(await forwarded()).toBeLessThanOrEqual(led.length);
    expect(await forwarded()).toBe(0);
    await world.start(leader);
    await atRest(world);
    await world.run(31_000);
    await forwarded();
    expect(await forwarded()).toBe(0);
    expect(application.used).toContain(`${leader}:8000`);

    await world.settle(application.call('DeleteTable', { TableName }));
    await world.until(() => shardsOf(world).length === 0);
    await world.settle(application.call('CreateTable', tableOf(TableName, 'id:N')));
    await atRest(world);
    const byNumber = (i: number) => ({ TableName, Key: { id: { N: `${i}.50e1` } } });
    expect(await forwardedOf(world, application, 'DeleteItem', byNumber)).toBeLessThanOrEqual(1);
  });

  test('[FO5] spreads a hot key over its replicas, prefers its zone, and hears of a new replica', async () => {
    const scene = await sceneOf(2, { nodes: 6, groups: 6, zones: [...'abcabc'] });
    const { world } = scene;
    const [anywhere, inB] = [undefined, 'b'].map((zone) =>
      scene.application({ seeds: SEEDS, zone }),
    ) as [Application, Application];
    const readers = async (application: Application) => {
      const read = () =>
        forwardedOf(world, application, 'GetItem', () => ({ TableName, Key: { pk: S('hot') } }));
      await read();
      expect(await read()).toBe(0);
      return application.used.map((address) => address.replace(':8000', ''));
    };
    const replicas = await readers(anywhere);
    expect(replicas).toHaveLength(3);
    const [near, ...others] = await readers(inB);
    expect([near, others]).toEqual([replicas.find((name) => /[25]/.test(name)), []]);

    // The other two replicas stay right for the key, so only the version can tell the client.
    await ask(world, { kind: 'drain-node', node: near as string });
    await atRest(world);
    const next = near === 'n2' ? 'n5' : 'n2';
    // A node that has just taken replicas is listed as not ready for a moment, and clients avoid it.
    await world.until(() => world.machine('n1').node?.isFit(next) === true);
    expect(await readers(anywhere)).toEqual(replicas.map((n) => (n === near ? next : n)).sort());
    expect(await readers(inB)).toEqual([next]);
  });

  test('[FO5] leaves a leader that it cannot reach, and is not told the same again and again', async () => {
    const scene = await sceneOf(3, { nodes: 6, groups: 6 });
    const { world } = scene;
    const application = scene.application({ seeds: SEEDS });
    await forwardedOf(world, application);
    scene.silent.add('n2:8000');
    await forwardedOf(world, application);
    expect(await forwardedOf(world, application)).toBeGreaterThan(0);
    expect(application.used).not.toContain('n2:8000');
    expect(application.hints).toBe(1);
  });

  test('[FO5] reaches each process at its own port, and leaves a frozen host at once', async () => {
    const scene = await sceneOf(6, { processes: [3, 3, 3], groups: 9 });
    const { world } = scene;
    const shared = scene.application({ seeds: SEEDS });
    for (let key = 0; key < 6; key++) {
      const Key = { pk: S(`key ${key}`) };
      await forwardedOf(world, shared, 'GetItem', () => ({ TableName, Key }));
      expect(shared.sent.filter((address) => address === 'n2:8000').length).toBeCloseTo(20, -1);
    }

    scene.hasProcessPorts = true;
    const application = scene.application({ seeds: SEEDS });
    await forwardedOf(world, application);
    expect(await forwardedOf(world, application)).toBe(0);
    expect(application.used.filter((address) => address.endsWith(':8001'))).toHaveLength(9);

    application.probed.length = 0;
    expect(await application.load(30, 1_000)).toEqual(['done']);
    expect(application.used.every((address) => address.endsWith(':8001'))).toBe(true);
    // The hosts are probed every five seconds, and their nine processes only when a call is overdue.
    expect(application.probed.filter((address) => address.endsWith(':8001')).length).toBeLessThan(
      9,
    );

    const frozen = world.hostMates('n1').map((name) => processAddress(name));
    for (const address of [...frozen, 'n1:8000']) scene.silent.add(address);
    const { now } = world.time;
    await forwardedOf(world, application);
    // Each process is given up after a probe, which is compared with those of other hosts.
    expect(world.time.now - now).toBeLessThan(1_500);

    for (const { name } of world.machines) scene.addresses.delete(processAddress(name));
    scene.silent.clear();
    await world.run(31_000);
    expect(await application.load(12)).toEqual(['done']);
    expect(await application.load(12)).toEqual(['done']);
    expect(application.used).toEqual(['n1:8000', 'n2:8000', 'n3:8000']);
  });

  test('[FO2] sends no write to a copy that takes over the port of a running process', async () => {
    const scene = await FailoverWorld.start(8, { processes: [2, 1, 1] });
    const { addresses } = scene;
    scene.hasProcessPorts = true;
    const application = scene.application({ seeds: SEEDS, routeByKey: false, maxAttempts: 1 });
    await scene.copy();
    await application.load(12);
    addresses.set(processAddress('n2'), addresses.get(processAddress('n2', 9001)) ?? []);
    expect(await application.load(12)).toEqual(['done']);
    expect(application.sent.filter((address) => address === processAddress('n2'))).toHaveLength(1);
    expect(await scene.violations()).toEqual([]);
  });

  test('[FO2] ends at its seed if more ports refuse a call than it has attempts', async () => {
    const scene = await FailoverWorld.start(9, { processes: [4, 4, 4] });
    const { addresses, world } = scene;
    scene.hasProcessPorts = true;
    const application = scene.application({ seeds: SEEDS, maxAttempts: 1 });
    await application.load(12);
    // Each port now leads to another process, as after a quick restart of all hosts.
    world.machines.forEach(({ name }, i) => {
      addresses.set(processAddress(name), world.machines.slice(i - 1, i || undefined));
    });
    expect(await application.load(1)).toEqual(['done']);
    expect(application.sent.slice(7)).toEqual(SEEDS);
    expect(await scene.violations()).toEqual([]);
  });

  test('tries another host after a refused connection, however many processes the first one has', async () => {
    const scene = await FailoverWorld.start(7, { processes: [4, 1, 1] });
    const { world } = scene;
    scene.hasProcessPorts = true;
    const application = scene.application({
      seeds: ['n2:8000'],
      maxAttempts: 1,
      routeByKey: false,
    });
    await application.load(24);
    const mates = world.hostMates('n1').map((name) => processAddress(name));
    for (const address of [...mates, 'n1:8000']) scene.addresses.delete(address);
    for (let i = 0; i < 6; i++) {
      expect(await application.load(1)).toEqual(['done']);
      expect(application.sent.length).toBeLessThanOrEqual(2);
    }
  });
});

test('[FO5] a hint comes with a failed condition, never with a refusal, and has a bounded size', async () => {
  const world = await formedWorld(5);
  await createTable(world, TableName);
  for (let round = 0; round < 5; round++) {
    for (const { id } of shardsOf(world)) await ask(world, { kind: 'split-shard', shard: id });
    await world.until(() => shardsOf(world).every(({ becomes }) => !becomes));
  }
  const caller = callerWith('app', allow('DeleteItem', TableName));
  const send = async (operation: string, input: object, route: string | undefined) => {
    const request = { TableName, Key: { pk: S('a') }, ...input };
    const response = sendApi(world, operation, request, 'n2', { caller, route });
    const { error, headers } = await world.settle(response);
    return [error, headers?.[1]] as const;
  };
  const failing = { ConditionExpression: 'attribute_exists(pk)' };
  const [error, text = ''] = await send('DeleteItem', failing, 'none');
  expect(error).toBe('ConditionalCheckFailedException');
  expect(text.length).toBeLessThanOrEqual(HINT_BYTES_MAX);
  const routes = parseHint(text)?.routes ?? [];
  const ranges = routes.flatMap((route) => route.ranges);
  expect(ranges.length).toBeGreaterThan(50);
  expect(ranges.length).toBeLessThan(shardsOf(world).length);
  const [start, end] = ranges[0] ?? ['', ''];
  expect(start <= '7fa09ea6c795411c' && '7fa09ea6c795411c' < end).toBe(true);

  expect(await send('DeleteItem', {}, routes[0]?.version)).toEqual([undefined, undefined]);
  expect(await send('DeleteItem', {}, undefined)).toEqual([undefined, undefined]);
  expect(await send('GetItem', {}, 'none')).toEqual(['AccessDeniedException', undefined]);
  expect(await send('DeleteItem', { Key: {} }, 'none')).toEqual(['ValidationException', undefined]);
});

const ONLY_A = { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['a'] } };
const OF_B = { 'ForAnyValue:StringEquals': { 'dynamodb:LeadingKeys': ['b'] } };
const NO_CAPACITY = { StringNotEquals: { 'dynamodb:ReturnConsumedCapacity': 'INDEXES' } };

test.each([
  ['may use only its own key', [allow('GetItem', TableName, ONLY_A)], true],
  ['is denied another key', [allow('GetItem', TableName), deny('GetItem', TableName, OF_B)], true],
  ['has a condition on something else', [allow('GetItem', TableName, NO_CAPACITY)], false],
])(
  '[FO5] the hint for a caller who %s shows no hash that it must not know',
  async (_, statements, isLimited) => {
    const world = await formedWorld(5);
    await createTable(world, TableName);
    const options = { caller: callerWith('tenant', ...statements), route: 'none' };
    const sent = sendApi(world, 'GetItem', { TableName, Key: { pk: S('a') } }, 'n2', options);
    const { headers } = await world.settle(sent);
    const ranges = parseHint(headers?.[1] ?? '')?.routes.flatMap((route) => route.ranges);
    const all = shardsOf(world).map(({ hashStart, hashEnd }) => [hashStart, hashEnd]);
    expect(ranges?.sort()).toEqual(isLimited ? [['7fa09ea6c795411c', '7fa09ea6c795411d']] : all);
  },
);
