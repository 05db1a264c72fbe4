// An SDK loses the response of an operation on a table or backup, and sends the call again after others have acted.
import { describe, expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { createTableRequest } from '../../src/sim/clients/late-calls.ts';
import { type Request, requestOf, uuid } from '../../src/sim/clients/requests.ts';
import { SimRandom, type World, type WorldOptions } from '../../src/sim/index.ts';
import { SimStore } from '../../src/sim/store/sim-store.ts';
import { seeds } from '../support/seeds.ts';
import { formedWorld, post } from '../support/world.ts';

const TableName = 'orders';
const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${TableName}`;
const DELETE = requestOf('DeleteTable', { TableName });
const BACK_UP = requestOf('CreateBackup', { TableName, BackupName: 'once' });
const Statement = [{ Effect: 'Deny', Principal: '*', Action: 'dynamodb:Scan', Resource: '*' }];

async function scene(seed: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(seed, { store: new SimStore(seed), ...options });
  await world.until(() => world.machines.every((one) => one.node?.map.level === world.newestLevel));
  const random = new SimRandom(seed, 'test');
  const succeed = async (request: Request, id = uuid(random), attempt = 1, via = 'n1') => {
    const { error, text } = await world.settle(post(world, via, request, id, attempt));
    expect(error, `${request.operation}: ${text}`).toBeUndefined();
    return text === '' ? {} : JSON.parse(text);
  };
  await succeed(createTableRequest(TableName));
  return { world, random, succeed };
}

const tablesOf = ({ map }: World) => map?.tables.map(({ uuid, spec }) => ({ uuid, spec }));

describe('a retry after a lost response', () => {
  test('[S10] gets the first response of each operation, and undoes nothing', async () => {
    const { world, random, succeed } = await scene(2);
    const toggle = (operation: string, parameters: (isOn: boolean) => object) =>
      [true, false].map((isOn) => requestOf(operation, { TableName, ...parameters(isOn) }));
    const Create = {
      IndexName: 'index',
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    };
    const { BackupArn } = (await succeed(BACK_UP)).BackupDetails;
    const deleteCopy = requestOf('DeleteTable', { TableName: 'copy' });
    const pairs = [
      toggle('UpdateTable', (isOn) => ({
        AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
        GlobalSecondaryIndexUpdates: [isOn ? { Create } : { Delete: { IndexName: 'index' } }],
      })),
      toggle('UpdateTable', (isOn) => ({ DeletionProtectionEnabled: isOn })),
      toggle('UpdateTable', (StreamEnabled) => ({
        StreamSpecification: {
          StreamEnabled,
          ...(StreamEnabled && { StreamViewType: 'KEYS_ONLY' }),
        },
      })),
      toggle('UpdateTimeToLive', (Enabled) => ({
        TimeToLiveSpecification: { AttributeName: 'ttl', Enabled },
      })),
      toggle('UpdateContributorInsights', (isOn) => ({
        ContributorInsightsAction: isOn ? 'ENABLE' : 'DISABLE',
      })),
      [
        requestOf('TagResource', { ResourceArn, Tags: [{ Key: 'fleet', Value: 'north' }] }),
        requestOf('UntagResource', { ResourceArn, TagKeys: ['fleet'] }),
      ],
      [
        requestOf('PutResourcePolicy', {
          ResourceArn,
          Policy: JSON.stringify({ Version: '2012-10-17', Statement }),
        }),
        requestOf('DeleteResourcePolicy', { ResourceArn }),
      ],
      [requestOf('RestoreTableFromBackup', { BackupArn, TargetTableName: 'copy' }), deleteCopy],
      [BACK_UP, requestOf('DeleteBackup', { BackupArn })],
      [DELETE, createTableRequest(TableName)],
    ];
    const backups = () => succeed(requestOf('ListBackups', {}));
    for (const pair of pairs) {
      const calls = [];
      for (const call of pair) {
        const id = uuid(random);
        calls.push({ call, id, first: await succeed(call, id) });
        await world.run(5_000);
      }
      const before = [tablesOf(world), await backups()];
      for (const { call, id, first } of calls) {
        for (const attempt of [2, 3])
          expect(await succeed(call, id, attempt, `n${attempt}`), utf8Text(call.body)).toEqual(
            first,
          );
      }
      expect([tablesOf(world), await backups()]).toEqual(before);
    }
  });

  test('[S10] does not switch point-in-time recovery on again', async () => {
    const { world, random, succeed } = await scene(3);
    const [on, off] = [true, false].map((PointInTimeRecoveryEnabled) =>
      requestOf('UpdateContinuousBackups', {
        TableName,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled },
      }),
    ) as [Request, Request];
    const id = uuid(random);
    await succeed(on, id);
    await succeed(off);
    expect(JSON.stringify(await succeed(on, id, 2))).toContain('RecoveryStatus":"ENABLED');
    expect(world.map?.tables[0]?.archive).toBeUndefined();
  });

  test('[S10] spares the new table after a restart of all nodes, and an hour later', async () => {
    const { world, random, succeed } = await scene(4);
    const id = uuid(random);
    const first = await succeed(DELETE, id);
    await succeed(createTableRequest(TableName));
    const tables = tablesOf(world);
    for (const { name } of world.machines) await world.stop(name);
    await world.run(3_600_000);
    await world.start();
    await world.until(() => world.isReady);
    expect(await succeed(DELETE, id, 2)).toEqual(first);
    expect(tablesOf(world)).toEqual(tables);
  });

  test('[S10] is no repetition if its client sends one id with all first attempts', async () => {
    const { world, random, succeed } = await scene(5, { nodes: 1 });
    const id = uuid(random);
    for (let round = 0; round < 2; round++) {
      await succeed(DELETE, id);
      expect(tablesOf(world)).toEqual([]);
      await succeed(createTableRequest(TableName), id);
      expect(tablesOf(world)).toHaveLength(1);
    }
  });
});

test.each(seeds(4))(
  '[S10] attempts that overlap, and whose nodes die at any moment, make one backup (seed %i)',
  async (seed) => {
    const { world, random, succeed } = await scene(seed);
    const arns = [];
    for (let round = 0; round < 6; round++) {
      const id = uuid(random);
      const responses: string[] = [];
      for (const attempt of [1, 2]) {
        void post(world, `n${attempt}`, BACK_UP, id, attempt).then(
          ({ error, text }) => error ?? responses.push(JSON.parse(text).BackupDetails.BackupArn),
        );
        await world.run(random.uint32() % 60);
      }
      const victim = `n${1 + (random.uint32() % 2)}`;
      world.kill(victim);
      await world.start(victim);
      await world.run(30_000);
      const { BackupArn } = (await succeed(BACK_UP, id, 3, 'n3')).BackupDetails;
      expect(responses.filter((arn) => arn !== BackupArn)).toEqual([]);
      arns.push(BackupArn);
    }
    const { BackupSummaries } = await succeed(requestOf('ListBackups', {}));
    expect(BackupSummaries.map(({ BackupArn }: { BackupArn: string }) => BackupArn)).toEqual(arns);
  },
);
