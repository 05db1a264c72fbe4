import { expect, test } from 'vitest';
import { SnapshotWork } from '../../../src/cluster/group/index.ts';
import { NEED } from '../../../src/cluster/group/snapshot-work.ts';
import { drain } from '../../support/world.ts';

test('[L3] no more bytes of snapshots are withdrawn than were offered', () => {
  const work = new SnapshotWork({ monotonic: () => 0 });
  work.offered(10);
  work.offered(-10);
  expect(work.offeredBytes).toBe(0);
  expect(() => work.offered(-1)).toThrow('-1 bytes of snapshots are offered after -1');
});

test('[E3] each node is offered one snapshot at a time, by the need of its group', async () => {
  const work = new SnapshotWork({ monotonic: () => 0 });
  const begun: string[] = [];
  const ends: (() => void)[] = [];
  for (const [node, name, need] of [
    ['a', 'first', NEED.move],
    ['a', 'move', NEED.move],
    ['a', 'repair', NEED.redundancy],
    ['a', 'outage', NEED.majority],
    ['b', 'other', NEED.move],
  ] as const) {
    void work
      .turnToSend(1, node, () => need)
      .then((end) => {
        begun.push(name);
        if (node === 'a') ends.push(end);
      });
  }
  await drain();
  expect(begun).toEqual(['first', 'other']);
  for (let i = 0; i < 3; i++) {
    ends[i]?.();
    await drain();
  }
  expect(begun).toEqual(['first', 'other', 'outage', 'repair', 'move']);
});

test('[E3] the snapshot of the controller waits for no other one', async () => {
  const work = new SnapshotWork({ monotonic: () => 0 }, 0);
  const sent: number[] = [];
  const installed: number[] = [];
  for (const group of [1, 2, 3, 4, 5, 0]) {
    void work.turnToSend(group, 'a', () => NEED.redundancy).then(() => sent.push(group));
    void work.installing(group, () => new Promise(() => installed.push(group)));
  }
  await drain();
  expect(sent).toEqual([1, 0]);
  expect(installed).toEqual([1, 2, 3, 4, 0]);
});

test('[E3] [Q2] an urgent snapshot is installed beside four others, and is urgent only while its leader says so', async () => {
  let now = 0;
  const work = new SnapshotWork({ monotonic: () => now });
  const ends = new Map<number, () => void>();
  for (const group of [1, 2, 3, 4, 5, 6])
    void work.installing(group, () => new Promise((end) => ends.set(group, end)));
  work.onUrged(6, 'a');
  await drain();
  ends.get(1)?.();
  await drain();
  expect([...ends.keys()]).toEqual([1, 2, 3, 4, 6]);
  ends.get(2)?.();
  await drain();
  expect(ends.has(5)).toBe(true);
  expect(work.urgedBy(6)).toBe('a');
  now += 1_000;
  expect(work.urgedBy(6)).toBeUndefined();
});
