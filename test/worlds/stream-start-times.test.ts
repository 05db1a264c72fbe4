import { expect, test } from 'vitest';
import { JUMP_HOLD_MS } from '../../src/cluster/node/time/cluster-clock.ts';
import { StreamApi } from '../support/streams.ts';
import { makeWorld } from '../support/world.ts';

const HOUR = 3_600_000;

interface Body {
  readonly StreamDescription: { readonly Shards: readonly { readonly ShardId: string }[] };
  readonly ShardIterator: string;
  readonly RecordsTrimmed?: true;
  readonly Records: readonly { readonly dynamodb: { Keys: { pk: { S: string } } } }[];
}

/** A stream with one shard, in a cluster whose clocks all begin with this error. */
async function streamWith(errorMs: number, nodes = 1) {
  const world = makeWorld(1, { nodes, groups: 1 });
  const api = new StreamApi(world);
  const call = async (operation: string, parameters: object) => {
    const body = await api.call(operation, parameters);
    if (typeof body === 'string') throw new Error(body);
    return body as unknown as Body;
  };
  const setClocks = (ms: number) => {
    for (const machine of world.machines) machine.wallErrorMs = ms;
  };
  const restart = async (ms: number) => {
    for (const machine of world.machines) if (machine.isRunning) machine.kill();
    await world.run(100);
    setClocks(ms);
    await world.start();
    await world.until(() => world.isReady && world.map?.level === world.newestLevel);
    await world.run(2_000);
  };
  await restart(errorMs);
  const StreamArn = await api.create('tab', 'KEYS_ONLY');
  /** The true time before each write. Its index is the key. */
  const times: number[] = [];
  const startAt = async (time = 0) => {
    const ShardId = (await call('DescribeStream', { StreamArn })).StreamDescription.Shards[0]
      ?.ShardId;
    const place = { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: time / 1000 };
    return call('GetShardIterator', { StreamArn, ShardId, ...place });
  };
  const keysFrom = async (key: number) => {
    const { ShardIterator } = await startAt(times[key]);
    const { Records } = await call('GetRecords', { ShardIterator });
    return Records.map(({ dynamodb }) => Number(dynamodb.Keys.pk.S));
  };
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      times.push(world.time.wall);
      await world.run(500);
      await api.put('tab', `${times.length - 1}`);
      await world.run(3_000);
    }
  };
  const expectNoneMissing = async () => {
    const keys = [...times.keys()];
    for (const key of keys)
      expect(await keysFrom(key)).toEqual(expect.arrayContaining(keys.slice(key)));
  };
  return { world, times, setClocks, restart, startAt, keysFrom, write, expectNoneMissing };
}

test.each([1, 3])(
  '[Y8] a start time finds the changes that %i nodes dated while their clocks were behind',
  async (nodes) => {
    const { world, setClocks, restart, keysFrom, write, expectNoneMissing } = await streamWith(
      -HOUR,
      nodes,
    );
    await write(2);
    setClocks(0);
    await write(2);
    await expect(keysFrom(0)).rejects.toThrow('ValidationException');
    await world.run(JUMP_HOLD_MS + 10_000);
    await write(2);
    await expectNoneMissing();
    await restart(0);
    await expectNoneMissing();
    expect(await keysFrom(3)).toEqual([3, 4, 5]);
    expect(await keysFrom(5)).toEqual([5]);
  },
);

test('[Y8] also if the node restarts before it has followed the corrected clock', async () => {
  const { setClocks, restart, write, expectNoneMissing } = await streamWith(-HOUR);
  await write(2);
  setClocks(0);
  await write(1);
  await restart(0);
  await expectNoneMissing();
});

test('[Y8] also if the clock went back at one restart, and was corrected at the next', async () => {
  const { restart, keysFrom, write, expectNoneMissing } = await streamWith(0);
  await write(2);
  await restart(-HOUR);
  await write(2);
  await restart(0);
  await expectNoneMissing();
  await write(2);
  await expectNoneMissing();
  expect(await keysFrom(5)).toEqual([5]);
});

test('[Y8] changes that expired because the clock was days behind are reported as trimmed', async () => {
  const { world, times, setClocks, startAt, write } = await streamWith(-72 * HOUR);
  await write(2);
  setClocks(0);
  await world.run(JUMP_HOLD_MS + 10_000);
  expect(await startAt(times[0])).toMatchObject({ RecordsTrimmed: true });
});

test('[Y8] a clock that was ahead for a moment leaves start times exact', async () => {
  const { setClocks, keysFrom, write } = await streamWith(0);
  setClocks(HOUR);
  await write(2);
  setClocks(0);
  await write(2);
  expect(await keysFrom(1)).toEqual([1, 2, 3]);
});
