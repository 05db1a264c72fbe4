import { expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { hashToHex, storageKey, type WriteOperation } from '../../../src/state/item/index.ts';
import {
  applicable,
  type CommandResult,
  type DataCommand,
  decodeCommand,
  encodeCommand,
  memberAttempt,
  usesReserve,
} from '../../../src/state/store/index.ts';
import { addOf, keyOf, putOf } from '../../support/world.ts';
import { contentOf, install, putting, TestReplica } from './machine.ts';

type Batch = Extract<DataCommand, { kind: 'write-batch' }>;

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const TOKEN = Uint8Array.from({ length: 16 }, (_, i) => i);
const DELETE: WriteOperation = {
  kind: 'delete',
  condition: undefined,
  returnValues: 'NONE',
  returnItemOnConditionFailure: false,
};

function batch(
  sequence: number,
  names: readonly string[],
  more: Partial<Batch> = {},
  operationOf = (name: string) => putOf(name, 'v'),
): Batch {
  const members = names.map((name) => ({
    position: NAMES.indexOf(name),
    key: storageKey(1, keyOf(name)),
    operation: operationOf(name),
  }));
  const tag = { router: 1, sequence, lowestUnanswered: sequence, deadline: 10_000 };
  return { kind: 'write-batch', ...tag, shard: 1, epoch: 1, retry: undefined, members, ...more };
}

async function replicaWith(range = {}): Promise<TestReplica> {
  // Each retry token closes a block.
  const replica = await TestReplica.open({ retryBlockBytes: 40 });
  replica.apply(0, install(1, range));
  for (let level = 2; level <= NEWEST_LEVEL; level++)
    replica.apply(0, { kind: 'raise-level', level });
  return replica;
}

/** For each member: whether it found an item, or that it was left out. */
function found(result: CommandResult): string[] | string {
  if (result.kind !== 'done' || !result.members) return result.kind;
  return result.members.map((member) => {
    if (member?.outcome.kind !== 'written') return 'left';
    return member.outcome.sizeBefore > 0 ? 'old' : 'new';
  });
}

const writesOf = ({ machine }: TestReplica) => machine.shard(1)?.sequence;

test('a batch leaves the same items and shard as its single writes', async () => {
  const [together, alone] = [await replicaWith(), await replicaWith()];
  together.apply(1, batch(1, NAMES));
  for (const [i, name] of NAMES.entries()) alone.apply(1, putting(1, 1 + i, name, 'v'));
  expect(contentOf(together).length).toBeGreaterThanOrEqual(NAMES.length);
  expect(contentOf(together)).toEqual(contentOf(alone));
  expect(together.machine.shard(1)).toEqual(alone.machine.shard(1));
});

test('[S1] a batch that its router sends again has its first response, also after a restart', async () => {
  const replica = await replicaWith();
  const first = replica.apply(1, batch(1, NAMES));
  expect(found(first)).toEqual(NAMES.map(() => 'new'));
  const restarted = await replica.restart();
  expect(restarted.apply(2, batch(1, NAMES))).toEqual(first);
  expect(writesOf(restarted)).toBe(NAMES.length);
});

test("[S1] a client's retry takes effect once, however its members are grouped", async () => {
  const replica = await replicaWith();
  const single = (sequence: number, name: string) => {
    const { token } = memberAttempt({ token: TOKEN, isFirst: false }, NAMES.indexOf(name));
    return replica.apply(1, { ...putting(2, sequence, name, 'v'), retry: token });
  };
  single(1, 'h');
  replica.apply(1, batch(1, ['b', 'd', 'e'], { retry: TOKEN, isFirst: true }));
  expect(found(replica.apply(1, batch(2, NAMES, { retry: TOKEN })))).toEqual(
    NAMES.map(() => 'new'),
  );
  expect(single(2, 'c')).toMatchObject({ outcome: { kind: 'written', sizeBefore: 0 } });
  expect(writesOf(replica)).toBe(NAMES.length);
});

test('[S2] a batch goes to the shard of its first member, and leaves out those of other shards', async () => {
  const hashOf = (name: string) => hashToHex(keyOf(name).hash);
  const sorted = NAMES.toSorted((a, b) => (hashOf(a) < hashOf(b) ? -1 : 1));
  const replica = await replicaWith({ hashEnd: hashOf(sorted[2] as string) });
  expect(found(replica.apply(1, batch(1, sorted.toReversed())))).toBe('wrong-shard');
  expect(writesOf(replica)).toBe(0);
  expect(found(replica.apply(1, batch(1, sorted.slice(0, 4))))).toEqual([
    'new',
    'new',
    'left',
    'left',
  ]);
  expect(writesOf(replica)).toBe(2);
});

test('[E9] a batch ends after it has replaced a large item', async () => {
  const replica = await replicaWith();
  const noise = Array.from({ length: 40_000 }, (_, i) =>
    (Math.imul(i, i * 0x9e3779b1) >>> 0).toString(36),
  );
  replica.apply(1, putting(2, 1, 'b', noise.join('')));
  const deletes = batch(1, ['a', 'b', 'c'], {}, () => DELETE);
  expect(found(replica.apply(1, deletes))).toEqual(['new', 'old', 'left']);
});

test('[L4] only a batch of nothing but deletes may use the reserve of a disk', () => {
  expect(usesReserve(batch(1, NAMES, {}, () => DELETE))).toBe(true);
  expect(
    usesReserve(batch(1, NAMES, {}, (name) => (name === 'c' ? putOf(name, '') : DELETE))),
  ).toBe(false);
});

test('[V6] a batch needs different items of one table that it does not return', () => {
  const fits = (command: Batch) => applicable(encodeCommand(command), NEWEST_LEVEL) !== undefined;
  const good = batch(1, NAMES, { retry: TOKEN, isFirst: true, after: 7 });
  expect(decodeCommand(encodeCommand(good)).command).toEqual(good);
  expect(fits(good)).toBe(true);
  expect(fits(batch(1, []))).toBe(false);
  expect(fits(batch(1, ['a', 'b', 'a']))).toBe(false);
  const updates = (returnValues: 'NONE' | 'ALL_NEW') =>
    batch(1, NAMES, {}, (name) => ({ ...addOf(name), returnValues }) as WriteOperation);
  expect(fits(updates('ALL_NEW'))).toBe(false);
  expect(fits(updates('NONE'))).toBe(true);
  expect(applicable(encodeCommand(updates('NONE')), 11)).toBeUndefined();
  const foreign = { position: 9, key: storageKey(2, keyOf('z')), operation: DELETE };
  expect(fits({ ...good, members: [...good.members, foreign] })).toBe(false);
});
