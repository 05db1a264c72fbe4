import { describe, expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { FLOOR_LEVEL } from '../../src/base/levels/index.ts';
import { createTableRequest, LATE_CALLS, LATE_TABLE } from '../../src/sim/clients/late-calls.ts';
import { LateClient } from '../../src/sim/clients/late-client.ts';
import { type Request, Requests, requestOf, uuid } from '../../src/sim/clients/requests.ts';
import { SimRandom, type World, type WorldOptions } from '../../src/sim/index.ts';
import { SimStore } from '../../src/sim/store/sim-store.ts';
import { administrationOf } from '../support/nodes.ts';
import { Regions, TWO, updates } from '../support/regions.ts';
import { seeds } from '../support/seeds.ts';
import { createTable, formedWorld, makeWorld, nodeOf, post } from '../support/world.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const KINDS = Object.keys(LATE_CALLS);
const TableName = LATE_TABLE;

async function withTable(seed: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(seed, options);
  await world.until(() =>
    world.machines.every(({ node }) => node?.map.level === world.newestLevel),
  );
  await createTable(world, LATE_TABLE);
  await world.run(2_000);
  return { world, random: new SimRandom(seed, 'test') };
}

const ask = (...given: Parameters<typeof post>) => given[0].settle(post(...given));

describe('an attempt that waits in a proxy', () => {
  async function retried(world: World, random: SimRandom, kinds: readonly string[]) {
    const client = new LateClient(new Requests(world));
    for (const kind of kinds)
      expect(await world.settle(client.retry(kind, random)), kind).toBe(true);
    return client;
  }

  test('[S8] changes nothing after a restart, and after every shard has moved', async () => {
    const { world, random } = await withTable(1, { limits: { machine: { retryBlockBytes: 100 } } });
    const client = await retried(world, random, [...KINDS, ...KINDS, ...KINDS]);
    const shards = () => world.map?.tables[0]?.shards ?? [];
    for (const { id, group } of shards()) {
      const to = (group % 3) + 1;
      const command = { kind: 'move-shard', request: `move ${id}`, shard: id, to } as const;
      const leader = world.leader(0)?.name ?? '';
      await world.settle(
        nodeOf(world, leader).askController(leader, { kind: 'command', command }, 3_000),
      );
      await world.until(() => shards().some((shard) => shard.id === id && shard.group === to));
    }
    for (const { name } of world.machines) await world.stop(name);
    for (const { name } of world.machines) world.launch(name);
    await world.until(() => world.isReady);
    await world.settle(client.deliverAfter(12 * MINUTE_MS, random), HOUR_MS);
    expect([...client.counts.values()]).toEqual([3 * KINDS.length]);
  });

  // World 76 of five nodes: a node without a map assumed level 1, and did not mark the retry.
  test('[S8] changes nothing if its retry went to a node that had no map yet', async () => {
    const { world, random } = await withTable(4);
    const calls = Object.entries(LATE_CALLS).map(([kind, make], i) => ({
      ...make(`k${i}`),
      kind,
      id: uuid(random),
    }));
    const joiner = world.add();
    world.launch(joiner.name);
    await world.until(() => joiner.api !== undefined);
    expect(joiner.node?.map.number).toBe(0);
    const retries = calls.map(({ call, id }) => post(world, joiner.name, call, id, 2));
    for (const { error } of await world.settle(Promise.all(retries)))
      expect(error).not.toBe('InternalServerError');

    for (const { newer } of calls) await ask(world, 'n1', newer);
    await world.run(12 * MINUTE_MS);
    const changed = [];
    for (const { kind, call, id, read } of calls) {
      const before = await ask(world, 'n1', read);
      await ask(world, 'n1', call, id, 1);
      if ((await ask(world, 'n1', read)).text !== before.text) changed.push(kind);
    }
    expect(changed).toEqual([]);
  });

  // World 76 of five nodes: the client took the cancellation of ExecuteTransaction for a failed condition.
  test.each(['a put', 'a transaction', 'a transaction of statements'])(
    '[S8] is not held if the retry of %s found no table, since no group can remember that',
    async (kind) => {
      const world = await formedWorld(5, { nodes: 1 });
      const client = new LateClient(new Requests(world));
      expect(await world.settle(client.retry(kind, new SimRandom(5, 'test')))).toBe(false);
      expect(world.map?.tables.map(({ spec }) => spec.name)).toEqual([LATE_TABLE]);
    },
  );

  test('[S8] gets an error for 24 hours, and is a new request once its token is forgotten', async () => {
    const { world, random } = await withTable(3, { nodes: 1 });
    const pass = async (ms: number) => {
      world.pause('n1');
      await world.run(ms);
      world.resume('n1');
      await world.run(1_000);
    };
    const calls = Object.values(LATE_CALLS).map((make, i) => ({
      ...make(`k${i}`),
      id: uuid(random),
    }));
    for (const { call, id } of calls) await ask(world, 'n1', call, id, 2);
    await pass(24 * HOUR_MS - MINUTE_MS);
    // A later attempt on a table gets the first response instead (S10).
    for (const { call, id } of calls)
      for (const attempt of call.operation === 'TagResource' ? [1, 2] : [1, 2, 3])
        expect((await ask(world, 'n1', call, id, attempt)).error).toBe('InternalServerError');
    await pass(3.1 * HOUR_MS);
    for (const { call, id } of calls.slice(0, 1))
      expect((await ask(world, 'n1', call, id)).error).toBeUndefined();
    expect(
      [...nodeOf(world, 'n1').replicas.allData()].map(({ machine }) => machine.responses.retried),
    ).toEqual([0]);
  });

  // Such an attempt gets the first response (S10).
  test('[S8] does not undo newer operations on tables', async () => {
    const world = makeWorld(4, { store: new SimStore(4) });
    const random = new SimRandom(4, 'test');
    await world.start();
    await world.until(() =>
      world.machines.every(({ node }) => node?.map.level === world.newestLevel),
    );
    await createTable(world, TableName);
    const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${TableName}`;
    const toggle = (operation: string, parameters: (isOn: boolean) => object) =>
      [true, false].map((isOn) => requestOf(operation, { TableName, ...parameters(isOn) }));
    const Statement = [{ Effect: 'Deny', Principal: '*', Action: 'dynamodb:Scan', Resource: '*' }];
    const Create = {
      IndexName: 'index',
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    };
    const indexes = toggle('UpdateTable', (isOn) => ({
      AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
      GlobalSecondaryIndexUpdates: [isOn ? { Create } : { Delete: { IndexName: 'index' } }],
    }));
    const pairs = [
      [createTableRequest('other'), requestOf('DeleteTable', { TableName: 'other' })],
      [requestOf('DeleteTable', { TableName }), createTableRequest(TableName)],
      indexes,
      toggle('UpdateTable', (isOn) => ({ DeletionProtectionEnabled: isOn })),
      toggle('UpdateTimeToLive', (Enabled) => ({
        TimeToLiveSpecification: { AttributeName: 'ttl', Enabled },
      })),
      toggle('UpdateContinuousBackups', (isOn) => ({
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: isOn },
      })),
      toggle('UpdateContributorInsights', (isOn) => ({
        ContributorInsightsAction: isOn ? 'ENABLE' : 'DISABLE',
      })),
      [
        requestOf('PutResourcePolicy', {
          ResourceArn,
          Policy: JSON.stringify({ Version: '2012-10-17', Statement }),
        }),
        requestOf('DeleteResourcePolicy', { ResourceArn }),
      ],
      [requestOf('CreateBackup', { TableName, BackupName: 'once' }), requestOf('ListBackups', {})],
    ] as [Request, Request][];
    for (const [call, newer] of pairs) {
      const id = uuid(random);
      expect(await ask(world, 'n1', call, id, 2)).toMatchObject({ error: undefined });
      await world.run(5_000);
      expect(await ask(world, 'n2', newer, uuid(random))).toMatchObject({ error: undefined });
      await world.run(5_000);
      const tables = world.map?.tables;
      for (const attempt of [1, 4]) {
        const { error } = await ask(world, 'n3', call, id, attempt);
        expect(error, call.operation).toBeUndefined();
      }
      expect(world.map?.tables).toEqual(tables);
    }
  });

  test('[S8] succeeds after a retry whose response was lost, if the table has its settings', async () => {
    const { world, random } = await withTable(8, { nodes: 1, store: new SimStore(8) });
    const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${TableName}`;
    const Statement = [{ Effect: 'Deny', Principal: '*', Action: 'dynamodb:Scan', Resource: '*' }];
    const Policy = JSON.stringify({ Version: '2012-10-17', Statement });
    const calls = {
      TagResource: { ResourceArn, Tags: [{ Key: 'fleet', Value: 'north' }] },
      UntagResource: { ResourceArn, TagKeys: ['fleet'] },
      UpdateTable: { TableName, DeletionProtectionEnabled: true },
      UpdateContinuousBackups: {
        TableName,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
      },
      UpdateContributorInsights: { TableName, ContributorInsightsAction: 'ENABLE' },
      PutResourcePolicy: { ResourceArn, Policy },
      DeleteResourcePolicy: { ResourceArn },
    };
    const failed = [];
    for (const [operation, parameters] of Object.entries(calls)) {
      const [call, id] = [requestOf(operation, parameters), uuid(random)];
      for (const attempt of [2, 3])
        if ((await ask(world, 'n1', call, id, attempt)).error) failed.push(operation);
    }
    expect(failed).toEqual([]);
  });

  test('[S8] fails after the error of a retry on a table, while the client may try again', async () => {
    const { world, random } = await withTable(5);
    const [deletion, id] = [requestOf('DeleteTable', { TableName: 'other' }), uuid(random)];
    expect((await ask(world, 'n1', deletion, id, 2)).error).toBe('ResourceNotFoundException');
    await createTable(world, 'other');
    expect((await ask(world, 'n2', deletion, id, 1)).error).toBe('InternalServerError');
    expect((await ask(world, 'n2', deletion, id, 3)).error).toBeUndefined();
  });
});

describe('a node that does not know the level yet', () => {
  async function startCutOff(world: World, name: string) {
    world.isolate(name);
    await world.start(name);
    return name;
  }

  test('[S8] refuses a late first attempt on a table, and marks a retry, without a map', async () => {
    const [world, random] = [await formedWorld(1), new SimRandom(1, 'test')];
    const [deletion, id] = [requestOf('DeleteTable', { TableName: 'other' }), uuid(random)];
    const retried = requestOf('DeleteTable', { TableName: 'third' });
    await ask(world, 'n2', deletion, id, 2);
    await createTable(world, 'other', 'n2');
    const name = await startCutOff(world, world.add().name);
    expect(nodeOf(world, name).map.number).toBe(0);
    const sent = [post(world, name, deletion, id, 1), post(world, name, retried, id, 2)];
    await world.run(10);
    world.heal();
    const [late, retry] = await world.settle(Promise.all(sent));
    expect(late?.error).toBe('InternalServerError');
    expect(retry?.error).toBe('ResourceNotFoundException');
    await createTable(world, 'third', 'n2');
    expect((await ask(world, 'n2', retried, id, 1)).error).toBe('InternalServerError');
  });

  test('[S8] gives retryable errors after one timeout if no map comes', async () => {
    const world = await formedWorld(1, { nodes: 1, store: new SimStore(1) });
    const name = await startCutOff(world, world.add().name);
    const KeySchema = [{ AttributeName: 'pk', KeyType: 'HASH' }];
    const creation = requestOf('CreateTable', {
      ...JSON.parse(utf8Text(createTableRequest(TableName).body)),
      GlobalSecondaryIndexes: [
        { IndexName: 'index', KeySchema, Projection: { ProjectionType: 'ALL' } },
      ],
    });
    const put = requestOf('PutItem', { TableName, Item: { pk: { S: 'a' } } });
    const outcomes = Promise.all([
      post(world, name, put, undefined, 2).then(({ error }) => error),
      post(world, name, creation).then(({ error }) => error),
      administrationOf(world, name).request({ kind: 'undrain-node', node: 'n1' }),
      world
        .machine(name)
        .backups?.create('all', undefined)
        .catch(({ kind }) => kind),
    ]);
    expect(await world.settle(outcomes, 8_500)).toEqual([
      'InternalServerError',
      'InternalServerError',
      undefined,
      'unavailable',
    ]);
  });

  test('[V4] serves if it has recorded a level that the cluster never took', async () => {
    const world = makeWorld(1);
    world.machine('n3').maxLevel = FLOOR_LEVEL;
    await world.start();
    await world.until(() => world.isReady);
    world.kill('n3');
    await world.settle(nodeOf(world, 'n1').prepareLevel('n1', world.newestLevel));
    world.kill('n1');
    await world.start('n1');
    expect((await ask(world, 'n1', createTableRequest(TableName))).error).toBeUndefined();
    expect(world.map?.level).toBe(FLOOR_LEVEL);
  });

  test('[V4] lets another region try again to create a replica', async () => {
    const regions = await Regions.start(TWO);
    const west = regions.worlds.world('west');
    west.kill('n1');
    await west.start(west.add().name);
    expect(await regions.refusal('east', 'UpdateTable', updates('Create', 'west'))).toMatch(
      /^InternalServerError.*is starting/,
    );
  });
});

describe('requests without an invocation id that wait at a frozen node', () => {
  type Freeze = 'paused' | 'suspended' | 'suspended with all clocks';

  /** Returns the kinds of calls that undid a newer one. The frozen node has no session with any group, and knows none of their times. */
  async function undone(freeze: Freeze, seed: number, options: Partial<WorldOptions> = {}) {
    const { world } = await withTable(seed, options);
    const frozen = world.machines[seed % 3]?.name ?? '';
    const [healthy = ''] = world.others(frozen);
    const from = world.time.now;
    if (freeze === 'paused') world.pause(frozen);
    else world.suspend(frozen);
    const calls = Object.values(LATE_CALLS).map((make, i) => make(`k${i}`));
    const unread = calls.map(({ call }) => post(world, frozen, call));
    await world.run(9_000);
    const states: string[] = [];
    for (const { newer, read } of calls) {
      expect((await ask(world, healthy, newer)).error).toBeUndefined();
      states.push((await ask(world, healthy, read)).text);
    }
    if (freeze === 'suspended with all clocks')
      world.machine(frozen).wallErrorMs -= world.time.now - from;
    world.heal();
    world.resume(frozen);
    await world.settle(Promise.all(unread));
    await world.run(15_000);
    const now = await world.settle(Promise.all(calls.map(({ read }) => post(world, frozen, read))));
    const fences = world.machines.map(
      ({ name, node }) => (node?.monitor.fences ?? 0) - Number(name === frozen),
    );
    return { kinds: KINDS.filter((_, i) => now[i]?.text !== states[i]), fences };
  }

  describe.each<Freeze>(['paused', 'suspended', 'suspended with all clocks'])(
    'which was %s',
    (freeze) => {
      test.each(seeds(3))(
        '[S9] change nothing, and only that node closes its connections, once (seed %i)',
        async (seed) => {
          expect(await undone(freeze, seed)).toEqual({ kinds: [], fences: [0, 0, 0] });
        },
      );
    },
  );

  test('[S9] change nothing if the freeze comes between two of their steps', async () => {
    const { world } = await withTable(6, { nodes: 1 });
    const { api, fence } = world.machine('n1');
    for (const [i, make] of Object.values(LATE_CALLS).entries()) {
      const { operation, body } = make(`k${i}`).call;
      const isOld = fence?.register();
      // The first check is that of admission.
      const isFenced = () => {
        const result = isOld?.() ?? false;
        world.machine('n1').wallErrorMs += MINUTE_MS;
        return result;
      };
      const source = { address: '', isSecure: false, isFenced };
      const response = await world.settle(
        Promise.resolve(api?.({ target: `DynamoDB_20120810.${operation}`, body, source })),
      );
      expect(response?.error, operation).toBe('InternalServerError');
      await world.run(1_000);
    }
    expect(JSON.parse((await ask(world, 'n1', requestOf('Scan', { TableName }))).text).Count).toBe(
      0,
    );
  });

  test('[S9] are executed after a short pause', async () => {
    const { world } = await withTable(7);
    world.pause('n2');
    const unread = post(world, 'n2', requestOf('PutItem', { TableName, Item: { pk: { S: 'a' } } }));
    await world.run(7_000);
    world.resume('n2');
    expect((await world.settle(unread)).error).toBeUndefined();
  });
});
