// The tests are generated from the table of operations, so that a new operation cannot escape rights, limits or revocations. The node runs
// in this process, with a real listener and signatures, so that a test can see what is taken from each limit.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { totalUnits } from '../../../src/api/dynamodb/encode/capacity.ts';
import { CapacityLeases } from '../../../src/api/dynamodb/index.ts';
import { OPERATIONS, OWN_OPERATIONS } from '../../../src/api/dynamodb/operations.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { send } from '../../../src/cli/client/send.ts';
import { type StartOptions, settingsOf } from '../../../src/cli/start/start-options.ts';
import { Router } from '../../../src/cluster/router/router.ts';
import type { Credentials } from '../../../src/platform/sigv4/index.ts';
import { MasterKeys } from '../../../src/server/auth/index.ts';
import { type Server, startServer } from '../../../src/server/startup/index.ts';
import type { UsagePage } from '../../../src/server/usage/index.ts';
import { anyBodyFor } from '../../api/dynamodb/access-requests.ts';
import { type Json, tableOf } from '../../api/dynamodb/helpers.ts';
import { freePorts, until } from '../../process/processes.ts';
import { allow, EVERYTHING, policy } from '../../support/policies.ts';
import { JOBS, WITHOUT_JOBS } from './job-requests.ts';
import { ITEMS, itemOf, LARGE_ITEMS, PRICED, type Scene, TABLES } from './priced-requests.ts';

const BUILT = [...OPERATIONS, ...OWN_OPERATIONS].filter(({ operation }) => operation);
const MASTER_KEY = 'a1'.repeat(32);
const root = (MasterKeys.parse(MASTER_KEY) as MasterKeys).newest.root;
const FREE = { read: 0, write: 0 };

const directory = mkdtempSync(join(tmpdir(), 'flotilla-operations-'));
const debits = vi.spyOn(CapacityLeases.prototype, 'debit');
let server: Server;
/** `broke` has used the units of many minutes, and `revoked` had all rights. */
let keys: Record<'denied' | 'limited' | 'broke' | 'revoked', Credentials>;

async function ask(credentials: Credentials, path: string, body?: object, operation?: string) {
  const url = new URL(path, `http://${server.http}`);
  return JSON.parse(
    (await send({ credentials, ca: undefined }, url, body, operation)).text || '{}',
  );
}

const call = (credentials: Credentials, operation: string, body: object) =>
  ask(credentials, '/', body, operation);
const errorIn = (response: Json) => response['__type']?.toString().split('#')[1];

async function ok(operation: string, body: object, credentials = root) {
  const response = await call(credentials, operation, body);
  expect(response).not.toHaveProperty('__type');
  return response;
}

async function changeKey(request: object): Promise<Credentials> {
  const answer = await ask(root, '/_flotilla/keys', request);
  expect(answer).toMatchObject({ outcome: 'done' });
  return answer.credentials;
}

const createKey = (name: string, statement: object, limits = {}) =>
  changeKey({ kind: 'create', name, policy: policy(statement), ...limits });

/** The time of the archive after all writes so far, in seconds. */
async function archivedTime(): Promise<number> {
  const time = Date.now() + 2;
  await until('the time has passed', () => Date.now() > time + 1);
  return time / 1000;
}

function sceneOf(credentials: Credentials): Scene {
  const putNew = () =>
    ok('PutItem', { TableName: 'tab', Item: itemOf(`${Date.now()}`, 10, 'new') });
  return {
    asCaller: (operation, body) => call(credentials, operation, body),
    async iterator() {
      const { LatestStreamArn: StreamArn } = (await ok('DescribeTable', { TableName: 'tab' }))
        .Table;
      const [{ ShardId }] = (await ok('DescribeStream', { StreamArn })).StreamDescription.Shards;
      const { ShardIterator } = await ok('GetShardIterator', {
        StreamArn,
        ShardId,
        ShardIteratorType: 'LATEST',
      });
      await putNew();
      return ShardIterator;
    },
    async period() {
      const ExportFromTime = await archivedTime();
      await putNew();
      const period = { TableName: 'tab', ExportFromTime, ExportToTime: await archivedTime() };
      await until(
        'the archive has the period',
        async () => 'Records' in (await call(root, 'FlotillaListChanges', period)),
      );
      return period;
    },
  };
}

function sumOf(rows: readonly { readonly read: number; readonly write: number }[]) {
  return rows.reduce((a, b) => ({ read: a.read + b.read, write: a.write + b.write }), FREE);
}

async function recordedFor(name: string) {
  const { rows, missing, next }: UsagePage = await ask(root, '/_flotilla/usage?from=0&by=caller');
  expect([missing, next]).toEqual([[], undefined]);
  return sumOf(rows.filter(({ caller }) => caller === name));
}

const inMetrics = () =>
  sumOf([...server.node.monitor.tables.published.values()].map(({ usage }) => usage));

/** Sends the request with a key, and returns its response and the units that each party has counted for it. */
async function metered(name: keyof typeof keys, operation: string, body: Json) {
  const [records, metrics] = [await recordedFor(name), inMetrics()];
  debits.mockClear();
  const response = await call(keys[name], operation, body);
  const since = (now: typeof FREE, before: typeof FREE) => ({
    read: now.read - before.read,
    write: now.write - before.write,
  });
  const debited = (calls: typeof debits.mock.calls) =>
    sumOf(calls.map(([, , use, cost]) => ({ ...FREE, [use]: totalUnits(cost) })));
  const paid = {
    limit: debited(debits.mock.calls.filter(([{ caller }]) => caller?.units?.account === name)),
    throughput: debited(debits.mock.calls.filter(([, table]) => table)),
    metrics: since(inMetrics(), metrics),
    records: since(await recordedFor(name), records),
  };
  return { response, paid };
}

const everywhere = (price: typeof FREE) => ({
  limit: price,
  throughput: price,
  metrics: price,
  records: price,
});

beforeAll(async () => {
  const masterKey = join(directory, 'master.key');
  writeFileSync(masterKey, MASTER_KEY, { mode: 0o600 });
  const [http, peer = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const fail = (error: unknown) => {
    throw error;
  };
  server = await startServer({
    ...settingsOf({
      ...{ node: 'n1', http, peer, zone: '', initialCluster: [{ name: 'n1', address: peer }] },
      ...{ masterKey, auth: true, enforceThroughput: true, backupStore: join(directory, 'store') },
    } as Partial<StartOptions> as StartOptions),
    ...{ directory: undefined, thresholds: { archiveMs: 200 }, streamShards: 1, closeIdleMs: 0 },
    ...{ notice: () => {}, warn: () => {}, refuse: fail, fatal: fail },
  });
  await until(
    'the node serves',
    () => server.node.map.level === NEWEST_LEVEL && server.state().isReady,
  );
  for (const table of TABLES) await ok('CreateTable', table);
  for (const Item of LARGE_ITEMS) await ok('PutItem', { TableName: 'tab', Item });
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
  await ok('UpdateContinuousBackups', { TableName: 'tab', PointInTimeRecoverySpecification });
  await until('the archive has begun', async () =>
    JSON.stringify(await ok('DescribeContinuousBackups', { TableName: 'tab' })).includes(
      'LatestRestorable',
    ),
  );
  keys = {
    denied: await createKey('denied', allow('*', 'other')),
    limited: await createKey('limited', allow('*'), { readUnits: 1e6, writeUnits: 1e6 }),
    broke: await createKey(
      'broke',
      { ...allow('*'), Action: ['dynamodb:*', 's3:*'] },
      { readUnits: 1, writeUnits: 1 },
    ),
    revoked: await createKey('revoked', allow('*')),
  };
  const large = LARGE_ITEMS.slice(0, 8).map((Item) => ({ TableName: 'tab', Item }));
  const gets = large.map(({ TableName, Item: { pk, sk } }) => ({
    Get: { TableName, Key: { pk, sk } },
  }));
  await ok('TransactWriteItems', { TransactItems: large.map((Put) => ({ Put })) }, keys.broke);
  await ok('TransactGetItems', { TransactItems: gets }, keys.broke);
  await ok('ListTables', {}, keys.revoked);
  await changeKey({ kind: 'revoke', name: 'revoked' });
});
afterAll(async () => {
  debits.mockRestore();
  await server.stop();
  rmSync(directory, { recursive: true });
});

test('[Z9] every operation on items has a case with a price', () => {
  const onItems = BUILT.filter(({ admission }) => admission !== 'control').map(({ name }) => name);
  expect(Object.keys(PRICED).sort()).toEqual(onItems.sort());
});

describe.each(BUILT.map(({ name }) => name))('%s', (operation) => {
  test('[Z1] a denied caller gets nothing and pays nothing, whether or not the table exists', async () => {
    for (const table of ['tab', 'missing']) {
      const { response, paid } = await metered('denied', operation, anyBodyFor(operation, table));
      // A batch of statements has an error for each of them.
      const [refusal = response] = response.Responses ?? [];
      expect(refusal.Error?.Code ?? errorIn(refusal)).toMatch(/^AccessDenied/);
      expect(paid).toEqual(everywhere(FREE));
    }
  });

  test('[A7] a revoked key is refused', async () => {
    const response = await call(keys.revoked, operation, anyBodyFor(operation, 'tab'));
    expect(errorIn(response)).toBe('UnrecognizedClientException');
  });

  const cases = PRICED[operation];
  if (!cases)
    test('[Z9] it is free, and needs no units', async () => {
      const table = `for-${operation}`;
      if (operation !== 'CreateTable') await ok('CreateTable', tableOf(table, 'pk:S'));
      const { response, paid } = await metered('broke', operation, anyBodyFor(operation, table));
      expect(errorIn(response) ?? '').not.toMatch(/Throughput|AccessDenied/);
      expect(paid).toEqual(everywhere(FREE));
    });

  for (const { name, body, read = 0, write = 0, error, sparesTable } of cases ?? []) {
    const bodyFor = async (key: Credentials) => ({
      ReturnConsumedCapacity: 'TOTAL',
      ...(typeof body === 'function' ? await body(sceneOf(key)) : body),
    });

    test(`[Z9] a limited caller pays what is reported for ${name}`, async () => {
      for (const item of ITEMS) await ok('PutItem', item);
      const { response, paid } = await metered('limited', operation, await bodyFor(keys.limited));
      expect(errorIn(response), JSON.stringify(response).slice(0, 300)).toBe(error);
      const price = { read, write };
      expect(paid).toEqual({ ...everywhere(price), ...(sparesTable && { throughput: FREE }) });
      const [reported] = [response.ConsumedCapacity].flat();
      if (!error && !sparesTable && !operation.startsWith('Flotilla'))
        expect(reported.CapacityUnits).toBe(read + write);
    });

    test(`[Z8] a caller without units is refused ${name}, and pays nothing`, async () => {
      const { response, paid } = await metered('broke', operation, await bodyFor(keys.broke));
      const errors = response.Responses?.map((one: Json) => Object(one['Error']).Code);
      for (const code of errors ?? [errorIn(response)])
        expect(code).toMatch(/^ProvisionedThroughputExceeded/);
      expect(paid).toEqual(everywhere(FREE));
    });
  }
});

describe('jobs', () => {
  let backupArn: string;

  beforeAll(async () => {
    const folder = join(directory, 'store', 'buckets', 'exchange', 'in');
    mkdirSync(folder, { recursive: true });
    const rows = LARGE_ITEMS.map((Item) => `${JSON.stringify({ Item })}\n`);
    writeFileSync(join(folder, 'rows'), rows.join(''));
    const { BackupDetails } = await ok('CreateBackup', { TableName: 'tab', BackupName: 'jobs' });
    backupArn = BackupDetails.BackupArn;
    await until('the backup is complete', () => !server.node.map.backups?.jobs.length);
    // At a byte a second, no job finishes.
    const rate = vi.spyOn(server.node.background, 'rateOf').mockReturnValue(1);
    return () => rate.mockRestore();
  });

  test('[Z11] every operation that changes tables says whether it begins one', () => {
    const changing = BUILT.filter(
      ({ admission, mayChange }) => admission === 'control' && mayChange,
    );
    expect([...Object.keys(JOBS), ...WITHOUT_JOBS].sort()).toEqual(
      changing.map(({ name }) => name).sort(),
    );
  });

  test.each(Object.entries(JOBS))(
    '[Z11] that of %s ends when its caller is revoked',
    async (name, bodyOf) => {
      await ok(name, bodyOf(backupArn), await createKey(name, EVERYTHING));
      await changeKey({ kind: 'revoke', name });
      await until('the job has failed', async () => {
        const progress = await ask(root, '/_flotilla/backups?progress=true');
        return JSON.stringify(progress).includes(`The key ${name} was revoked`);
      });
    },
  );
});

test('a key over its limit cannot make all shards wait for an index', async () => {
  const waits = vi.spyOn(Router.prototype, 'awaitIndexes');
  const body = PRICED['FlotillaQueryIndex']?.[0]?.body as object;
  expect(errorIn(await call(keys.broke, 'FlotillaQueryIndex', body))).toMatch(/Exceeded|Throttl/);
  expect(waits).not.toHaveBeenCalled();
  await ok('FlotillaQueryIndex', body);
  expect(waits).toHaveBeenCalledOnce();
});
