import { describe, expect, test } from 'vitest';
import { encodeShardPart, NO_SETTINGS } from '../../../src/state/store/index.ts';
import { START } from '../../../src/state/store/shards/move-cursor.ts';
import { counted, install, putting, TestReplica, WHOLE, write } from './machine.ts';

const MIDDLE = '8000000000000000';
const LOWER = { hashStart: WHOLE.hashStart, hashEnd: MIDDLE };
const RAISE = { kind: 'raise-level', level: 2 } as const;
const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);
const PURGE_ONE = { kind: 'purge-shard', shard: 1, epoch: 1, config: 2, keys: 1 } as const;
/** The lower half of shard 1, which was split elsewhere, comes back as shard 8. */
const RETURNS = {
  kind: 'receive-shard',
  shard: 8,
  table: 1,
  epoch: 3,
  config: 2,
  ...LOWER,
} as const;

async function filled(level: number): Promise<TestReplica> {
  const replica = await TestReplica.open();
  if (level > 1) replica.apply(0, { ...RAISE, level });
  replica.apply(0, install());
  KEYS.forEach((key, i) => {
    replica.apply(1, putting(7, i, key, 'v'));
  });
  return replica;
}

describe('the level of a group', () => {
  test('[V3] is a part of its state, and only ever rises', async () => {
    const replica = await filled(1);
    const before = replica.machine.digest().digest;
    expect(replica.machine.level).toBe(1);
    expect(replica.apply(1, RAISE).kind).toBe('done');
    expect(replica.apply(1, { ...RAISE, level: 1 }).kind).toBe('done');
    expect(replica.machine.level).toBe(2);
    expect(replica.machine.digest().digest).not.toBe(before);
    expect((await replica.restart()).machine.level).toBe(2);
  });

  test('[V3] leaves no trace in the state while it is the first one', async () => {
    const replica = await filled(1);
    await replica.flush();
    expect(replica.state.get(Uint8Array.of(0x09))).toBeUndefined();
  });
});

describe('a shard whose range another one of the group covers', () => {
  test.each(['receive-shard', 'install-shard'] as const)(
    '[K6] is refused while the other one is purged: %s',
    async (kind) => {
      const replica = await filled(2);
      replica.apply(2, PURGE_ONE);
      expect(replica.apply(2, { ...RETURNS, kind }).kind).toBe('wrong-shard');
      const upper = { hashStart: MIDDLE, hashEnd: '' };
      expect(replica.apply(2, { ...RETURNS, kind, ...upper }).kind).toBe('wrong-shard');
      // Another table has nothing to do with it.
      expect(replica.apply(2, { ...RETURNS, kind, shard: 9, table: 2 }).kind).toBe('done');
      replica.apply(2, { ...PURGE_ONE, keys: 1_000 });
      expect(replica.machine.shard(1)).toBeUndefined();
      expect(replica.apply(2, { ...RETURNS, kind }).kind).toBe('done');
      expect(replica.apply(2, { ...RETURNS, kind, shard: 10, ...upper }).kind).toBe('done');
    },
  );

  test('[V3] [V7] goes on at the first level if its count is below zero for a moment', async () => {
    const replica = await filled(1);
    replica.apply(2, PURGE_ONE);
    replica.apply(2, { ...RETURNS, kind: 'install-shard' });
    const there = { shard: 8, epoch: 3 };
    const remove = {
      kind: 'delete',
      condition: undefined,
      returnItemOnConditionFailure: false,
      returnValues: 'NONE',
    } as const;
    const deleted = KEYS.filter((key, i) => {
      const { kind } = replica.apply(3, write(9, i, key, { ...there, operation: remove }));
      return kind === 'done';
    });
    expect(replica.machine.shard(8)?.items).toBeLessThan(0);
    expect(replica.machine.isCounted).toBe(false);
    for (const [i, key] of deleted.entries()) {
      replica.apply(4, { ...putting(10, i, key, 'v'), ...there });
    }
    expect(replica.machine.isCounted).toBe(true);
    expect(replica.apply(5_000, PURGE_ONE).kind).toBe('done');
  });

  test('[V7] stops the replica before it deletes an item that was never counted', async () => {
    const replica = await filled(1);
    replica.apply(2, PURGE_ONE);
    replica.apply(2, { ...RETURNS, kind: 'install-shard' });
    replica.apply(2, RAISE);
    const operation = {
      kind: 'delete',
      condition: undefined,
      returnItemOnConditionFailure: false,
      returnValues: 'NONE',
    } as const;
    const deleteAll = () =>
      KEYS.forEach((key, i) => {
        replica.apply(3, write(9, i, key, { shard: 8, epoch: 3, operation }));
      });
    expect(deleteAll).toThrow(/more was taken out of a shard than was in it: -1 items/);
  });

  test('[K6] keeps its items where a group got both before it knew the rule', async () => {
    const replica = await filled(1);
    replica.apply(2, PURGE_ONE);
    expect(replica.apply(2, { ...RETURNS, kind: 'install-shard' }).kind).toBe('done');
    replica.apply(2, RAISE);
    const there = { shard: 8, epoch: 3 };
    const served = KEYS.filter((key, i) => {
      return replica.apply(3, { ...putting(9, i, key, 'new'), ...there }).kind === 'done';
    });
    expect(served.length).toBeGreaterThan(5);
    expect(served.length).toBeLessThan(KEYS.length - 5);
    while (replica.machine.shard(1)) replica.apply(4, { ...PURGE_ONE, keys: 3 });
    for (const key of KEYS) {
      const item = replica.state.get(Uint8Array.of(0x01, ...write(9, 0, key).key));
      expect(item !== undefined).toBe(served.includes(key));
    }
  });
});

describe('a shard that arrives with other contents than it left with', () => {
  test('[C3] [V7] is thrown away if it takes the place of more than it has', async () => {
    const replica = await filled(1);
    replica.apply(2, PURGE_ONE);
    expect(replica.apply(2, RETURNS).kind).toBe('done');
    replica.apply(2, RAISE);
    const items = KEYS.map((key) => ({ key: write(9, 0, key).key, value: undefined }));
    const part = encodeShardPart({
      pieces: {
        items,
        clientAnswers: [],
        requestTokens: [],
        retriedCalls: [],
        routerAnswers: [],
        transactions: [],
      },
      next: START,
      end: undefined,
    });
    const first = {
      kind: 'receive-part',
      shard: 8,
      epoch: 3,
      number: 0,
      from: START,
      part,
    } as const;
    expect(replica.apply(3_000, first).kind).toBe('done');
    expect(replica.machine.shard(8)?.state).toBe('purging');
    expect(replica.apply(6_000, PURGE_ONE).kind).toBe('done');
  });

  const end = {
    items: 2,
    bytes: 1,
    digestHigh: 0,
    digestLow: 0,
    sequence: 5,
    settings: NO_SETTINGS,
  };
  const part = encodeShardPart({
    pieces: {
      items: [],
      clientAnswers: [],
      requestTokens: [],
      retriedCalls: [],
      routerAnswers: [],
      transactions: [],
    },
    next: START,
    end,
  });
  const last = { kind: 'receive-part', shard: 1, epoch: 2, number: 0, from: START, part } as const;
  const receive = { ...RETURNS, shard: 1, epoch: 2 };

  test('[C3] is thrown away, so that it is copied again', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, RAISE);
    replica.apply(0, receive);
    expect(replica.apply(0, last).kind).toBe('done');
    expect(replica.machine.shard(1)?.state).toBe('purging');
    replica.apply(0, { ...PURGE_ONE, epoch: 2, keys: 10 });
    expect(replica.apply(0, receive).kind).toBe('done');
    expect(replica.machine.shard(1)).toMatchObject({ state: 'receiving', parts: 0 });
  });

  test('[V3] stops the replica at the first level, as it always did', async () => {
    const replica = await TestReplica.open();
    replica.apply(0, receive);
    expect(() => replica.apply(0, last)).toThrow('it left with 2 items');
  });
});

test('[V3] a write is counted once at each level', async () => {
  for (const level of [1, 2]) {
    const replica = await filled(level);
    expect(counted(replica.apply(5, write(8, 1, 'n')))).toBe(1);
  }
});
