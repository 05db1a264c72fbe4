import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { until } from '../../process/processes.ts';
import { numbers, vectorIndex } from '../../support/vectors.ts';
import { type Hook, type MigrationScene, type Run, useScenes } from './migrate-scene.ts';
import { itemsIn, type Typed } from './support.ts';

const sceneOf = useScenes({ enforceThroughput: true });
const OF_FLOTILLA = { isAwkward: false };
const version = (n: number) => ({ n: { N: `${n}` } });

async function expectEqual(scene: MigrationScene): Promise<void> {
  const [target, source] = await scene.items();
  expect(source.size).toBeGreaterThan(0);
  expect(target).toEqual(source);
}

function follows({ migration }: Run): Promise<void> {
  return until('the end of the copy', () => migration.status[0]?.phase === 'following');
}

async function copy(scene: MigrationScene): Promise<void> {
  const run = scene.start();
  await follows(run);
  run.kill();
  await run.ended;
}

function changeState({ directory, table }: MigrationScene, members: Typed): void {
  const path = `${directory}/table-${table}/state.json`;
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), ...members }));
}

/** Finishes, and writes once the comparison has read all items of the source. */
function finishWithLateWrite(scene: MigrationScene, write: () => Promise<unknown>) {
  let written: Promise<unknown> | undefined;
  const run = scene.start({
    finishes: true,
    before(side, operation) {
      if (run.migration.status[0]?.phase !== 'comparing') return;
      if (side === 'to' && operation === 'Scan') written ??= write();
      return written;
    },
  });
  return run.ended;
}

describe.concurrent('a source with streams like those of DynamoDB', () => {
  test('[M6] hours of history are not replayed, and an idle table is switched at once', async () => {
    const scene = await sceneOf('history');
    scene.proxy.gap = () => 4;
    scene.proxy.lateness = () => 0;
    for (let n = 0; n < 6; n++) {
      await scene.put('a', version(n));
      await scene.proxy.age(5);
      if (n === 3) await scene.proxy.rollOver();
    }
    await scene.proxy.trim(24);
    const run = scene.start({ finishes: true });
    expect(await run.ended).toEqual({ code: 0 });
    expect([run.migration.status[0]?.changes, scene.notices]).toEqual([0, []]);
    await expectEqual(scene);
  });

  test('[M6] the last writes arrive behind any number of empty pages', async () => {
    const scene = await sceneOf('hidden');
    for (const id of ['changed', 'gone']) await scene.put(id);
    await copy(scene);
    scene.proxy.gap = () => 1_000;
    await Promise.all([scene.put('changed', version(1)), scene.put('new'), scene.remove('gone')]);
    expect(await scene.finish()).toEqual({ code: 0 });
    await expectEqual(scene);
  });

  test('[M6] a record that comes after the repair neither sets an item back nor prevents the switch', async () => {
    const scene = await sceneOf('overtaken');
    await copy(scene);
    const gaps = [22, 1_000];
    scene.proxy.gap = () => gaps.shift() ?? 0;
    for (const n of [1, 2]) await scene.put('a', version(n));
    const run = scene.start({ finishes: true });
    expect(await run.ended).toEqual({ code: 0 });
    expect(run.migration.status[0]?.changes).toBe(1);
    await expectEqual(scene);
  });

  test('[M6] a write during the comparison is noticed behind empty pages', async () => {
    const scene = await sceneOf('late');
    scene.proxy.gap = () => 5;
    const ended = await finishWithLateWrite(scene, () => scene.put('late'));
    expect(ended).toEqual({ code: 1, reason: 'changing' });
  });

  test('[M6] a write during the first scan of the switch is noticed without any record', async () => {
    const scene = await sceneOf('unseen');
    await copy(scene);
    scene.proxy.gap = () => 1_000;
    let written: Promise<unknown> | undefined;
    const { code } = await scene.finish((side, operation) => {
      if (side === 'to' && operation === 'Scan') written ??= scene.put('late');
      return written;
    });
    expect(code).toBe(1);
  });

  test('[M6] the lag counts from the last run while its changes are missing', async () => {
    const scene = await sceneOf('lag');
    await copy(scene);
    changeState(scene, { currentAt: Date.now() - 7_200_000 });
    let release = () => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const run = scene.start({ before: (_, operation) => operation === 'GetRecords' && held });
    const lag = () => run.migration.status[0]?.lagSeconds ?? Number.NaN;
    await follows(run);
    const before = lag();
    release();
    expect(before).toBeGreaterThanOrEqual(7_200);
    await until('a small lag', () => lag() < 3_600);
    run.kill();
    await run.ended;
  });
});

describe.concurrent('the switch', () => {
  const expiring = async (table: string) => {
    const scene = await sceneOf(table, OF_FLOTILLA);
    const TimeToLiveSpecification = { AttributeName: 'ends', Enabled: true };
    await scene.source.call('UpdateTimeToLive', { TableName: table, TimeToLiveSpecification });
    await scene.put('a');
    return scene;
  };

  test.each(['UpdateTable', 'UpdateTimeToLive'])(
    '[M6] is made anew after a failure of %s, with the changes since',
    async (failing) => {
      const scene = await expiring(`failed-${failing}`);
      const failed = await scene.finish((_, operation) => {
        if (operation === failing) throw new Error('denied');
      });
      expect(failed).toEqual({ code: 1, reason: expect.stringContaining('settings: denied') });
      await scene.put('b');
      expect(await scene.finish()).toEqual({ code: 0 });
      await expectEqual(scene);
    },
  );

  test('[M6] is made anew after a kill that has left expiry switched on', async () => {
    const scene = await expiring('killed');
    const run = scene.start({
      finishes: true,
      before: (_, operation) => operation === 'UpdateTimeToLive' && run.kill(),
    });
    expect((await run.ended).code).toBe(137);
    await scene.put('b');
    expect(await scene.finish()).toEqual({ code: 0 });
    await expectEqual(scene);
    expect(await scene.target.call('DescribeTimeToLive', { TableName: scene.table })).toEqual({
      TimeToLiveDescription: { AttributeName: 'ends', TimeToLiveStatus: 'ENABLED' },
    });
  });

  test('[M6] that 0.2.0 has saved before its settings failed is completed only for equal tables', async () => {
    const scene = await expiring('released');
    await copy(scene);
    changeState(scene, { isSwitched: true, pass: undefined });
    await scene.put('b');
    const failed = { code: 1, reason: expect.stringContaining('an earlier switch has failed') };
    expect([await scene.finish(), await scene.finish()]).toEqual([failed, failed]);
    await scene.remove('b');
    expect(await scene.finish()).toEqual({ code: 0 });
    // A switch of 0.2.0 that has succeeded stands, whatever the target has got since.
    changeState(scene, { fingerprint: undefined });
    await scene.target.call('PutItem', { TableName: scene.table, Item: { id: { S: 'own' } } });
    expect(await scene.finish()).toEqual({ code: 0 });
    expect([...(await itemsIn(scene.target, scene.table)).keys()].sort()).toEqual(['a', 'own']);
  });

  test('[M6] is confirmed by a later run only if the source has not changed, but for expiry', async () => {
    const scene = await expiring('again');
    const inSeconds = (seconds: number) => ({
      ends: { N: `${Math.floor(Date.now() / 1000) + seconds}` },
    });
    await scene.put('lasting', inSeconds(86_400));
    await scene.put('brief', inSeconds(3));
    expect(await scene.finish()).toEqual({ code: 0 });
    await until('the expiry', async () => !(await scene.items())[1].has('brief'));
    expect(await scene.finish()).toEqual({ code: 0 });
    await scene.remove('lasting');
    expect(await scene.finish()).toEqual({
      code: 1,
      reason: expect.stringContaining('the source has changed since the switch'),
    });
  });
});

describe.concurrent('the safeguards of a table', () => {
  type Client = MigrationScene['source'];
  const denial = (Action: string, Resource: unknown) =>
    JSON.stringify({ Statement: [{ Effect: 'Deny', Principal: '*', Action, Resource }] });
  const described = async (client: Client, TableName: string) =>
    (await client.call<{ Table: Typed }>('DescribeTable', { TableName })).Table;
  const policyOf = async (client: Client, ResourceArn: unknown) =>
    (await client.call('GetResourcePolicy', { ResourceArn }))['Policy'];
  const refusal = (name: string) => ({
    code: 1,
    reason: expect.stringContaining(`--without ${name}`),
  });

  test('[M6] the policies, recovery and late tags are copied', async () => {
    const TableName = 'guarded';
    const scene = await sceneOf(TableName, OF_FLOTILLA);
    const { source, target } = scene;
    await scene.put('a');
    await copy(scene);
    const { TableArn: ResourceArn, LatestStreamArn } = await described(source, TableName);
    const Policy = denial('dynamodb:Scan', ResourceArn);
    await source.call('PutResourcePolicy', { ResourceArn, Policy });
    await source.call('PutResourcePolicy', {
      ResourceArn: LatestStreamArn,
      Policy: denial('dynamodb:GetRecords', LatestStreamArn),
    });
    const Tags = [{ Key: 'class', Value: 'secret' }];
    await source.call('TagResource', { ResourceArn, Tags });
    await source.call('UpdateContinuousBackups', {
      TableName,
      PointInTimeRecoverySpecification: {
        PointInTimeRecoveryEnabled: true,
        RecoveryPeriodInDays: 9,
      },
    });
    expect([await scene.finish(), await scene.finish()]).toEqual([{ code: 0 }, { code: 0 }]);
    const stream = (await described(target, TableName))['LatestStreamArn'];
    expect(await policyOf(target, ResourceArn)).toBe(Policy);
    expect(await policyOf(target, stream)).toBe(denial('dynamodb:GetRecords', stream));
    expect(await target.call('ListTagsOfResource', { ResourceArn })).toEqual({ Tags });
    expect(await target.call('DescribeContinuousBackups', { TableName })).toMatchObject({
      ContinuousBackupsDescription: {
        PointInTimeRecoveryDescription: {
          PointInTimeRecoveryStatus: 'ENABLED',
          RecoveryPeriodInDays: 9,
        },
      },
    });
  });

  test('[M6] the switch is refused for each one that the target lacks, until the user gives it up', async () => {
    const TableName = 'lacking';
    const SSESpecification = { Enabled: true };
    const scene = await sceneOf(TableName, { ...OF_FLOTILLA, definition: { SSESpecification } });
    const { source, target } = scene;
    await copy(scene);
    expect(scene.notices).toEqual([expect.stringContaining('--without encryption')]);
    await source.call('UpdateTable', {
      TableName,
      VectorIndexUpdates: [{ Create: vectorIndex('late') }],
    });
    const ResourceArn = (await described(source, TableName))['TableArn'];
    await source.call('PutResourcePolicy', { ResourceArn, Policy: denial('dynamodb:Scan', '*') });
    await target.call('PutResourcePolicy', { ResourceArn, Policy: denial('dynamodb:Query', '*') });
    const before: Hook = (_, operation) => {
      if (operation === 'DescribeContinuousBackups') throw new Error('denied');
    };
    const all = ['encryption', 'recovery', 'indexes', 'policy'] as const;
    const finish = (count: number) =>
      scene.start({ finishes: true, without: all.slice(0, count), before }).ended;
    for (const [count, name] of all.entries()) expect(await finish(count)).toEqual(refusal(name));
    expect(await finish(all.length)).toEqual({ code: 0 });
  });
});

describe.concurrent('items that no put can write', () => {
  const update = (scene: MigrationScene, id: string, expression: string, value: unknown) =>
    scene.source.call('UpdateItem', {
      TableName: scene.table,
      Key: { id: { S: id } },
      UpdateExpression: expression,
      ExpressionAttributeValues: { ':v': value },
    });

  test('[M6] those that are older than an index and do not fit it arrive, also after a kill, and can be repaired', async () => {
    const scene = await sceneOf('older', OF_FLOTILLA);
    const TableName = scene.table;
    await scene.put('fits', { tag: { S: 'x' } });
    await scene.put('number', { tag: { N: '1' }, stale: { S: 'x' } });
    await scene.put('empty', { tag: { S: '' } });
    await scene.put('long', { tag: { S: 'x'.repeat(3_000) } });
    const index = {
      IndexName: 'by-tag',
      KeySchema: [{ AttributeName: 'tag', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    };
    await scene.source.call('UpdateTable', {
      TableName,
      AttributeDefinitions: [{ AttributeName: 'tag', AttributeType: 'S' }],
      GlobalSecondaryIndexUpdates: [{ Create: index }],
    });
    const killed = scene.start({
      before: (_, operation) => operation === 'UpdateTable' && killed.kill(),
    });
    expect(await killed.ended).toMatchObject({ code: 137 });
    const isBuilt = async () => {
      const { Table } = await scene.target.call<{ Table: Typed }>('DescribeTable', { TableName });
      return Object(Table['GlobalSecondaryIndexes'])[0]?.IndexStatus === 'ACTIVE';
    };
    const following = scene.start();
    await follows(following);
    await until('the index', isBuilt);
    following.kill();
    await following.ended;
    await update(scene, 'number', 'SET fresh = :v REMOVE stale, tag', { S: 'y' });
    const changes: Typed[] = [];
    const before: Hook = (_, operation, input) =>
      operation === 'UpdateTable' && changes.push(input);
    expect(await scene.finish(before)).toEqual({ code: 0 });
    await expectEqual(scene);
    expect(changes.filter((input) => input['GlobalSecondaryIndexUpdates'])).toEqual([]);
    expect(await scene.target.call('Scan', { TableName, IndexName: 'by-tag' })).toMatchObject({
      Items: [{ id: { S: 'fits' } }],
    });
  });

  test('[M6] those that updates have grown beyond 3 MB of JSON arrive, by the scan and by the stream', async () => {
    const scene = await sceneOf('grown', OF_FLOTILLA);
    const numbers = (count: number, from = 0) =>
      Array.from({ length: count }, (_, i) => `${from + i + 1}E120`);
    const list = { L: numbers(13_000).map((N) => ({ N })) };
    const map = { M: Object.fromEntries(numbers(7_500).map((N, i) => [`.${i}`, { N }])) };
    await scene.put('list', { a: { L: [{ S: 'first' }, { M: { b: list } }, { S: 'last' }] } });
    await update(scene, 'list', 'SET a[1].b = list_append(a[1].b, :v)', list);
    await copy(scene);
    await scene.put('mixed', { a: map, b: { NS: numbers(10_000) } });
    await update(scene, 'mixed', 'ADD b :v', { NS: numbers(10_000, 10_000) });
    for (const item of (await itemsIn(scene.source, scene.table)).values())
      expect(JSON.stringify(item).length).toBeGreaterThan(3 * 1024 * 1024);
    expect(await scene.finish()).toEqual({ code: 0 });
    await expectEqual(scene);
  });
});

describe.concurrent('the reads of the source', () => {
  const provisioned = (ReadCapacityUnits: number) => ({
    ...OF_FLOTILLA,
    definition: {
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits: 1_000 },
    },
  });

  test('take a quarter of its provisioned capacity, in small pages', async () => {
    const scene = await sceneOf('provisioned', provisioned(80));
    // Each item costs one unit.
    for (let i = 0; i < 30; i++) await scene.put(`${i}`, { t: { S: 'x'.repeat(4_080) } });
    const limits: unknown[] = [];
    const ended = await scene.finish((side, operation, input) => {
      if (side === 'from' && /Scan|BatchGetItem/.test(operation)) limits.push(input['Limit']);
    });
    expect(ended).toEqual({ code: 0 });
    expect(limits.filter((limit) => !(Number(limit) <= 20))).toEqual([]);
    expect(scene.notices).toEqual([expect.stringContaining('using 20 of its 80 read units')]);
    await expectEqual(scene);
  });

  test('keep to a limit that is given, also for single items, and ask only for keys that may be missing', async () => {
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
    const scene = await sceneOf('limited', { ...OF_FLOTILLA, definition: { StreamSpecification } });
    await copy(scene);
    for (let i = 0; i < 30; i++) await scene.put(`${i}`);
    await scene.target.call('PutItem', { TableName: scene.table, Item: { id: { S: 'stray' } } });
    const counts: number[] = [];
    const before: Hook = (side, operation, input) =>
      side === 'from' &&
      operation === 'BatchGetItem' &&
      counts.push(Object(input['RequestItems'])[scene.table].Keys.length);
    const run = scene.start({ finishes: true, readUnitsMax: 15, before });
    expect(await run.ended).toEqual({ code: 1, reason: 'different' });
    expect(run.migration.status[0]?.examples).toEqual([{ id: { S: 'stray' } }]);
    expect(Math.max(...counts)).toBeLessThanOrEqual(15);
    // The changes, and the stray item at the comparison and at three later looks.
    expect(counts.reduce((a, b) => a + b)).toBe(30 + 4);
  });
});

test('a vector index is copied, and is built anew for an older item that does not fit it', async () => {
  const scene = await sceneOf('vectors', OF_FLOTILLA);
  const TableName = scene.table;
  await scene.put('fits', { v: { L: numbers(1, 1) } });
  await scene.put('short', { v: { L: numbers(1) } });
  const VectorIndexUpdates = [{ Create: vectorIndex('all') }];
  await scene.source.call('UpdateTable', { TableName, VectorIndexUpdates });
  expect(await scene.finish()).toEqual({ code: 0 });
  await expectEqual(scene);
  const search = { TableName, IndexName: 'all', SearchVector: numbers(1, 0), TopK: 5 };
  expect(await scene.target.call('SearchVectors', search)).toEqual({
    SearchResults: [{ Item: { id: { S: 'fits' } }, Score: 1 }],
  });
});
