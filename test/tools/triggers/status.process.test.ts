import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { TriggerReport } from '../../../src/base/monitor/index.ts';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { checkStatus } from '../../../src/server/doctor/index.ts';
import { connect } from '../../../src/tools/client/index.ts';
import { localClient } from '../../../src/tools/tables/index.ts';
import { forgetTrigger, triggerStatuses } from '../../../src/tools/triggers/index.ts';
import { FlotillaProcess } from '../../process/processes.ts';
import { POLL, Scene } from './scene.ts';

const CHECKPOINTS = 'flotilla-triggers';
const HOUR_MS = 3_600_000;
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
});
afterAll(() => cluster.stop());

const api = () => localClient(connect({ endpoint: cluster.clientConfig.endpoint }).send);

/** The status as it would be in an hour, if nothing happened until then. */
async function statusOf({ table }: Scene) {
  return (await triggerStatuses(api(), CHECKPOINTS, { table, now: () => Date.now() + HOUR_MS }))[0];
}

const hoursOf = async (scene: Scene) =>
  Math.round(((await statusOf(scene))?.report.lagSeconds ?? -1e6) / 3_600);

test('a failing trigger shows its holder and error, until it advances', async () => {
  const scene = await Scene.on(cluster);
  let isBroken = true;
  const trigger = await scene.trigger({
    name: 'a/b',
    handler: async () => {
      if (isBroken) throw new Error('no mail\u001b');
    },
  });
  await scene.write([1]);
  await expect.poll(async () => (await statusOf(scene))?.report.failures, POLL).toBeGreaterThan(2);
  expect(await hoursOf(scene)).toBe(1);
  const { stdout } = await new FlotillaProcess([
    'streams',
    'status',
    scene.table,
    '--endpoint',
    cluster.clientConfig.endpoint,
  ]).finished;
  expect(stdout).toMatch(
    new RegExp(`a/b +failing .*:${process.pid}\n.*last error.*: no mail\\\\u001b\n`),
  );
  await expect(forgetTrigger(api(), CHECKPOINTS, scene.table, 'a/b')).rejects.toThrow('is running');
  isBroken = false;
  await trigger.stop();
  await (await scene.trigger({ name: 'a/b' })).caughtUp();
  expect(await statusOf(scene)).toMatchObject({
    report: { isRunning: true, failures: 0, lagSeconds: 0 },
    lastError: { message: 'no mail\u001b' },
  });
});

test("by default, a handler's error reaches the console with its control characters escaped", async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const scene = await Scene.on(cluster);
  await scene.write([1]);
  const handler = () => Promise.reject(new Error('\u001b[2J'));
  await (await scene.trigger({ notice: undefined, maxRetries: 0, handler })).caughtUp();
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/^flotilla: .*: \\u001b\[2J$/));
});

test('a stopped trigger lags by the records of new shards and of the next stream', async () => {
  for (const change of ['split', 'stream']) {
    const scene = await Scene.on(cluster);
    await scene.write([1]);
    const trigger = await scene.trigger({ name: 'mail' });
    await trigger.caughtUp();
    await trigger.stop();
    if (change === 'split')
      await scene.command({ kind: 'split-shard', shard: (await scene.shards())[0]?.id });
    else
      for (const StreamSpecification of [
        { StreamEnabled: false },
        { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' as const },
      ])
        await scene.client.updateTable({ TableName: scene.table, StreamSpecification });
    expect((await statusOf(scene))?.report).toMatchObject({
      isRunning: false,
      lagSeconds: 0,
      hasLost: false,
    });
    await scene.write([2]);
    expect(await hoursOf(scene)).toBe(1);
    await forgetTrigger(api(), CHECKPOINTS, scene.table, 'mail');
    expect(await statusOf(scene)).toBeUndefined();
  }
});

test('the cluster reports a trigger that has given up records and stopped, without its error', async () => {
  const own = await startCluster({ nodes: 1 });
  onTestFinished(own.stop);
  const scene = await Scene.on(own);
  await scene.write([1]);
  const handler = () => Promise.reject(new Error('a secret'));
  const trigger = await scene.trigger({
    name: 'mail',
    checkpointTable: 'own',
    maxRetries: 0,
    handler,
  });
  await trigger.caughtUp();
  await trigger.stop();
  await scene.write([2]);
  const get = async (path: string) => (await fetch(`${own.endpoints[0]}${path}`)).text();
  const lag =
    /^flotilla_trigger_lag_seconds\{table="orders-\d+",trigger="mail",checkpoints="own"\} [1-9]\d*$/m;
  // A measurement from before the stop may have a lag too, and stays for ten seconds.
  const findings = async () =>
    checkStatus(JSON.parse(await get('/_flotilla/status')), ['triggers']);
  await expect.poll(findings, { interval: 500 }).toMatchObject([
    {
      state: 'warning',
      message: expect.stringContaining('is not running, and a record has waited for'),
      advice: expect.stringContaining('mail --checkpoint-table own'),
    },
    { state: 'warning', message: expect.stringContaining('has given up records') },
  ]);
  await expect.poll(() => get('/metrics'), { interval: 500 }).toMatch(lag);
  expect(await get('/_flotilla/status')).not.toContain('a secret');
  await own.advanceTime('25h');
  const client = localClient(connect({ endpoint: own.clientConfig.endpoint }).send);
  expect(await triggerStatuses(client, 'own')).toMatchObject([{ report: { hasLost: true } }]);
});

test("the items of an application's table with the same key are no triggers", async () => {
  const client = api();
  const TableName = 'rules';
  await client.call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [
      { AttributeName: 'trigger', KeyType: 'HASH' },
      { AttributeName: 'entry', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: ['trigger', 'entry'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
  });
  for (const entry of ['1', 'lease', 'start'])
    for (const [i, S] of ['overdue', '{"kind":"car"}'].entries()) {
      const key = { trigger: { S: `customers/${i}` }, entry: { S: entry } };
      const Item = { ...key, term: { N: '12' }, renewal: { S: 'yearly' }, state: { S } };
      await client.call('PutItem', { TableName, Item });
    }
  expect(await triggerStatuses(client, TableName)).toEqual([]);
});

test.each<[Partial<TriggerReport>, string]>([
  [{ failures: 2, lagSeconds: 599 }, 'ok'],
  [{ failures: 3 }, 'warning'],
  [{ failures: 20 }, 'problem'],
  [{ lagSeconds: 600 }, 'warning'],
  [{ lagSeconds: 3_600 }, 'problem'],
  [{ isRunning: false }, 'warning'],
  [{ lagSeconds: null }, 'unknown'],
])('the doctor judges %j as %s', (change, state) => {
  const report = {
    table: 't',
    name: 'n',
    checkpointTable: CHECKPOINTS,
    isRunning: true,
    lagSeconds: 0,
    hasLost: false,
    failures: 0,
    ...change,
  };
  const status = { nodes: [{ vitals: { triggers: { reports: [report] } } }], groups: [] };
  expect(
    checkStatus(status as unknown as ClusterStatus, ['triggers'], { all: true }),
  ).toMatchObject([{ state }]);
});
