import { expect, test } from 'vitest';
import { COMMAND_BYTES_MAX } from '../../../src/cluster/router/index.ts';
import { encodeStoredItem, type WriteOperation } from '../../../src/state/item/index.ts';
import {
  decodeCommand,
  encodeResult,
  type GroupReply,
  memberAttempt,
} from '../../../src/state/store/index.ts';
import { encodeBatchResult, encodeOutcome } from '../../../src/state/store/result.ts';
import { keyOf, putOf } from '../../support/world.ts';
import { done, FakeCluster, mapOf, tableOf, WRITTEN } from './fake-cluster.ts';

const RETRY = { token: new Uint8Array(16), isFirst: true };
const PUT = putOf('a', 'v');
const DELETE: WriteOperation = { ...PUT, kind: 'delete', returnValues: 'NONE' };
const DISK_FULL: GroupReply = { kind: 'disk-full', node: 'n2' };
const TOO_HEAVY: GroupReply = {
  kind: 'result',
  result: encodeResult({ kind: 'too-heavy', sessionTime: 5 }),
};

/** Writes three items of one partition. Batches get the given replies, and single writes succeed. */
async function send(replies: GroupReply[], operation = PUT) {
  const table = tableOf(1);
  const fake = new FakeCluster(mapOf(1, [table]));
  fake.leader = 'n2';
  fake.onGroup = () => {
    const request = fake.asked.at(-1)?.request;
    const isBatch =
      request?.kind === 'propose' && decodeCommand(request.command).command.kind === 'write-batch';
    return isBatch ? (replies.shift() ?? expect.unreachable()) : done(5);
  };
  const writes = [PUT, operation, PUT].map((one, position) => ({
    table,
    key: keyOf('a', String(position)),
    operation: one,
    position,
  }));
  const outcomes = await fake.settle(fake.router.writeBatch(writes, RETRY));
  expect(replies).toEqual([]);
  return {
    kinds: outcomes.map(({ kind }) => kind),
    tokens: fake.commands.map(({ retry }) => retry),
  };
}

const tokensOf = (...positions: number[]) => positions.map((i) => memberAttempt(RETRY, i).token);
const ALL_WRITTEN = ['written', 'written', 'written'];

function result(...isWritten: boolean[]): GroupReply {
  const outcomes = isWritten.map((is) => (is ? encodeOutcome(WRITTEN, undefined) : undefined));
  return { kind: 'result', result: encodeBatchResult(5, outcomes) };
}

test('[S1] the members that a batch has left out are sent alone, with their own tokens', async () => {
  expect(await send([result(true, false, true)])).toEqual({
    kinds: ALL_WRITTEN,
    tokens: tokensOf(1),
  });
});

test.each<[string, GroupReply[], WriteOperation]>([
  ['the leader has no room for the batch', [TOO_HEAVY], PUT],
  ['a disk is full and one of them is a delete', [DISK_FULL], DELETE],
])('all members are sent alone if %s', async (_, replies, operation) => {
  expect(await send(replies, operation)).toEqual({
    kinds: ALL_WRITTEN,
    tokens: tokensOf(0, 1, 2),
  });
});

test('a refusal of the batch is that of each member', async () => {
  expect(await send([DISK_FULL])).toEqual({ kinds: Array(3).fill('overloaded'), tokens: [] });
});

test.each([DISK_FULL, TOO_HEAVY])(
  '[S1] a batch that may have taken effect is not divided ($kind)',
  async (refusal) => {
    const replies = [{ kind: 'unknown' } as const, refusal, result(true, true, true)];
    expect(await send(replies, DELETE)).toEqual({ kinds: ALL_WRITTEN, tokens: [] });
  },
);

test('an item of more than 3 MB of JSON is refused', async () => {
  const table = tableOf(1);
  const fake = new FakeCluster(mapOf(1, [table]));
  fake.leader = 'n2';
  fake.onGroup = () => done(5);
  const value = Array(80_000).fill({ type: 'N', value: `1${'0'.repeat(31)}` });
  const item = encodeStoredItem(new Map([['numbers', { type: 'L', value }]]));
  const operation = { ...PUT, item };
  const writes = [{ table, key: keyOf('a', '0'), operation, position: 0 }];
  expect(await fake.settle(fake.router.writeBatch(writes))).toMatchObject([{ kind: 'invalid' }]);
});

test('items within the limit of JSON are written, whatever their keys and neighbours are', async () => {
  const table = tableOf(1);
  const fake = new FakeCluster(mapOf(1, [table]));
  fake.leader = 'n2';
  fake.onGroup = () => done(5);
  // By their sizes, both would fit into one command.
  const operation = { ...PUT, item: { size: 30_000, json: new Uint8Array(COMMAND_BYTES_MAX) } };
  const writes = [0, 1].map((position) => {
    const key = keyOf('\0'.repeat(2048), String(position).repeat(1024));
    return { table, key, operation, position };
  });
  expect(await fake.settle(fake.router.writeBatch(writes, RETRY))).toMatchObject([
    { kind: 'written' },
    { kind: 'written' },
  ]);
});
