import { expect, test } from 'vitest';
import { storageKey } from '../../../src/state/item/index.ts';
import { type DataCommand, encodeCommand } from '../../../src/state/store/index.ts';
import { itemKey, pendingKey } from '../../../src/state/store/keys.ts';
import { changesOf } from '../../../src/state/store/queries/read-changes.ts';
import { readSnapshot, snapshotOf } from '../../support/snapshots.ts';
import { keyOf } from '../../support/world.ts';
import { contentOf, install, putting, TestReplica } from './machine.ts';

const DELETED = Array.from({ length: 7_000 }, (_, i) => storageKey(1, keyOf(`gone ${i}`)));
const SLICE_KEYS_MAX = 2_100;

/** A shard with some items among many deleted keys. */
async function sparse(deleted = DELETED.map(itemKey)): Promise<TestReplica> {
  const replica = await TestReplica.open();
  replica.apply(0, install());
  for (let i = 1; i <= 20; i++) replica.apply(0, putting(1, i, `k${i}`, 'v'));
  await replica.flush();
  replica.state.complete(deleted.map((key) => ({ key, value: undefined })));
  return replica;
}

/** Returns a function that checks the work since its last call. */
function sliceCheck({ state: { work } }: TestReplica): () => void {
  let before = work.keys;
  return () => {
    expect(work.keys - before).toBeLessThan(SLICE_KEYS_MAX);
    before = work.keys;
  };
}

const STEP = { shard: 1, epoch: 1, config: 1, keys: 12 };

test.each<DataCommand>([
  { kind: 'purge-shard', ...STEP },
  { kind: 'split-shard', ...STEP, at: 'f000000000000000', into: [2, 3] },
])(
  '[E9] [S3] $kind does the same in slices among deleted keys as without them',
  async (command) => {
    const [replica, flushed] = [await sparse(), await sparse([])];
    while (flushed.machine.shard(1)) {
      const check = sliceCheck(replica);
      while (replica.machine.prepare(encodeCommand(command), replica.state)) check();
      expect(replica.apply(0, command)).toEqual(flushed.apply(0, command));
      check();
      expect(replica.machine.digest()).toEqual(flushed.machine.digest());
      expect(contentOf(replica)).toEqual(contentOf(flushed));
    }
  },
);

test('[E9] [E3] a snapshot pauses among deleted keys, and has everything', async () => {
  const replica = await sparse();
  const check = sliceCheck(replica);
  const { pairs } = await readSnapshot(snapshotOf(replica.state, check));
  expect(pairs).toHaveLength(contentOf(replica).length);
});

test('[E9] [K3] a change that waits behind many that were taken in is found in slices', async () => {
  const item = storageKey(1, keyOf('k1'));
  const replica = await sparse(DELETED.map((_, version) => pendingKey(item, version)));
  const change = { id: pendingKey(item, DELETED.length), value: Uint8Array.of(2, 0) };
  replica.state.complete([{ key: change.id, value: change.value }]);
  replica.apply(0, { kind: 'list-changes', shard: 1, epoch: 1 });
  replica.apply(0, { kind: 'fence-shard', shard: 1, epoch: 1 });
  const check = sliceCheck(replica);
  expect(replica.machine.query(changesOf(1, 1, new Uint8Array(0), 100), replica.state)).toBe(
    'more',
  );
  check();
  expect(replica.changesOf(1, 1, new Uint8Array(0), 100)).toEqual([change]);
});
