import { describe, expect, test } from 'vitest';
import { clientOn } from '../../src/tools/client/index.ts';
import { END, type Position } from '../../src/tools/triggers/checkpoints.ts';
import { ShardReader, startPosition } from '../../src/tools/triggers/shard-reader.ts';
import { describeStream, type ListedShard } from '../../src/tools/triggers/streams.ts';
import { STREAM_OFF, StreamApi } from '../support/streams.ts';
import { formedWorld } from '../support/world.ts';

const TableName = 'tab';
const JOURNAL_BYTES = 16 * 1024;

/** A stream with one shard and a small budget, which the parts of a trigger read through the API of a world. */
async function smallStream() {
  const world = await formedWorld(1, { groups: 1, thresholds: { journalBytes: JOURNAL_BYTES } });
  const api = new StreamApi(world);
  const arn = await api.create(TableName, 'NEW_IMAGE');
  const send = async (target: string, text: string) => {
    const body = await api.ask(target.split('.')[1] as string, JSON.parse(text));
    const isError = typeof body === 'string';
    return { status: isError ? 400 : 200, text: JSON.stringify(isError ? { __type: body } : body) };
  };
  const client = clientOn({ send }, { pauseMsFirst: 0, pauseMsMax: 0, attemptsMax: 1 });
  const shard = async () =>
    (await world.settle(describeStream(client, arn)))?.shards[0] as ListedShard;
  return {
    world,
    api,
    start: async (from: 'oldest' | 'latest' | Date) =>
      world.settle(startPosition(client, arn, await shard(), from, () => {})),
    /** Writes more than is kept. */
    async overflow() {
      await api.put(TableName, 'large', `${world.time.now}`.padEnd(3 * JOURNAL_BYTES));
      await world.run(2_100);
    },
    async readerAt(position: Position) {
      const seen: string[] = [];
      const reader = new ShardReader(client, arn, await shard(), position, () => seen.push('loss'));
      /** Resolves with the keys of the next page, and a mark for each loss. */
      const read = async () => {
        const records = await world.settle(reader.read());
        return [...seen.splice(0), ...records.map(({ dynamodb }) => dynamodb.Keys['pk']?.S)];
      };
      return { reader, read };
    },
  };
}

describe('the reader of a trigger', () => {
  test('[Y5] [X5] reports trimmed records, even if it has never got one of the shard', async () => {
    const { api, start, overflow, readerAt } = await smallStream();
    // The shard has had no record in the first round, and has only trimmed ones in the second.
    for (let round = 0; round < 2; round++) {
      const starts = [await start('oldest'), await start('latest'), await start(new Date(0))];
      const running = await readerAt({ kind: 'oldest' });
      for (const { read } of [running, await readerAt(starts[0] as Position)])
        expect(await read()).toEqual([]);
      await overflow();
      await api.put(TableName, `kept ${round}`);
      expect(await running.read()).toEqual(['loss', `kept ${round}`]);
      for (const position of starts)
        expect(await (await readerAt(position)).read()).toEqual(['loss', `kept ${round}`]);
      await overflow();
    }
  });

  test('[X5] begins at the oldest record that is kept, or after the latest, without reporting a loss', async () => {
    const { api, start, overflow, readerAt } = await smallStream();
    await overflow();
    await api.put(TableName, 'a');
    const [oldest, latest] = [await start('oldest'), await start('latest')];
    await api.put(TableName, 'b');
    expect(await (await readerAt(oldest)).read()).toEqual(['a', 'b']);
    expect(await (await readerAt(latest)).read()).toEqual(['b']);
  });

  test('[X5] reports a loss again if it has stayed at the oldest record for more than a day', async () => {
    const { api, readerAt } = await smallStream();
    await api.put(TableName, 'a');
    const hoursAgo = (hours: number) =>
      readerAt({ kind: 'oldest', time: Date.now() / 1000 - 3_600 * hours });
    expect(await (await hoursAgo(23)).read()).toEqual(['a']);
    expect(await (await hoursAgo(25)).read()).toEqual(['loss', 'a']);
  });

  test('[X5] goes on at its place when its iterator has expired', async () => {
    const { world, api, start, readerAt } = await smallStream();
    await api.put(TableName, 'a');
    const { read } = await readerAt(await start('oldest'));
    expect(await read()).toEqual(['a']);
    await api.put(TableName, 'b');
    for (const machine of world.machines) machine.wallErrorMs += 15 * 60_000;
    await world.run(66_000);
    expect(await read()).toEqual(['b']);
  });

  test('[Y7] [X5] ends a closed shard that has lost the record of its checkpoint', async () => {
    const { api, start, readerAt } = await smallStream();
    await api.put(TableName, 'a');
    const { sequence } = (await start('latest')) as Position & { sequence: string };
    const lost = { kind: 'after', sequence: `${BigInt(sequence) + 10n ** 10n}` } as const;
    await expect((await readerAt(lost)).read()).rejects.toThrow('ValidationException');
    await api.ok('UpdateTable', { TableName, ...STREAM_OFF });
    const { reader, read } = await readerAt(lost);
    expect([await read(), reader.position]).toEqual([[], END]);
  });
});
