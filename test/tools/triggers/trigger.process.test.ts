import { pbkdf2, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs';
import { gzip } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import {
  type Cluster,
  type StreamEvent,
  type StreamRecord,
  startCluster,
  startTrigger,
  type TriggerFailure,
  type TriggerOptions,
} from '../../../src/index.ts';
import { clientOn, connect } from '../../../src/tools/client/index.ts';
import { type Checkpoints, checkpointsInMemory } from '../../../src/tools/triggers/checkpoints.ts';
import { startTriggerWith } from '../../../src/tools/triggers/index.ts';
import { definitionOf, numberIn, POLL, Scene } from './scene.ts';

const ONCE = { pauseMsFirst: 0, pauseMsMax: 0, attemptsMax: 1 };

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
});
afterAll(() => cluster.stop());

const failingAt =
  (n: number) =>
  ({ Records }: StreamEvent) => {
    if (Records.some((record) => numberIn(record) === n)) throw new Error(`not ${n}`);
  };

const numbersIn = ({ payload }: TriggerFailure) =>
  (JSON.parse(payload) as StreamEvent).Records.map(numberIn);

test('[X5] a trigger with a name goes on from its checkpoints, also if it began at the latest record', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2]);
  await (await scene.trigger({ name: 'mail', from: 'latest' })).stop();
  await scene.write([3]);
  await Promise.all([...'bcdefg'].map((id) => scene.write([4], id)));
  const second = await scene.trigger({ name: 'mail', from: 'latest' });
  await second.caughtUp();
  await second.stop();
  expect(second.batches.flat().sort()).toEqual([3, 4, 4, 4, 4, 4, 4]);
  await scene.write([5]);
  const [third, other] = [
    await scene.trigger({ name: 'mail' }),
    await scene.trigger({ name: 'other' }),
  ];
  await Promise.all([third.caughtUp(), other.caughtUp()]);
  expect(third.batches).toEqual([[5]]);
  expect(other.batches.flat()).toHaveLength(10);
  await expect(second.caughtUp()).rejects.toThrow('stopped');
});

test('[X5] a failing batch comes again, unchanged, and stays before the checkpoint', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2, 3]);
  const handler = ({ Records }: StreamEvent) => {
    for (const record of Records) record.dynamodb.NewImage = {};
    throw new Error('the mail server is down');
  };
  const failing = await scene.trigger({ name: 'mail', batchSize: 2, handler });
  await expect.poll(() => failing.batches.length, POLL).toBeGreaterThan(1);
  await failing.stop();
  expect(new Set(failing.batches.map(String))).toEqual(new Set(['1,2']));
  expect(scene.notices[0]).toMatch(
    /^the handler failed for 2 records from \d+ of shardId-.*: the mail server is down$/,
  );
  const next = await scene.trigger({ name: 'mail' });
  await next.caughtUp();
  expect(next.batches).toEqual([[1, 2, 3]]);
});

test('[X6] after batchItemFailures the batch goes on at the lowest one, which alone is given up', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2, 3, 4, 5]);
  const failures: TriggerFailure[] = [];
  const trigger = await scene.trigger({
    maxRetries: 1,
    handler: ({ Records }) => ({
      batchItemFailures: Records.filter((record) => numberIn(record) % 2 === 0)
        .reverse()
        .map(({ dynamodb }) => ({ itemIdentifier: dynamodb.SequenceNumber })),
    }),
    onFailure: (failure) => failures.push(failure),
  });
  await trigger.caughtUp();
  expect(trigger.batches).toEqual([[1, 2, 3, 4, 5], [2, 3, 4, 5], [3, 4, 5], [4, 5], [5]]);
  expect(failures.map(numbersIn)).toEqual([[2], [4]]);
  expect(failures[0]).toMatchObject({
    requestContext: { condition: 'RetryAttemptsExhausted', approximateInvokeCount: 2 },
    DDBStreamBatchInfo: { batchSize: 1, streamArn: expect.stringContaining(scene.table) },
  });
});

test('[X6] a bisected batch loses only its failing record, and waits for the destination', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2, 3, 4]);
  const failures: TriggerFailure[] = [];
  const trigger = await scene.trigger({
    bisect: true,
    maxRetries: 0,
    handler: failingAt(3),
    onFailure(failure) {
      if (failures.push(failure) === 1) throw new Error('the queue is full');
    },
  });
  await trigger.caughtUp();
  expect(trigger.batches).toEqual([[1, 2, 3, 4], [1, 2], [3, 4], [3], [4]]);
  expect(failures.map(numbersIn)).toEqual([[3], [3]]);
});

test.each([
  ['hangs', () => new Promise(() => {}), 'timed out'],
  [
    'names another record',
    () => ({ batchItemFailures: [{ itemIdentifier: '1' }] }),
    'must be a list',
  ],
])('[X6] a handler that %s fails its whole batch', async (_, handler, reason) => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2]);
  const failures: TriggerFailure[] = [];
  const onFailure = (failure: TriggerFailure) => failures.push(failure);
  await (await scene.trigger({ handler, timeoutMs: 30, maxRetries: 0, onFailure })).caughtUp();
  expect(failures.map(numbersIn)).toEqual([[1, 2]]);
  expect(failures[0]?.responseContext?.functionError).toContain(reason);
});

test('[X5] a trigger goes on with the next stream when its table is made anew, and after a reset', async () => {
  const scene = await Scene.on(cluster);
  const triggers = [await scene.trigger(), await scene.trigger({ name: 'mail' })];
  await scene.write([1]);
  await scene.client.deleteTable({ TableName: scene.table });
  await scene.client.createTable(definitionOf(scene.table));
  await scene.write([2]);
  await Promise.all(triggers.map(({ caughtUp }) => caughtUp()));
  await cluster.reset();
  await scene.client.createTable(definitionOf(scene.table));
  await scene.write([3]);
  await Promise.all(triggers.map(({ caughtUp }) => caughtUp()));
  for (const { batches } of triggers) expect([...new Set(batches.flat())]).toEqual([1, 2, 3]);
});

test.each([
  ['runs', {}],
  ['runs, and has a name', { name: 'bill' }],
  ['has timed out', { timeoutMs: 1, maxRetries: 0 }],
])('a reset waits for a call that %s, and reports no loss', async (_, options) => {
  const scene = await Scene.on(cluster);
  const events: string[] = [];
  let release = () => {};
  const held = new Promise<void>((resolve) => {
    release = resolve;
  });
  const trigger = await scene.trigger({
    ...options,
    async handler({ Records }) {
      if (numberIn(Records[0] as StreamRecord) !== 1) return;
      await held;
      await scene.write([2], 'by the handler');
      events.push('written');
    },
  });
  await scene.write([1]);
  await expect.poll(() => trigger.batches, POLL).toEqual([[1]]);
  if ('timeoutMs' in options) await trigger.caughtUp();
  scene.notices.length = 0;
  const reset = cluster.reset().then(() => events.push('reset'));
  // A reset that did not wait would have deleted the table after these requests.
  for (let i = 0; i < 20; i++) await scene.client.describeTable({ TableName: scene.table });
  release();
  await reset;
  expect(events).toEqual(['written', 'reset']);
  await trigger.caughtUp();
  await scene.client.createTable(definitionOf(scene.table));
  await scene.write([3]);
  await trigger.caughtUp();
  expect([trigger.batches, scene.notices]).toEqual([[[1], [3]], []]);
});

test('caughtUp rejects with the error of a handler that keeps throwing, until it is mended', async () => {
  const scene = await Scene.on(cluster);
  let error: Error | undefined = new Error('the mail server is down');
  const trigger = await scene.trigger({
    async handler() {
      if (error) throw error;
    },
  });
  await scene.write([1]);
  await expect(trigger.caughtUp()).rejects.toBe(error);
  expect(trigger.batches).toHaveLength(6);
  error = undefined;
  await trigger.caughtUp();
  expect(trigger.batches).toHaveLength(7);
});

test('a trigger may begin at the time 0', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1]);
  const trigger = await scene.trigger({ from: new Date(0) });
  await trigger.caughtUp();
  expect(trigger.batches).toEqual([[1]]);
});

test('a start with wrong options is refused with the reason', async () => {
  const scene = await Scene.on(cluster);
  for (const [options, reason] of [
    [{ table: 'missing', name: 'a' }, 'there is no stream of a table missing'],
    [{ endpoint: 'localhost:8000' }, 'endpoint must be'],
    [{ batchSize: 0 }, 'batchSize must be a whole number from 1 to 10000'],
    [{ from: new Date(Date.now() + 3_600_000) }, 'greater than the current timestamp'],
    [{ from: new Date('never') }, 'from must be'],
    [{ filters: [{ eventname: ['INSERT'] }] }, 'a record has no eventname'],
    [{ name: 'a', checkpointTable: scene.table }, 'another table'],
  ] as const)
    await expect(scene.trigger(options)).rejects.toThrow(reason);
});

test('[X5] caughtUp() waits for the writes before the call, and for no later ones', async () => {
  const scene = await Scene.on(cluster);
  // Each call of the handler makes another record, so that no page is ever empty.
  const { caughtUp, batches } = await scene.trigger({
    batchSize: 1,
    handler: ({ Records }) => scene.write(Records.map((record) => numberIn(record) + 3)),
  });
  await scene.write([1, 2, 3]);
  await caughtUp();
  expect(batches.flat()).toEqual(expect.arrayContaining([1, 2, 3]));
});

test('[X5] caughtUp() waits for the children of a shard that has ended, while their checkpoints are saved', async () => {
  const scene = await Scene.on(cluster);
  const ids = Array.from({ length: 12 }, (_, i) => `item ${i}`);
  const seen = new Set<number>();
  const client = clientOn(connect(cluster.clientConfig), ONCE);
  onTestFinished(() => client.close());
  const inMemory = checkpointsInMemory();
  const known = new Set<string>();
  let held: Promise<unknown> | undefined;
  let polls = 0;
  const call = client.call.bind(client);
  vi.spyOn(client, 'call').mockImplementation((operation, ...rest) => {
    if (operation === 'GetRecords') polls++;
    return call(operation, ...rest);
  });
  const save: Checkpoints['save'] = async (shardId, position) => {
    if (!known.has(shardId)) await held;
    known.add(shardId);
    return inMemory.save(shardId, position);
  };
  const trigger = await startTriggerWith(
    {
      table: scene.table,
      handler: ({ Records }) => {
        for (const record of Records) seen.add(numberIn(record));
      },
    },
    { client, checkpoints: { ...inMemory, save } },
  );
  onTestFinished(trigger.stop);
  for (let round = 0; round < 2; round++) {
    let release = () => {};
    held = new Promise<void>((resolve) => {
      release = resolve;
    });
    await scene.command({ kind: 'split-shard', shard: (await scene.shards())[0]?.id });
    for (const [i, id] of ids.entries()) await scene.write([100 * round + i], id);
    const counted = trigger.caughtUp().then(() => seen.size);
    // In the second round, another shard is polled meanwhile.
    const before = polls;
    if (round > 0) await expect.poll(() => polls, POLL).toBeGreaterThan(before + 3);
    release();
    expect(await counted).toBe(ids.length * (round + 1));
  }
});

test('[X6] a function that hides its callback, or uses its context, gets its failed records again', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1]);
  const later = (work: () => void) =>
    void setTimeout(() => readFile(import.meta.filename, work), 1);
  const status = `${cluster.endpoints[0]}/_flotilla/status`;
  const steps: TriggerOptions['handler'][] = [
    (_event, _context, callback) => later(() => callback(new Error('called back'))),
    (_event, context) => later(() => context.fail('failed')),
    (_event, context) =>
      void fetch(status)
        .then((response) => response.json())
        .then(() => context.done('fetched')),
    (_event, context) => void pbkdf2('a', 'b', 50_000, 8, 'sha256', () => context.done('hashed')),
    (_event, context) => gzip(randomBytes(2_000_000), () => context.done('packed')),
    // None of this keeps a process alive.
    () => void [randomBytes(8), setTimeout(() => {}, 3_600_000).unref()],
  ];
  const trigger = await scene.trigger({ handler: (...all) => steps.shift()?.(...all) });
  await trigger.caughtUp();
  expect(scene.notices.map((one) => one.split(': ')[1])).toEqual([
    'called back',
    'failed',
    'fetched',
    'hashed',
    'packed',
  ]);
});

test('[X6] a callback is waited for wherever the function has left it, unless it never uses it', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1]);
  const queue: unknown[] = [];
  const handlers: TriggerOptions['handler'][] = [
    (_event, _context, callback) => void queue.push(callback),
    (_event, context, _callback) => void queue.push(context.awsRequestId),
  ];
  for (const [i, handler] of handlers.entries()) {
    const trigger = await startTrigger({
      ...cluster.clientConfig,
      table: scene.table,
      timeoutMs: i === 0 ? 30 : 10_000,
      maxRetries: 0,
      notice: (message) => scene.notices.push(message),
      handler,
    });
    onTestFinished(trigger.stop);
    await trigger.caughtUp();
    if (i === 0) expect(scene.notices.splice(0)[0]).toContain('without a call of the callback');
  }
  expect([queue.length, scene.notices]).toEqual([2, []]);
});

test('the calls of all shards keep within the concurrency, and those that wait are not made after a stop', async () => {
  const scene = await Scene.on(cluster);
  await scene.command({ kind: 'split-shard', shard: (await scene.shards())[0]?.id });
  await Promise.all([...'abcdefghijkl'].map((id, n) => scene.write([n], id)));
  let [running, most] = [0, 0];
  const handler = async () => {
    most = Math.max(most, ++running);
    await scene.shards();
    running--;
  };
  const trigger = await scene.trigger({ concurrency: 1, batchSize: 1, handler });
  await trigger.caughtUp();
  expect([most, trigger.batches.length]).toEqual([1, 12]);

  const stopped = await scene.trigger({
    concurrency: 1,
    async handler() {
      await scene.shards();
      void stopped.stop();
    },
  });
  await expect(stopped.caughtUp()).rejects.toThrow('stopped');
  expect(stopped.batches).toHaveLength(1);
});
