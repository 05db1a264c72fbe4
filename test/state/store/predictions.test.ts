import { expect, test } from 'vitest';
import { compareBytes } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { encodeStoredItem, storageKey } from '../../../src/state/item/index.ts';
import { type DataCommand, NO_SETTINGS } from '../../../src/state/store/index.ts';
import { itemOf, keyOf } from '../../support/world.ts';
import { expectPredicted, install, putting, TestReplica, WHOLE } from './machine.ts';

// A replica fetches from the disk what a command is predicted to read, before it applies the command.

const NAMES = ['a', 'b', 'c', 'd', 'e'];
const KEYS = NAMES.map((name) => storageKey(1, keyOf(name))).sort(compareBytes);
const SHARD = { shard: 1, epoch: 1 };
const FEED = 9;

/** A shard whose items were written at the first level, and that has these settings. */
async function filled(settings: object = {}): Promise<TestReplica> {
  const replica = await TestReplica.open();
  const commands: DataCommand[] = [
    install(),
    ...NAMES.map((name, i) => putting(1, i + 1, name, 'v')),
    { kind: 'raise-level', level: NEWEST_LEVEL },
    { kind: 'configure-shard', ...SHARD, settings: { ...NO_SETTINGS, map: 1, ...settings } },
  ];
  for (const command of commands) expect(replica.apply(1, command).kind).toBe('done');
  return replica;
}

test('[E12] each step of a rewrite reads the range that was predicted', async () => {
  const replica = await filled();
  for (let step = 0; step < 2; step++)
    expectPredicted(replica, { kind: 'rewrite-items', ...SHARD, keys: 2 });
});

test('[E12] each step of a recount reads the range that was predicted', async () => {
  const replica = await filled();
  const made = { shard: 2, epoch: 2 };
  replica.apply(1, {
    kind: 'reclaim-shards',
    shards: [{ ...made, table: 1, config: 2, ...WHOLE }],
  });
  for (let step = 0; step < 2; step++)
    expectPredicted(replica, { kind: 'recount-shard', ...made, keys: 2 });
});

test('[E12] changes of another region, and the collection of their tombstones, read the keys that were predicted', async () => {
  const replica = await filled({ replication: { feeds: [FEED], closed: 0, gcThreshold: -1 } });
  const item = encodeStoredItem(itemOf('a', 'new'));
  for (const [timestamp, one] of [
    [100, undefined],
    [200, item],
  ] as const) {
    const changes = KEYS.map((key) => ({ key, timestamp, date: timestamp, item: one }));
    expectPredicted(replica, { kind: 'apply-changes', feed: FEED, changes });
    expectPredicted(replica, { kind: 'forget-tombstones', ...SHARD, keys: KEYS });
  }
});
