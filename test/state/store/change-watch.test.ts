import { expect, test } from 'vitest';
import { storageKey } from '../../../src/state/item/index.ts';
import { KeyFilter } from '../../../src/state/store/index.ts';
import { ChangeLog } from '../../../src/state/store/shards/change-log.ts';
import { ChangeWatch } from '../../../src/state/store/shards/change-watch.ts';
import { type Shard, Shards } from '../../../src/state/store/shards/shards.ts';
import { keyOf } from '../../support/world.ts';
import { WHOLE } from './machine.ts';

const [A, B] = [storageKey(1, keyOf('a')), storageKey(1, keyOf('b'))];

function watched() {
  const [shards, log] = [new Shards(), new ChangeLog()];
  shards.add({ id: 1, table: 1, epoch: 1, ...WHOLE }, 'serving');
  const shard = shards.get(1) as Shard;
  const change = (key: Uint8Array) => {
    shard.sequence++;
    log.add(shard, key, []);
  };
  return { shard, change, watch: new ChangeWatch(shard, log, new KeyFilter(1024)) };
}

test('[I10] a watch vouches only for the items that have not changed', () => {
  const { shard, change, watch } = watched();
  expect(watch.isUnchanged(shard, A)).toBe(true);
  change(A);
  expect([watch.isUnchanged(shard, A), watch.isUnchanged(shard, B)]).toEqual([false, true]);
});

test('[I10] a watch that has missed a change, as through a snapshot, never vouches again', () => {
  const { shard, change, watch } = watched();
  shard.sequence++;
  expect(watch.isUnchanged(shard, B)).toBe(false);
  change(A);
  expect(watch.isUnchanged(shard, B)).toBe(false);
});

test('[I10] a watch does not vouch for a shard that another group may be changing', () => {
  const { shard, watch } = watched();
  for (const other of [undefined, { ...shard, state: 'fenced' } as const, { ...shard, epoch: 3 }])
    expect(watch.isUnchanged(other, A)).toBe(false);
});
