import { expect, test } from 'vitest';
import { SnapshotWork } from '../../src/group/index.ts';
import { drain } from '../support/world.ts';

test('[L3] no more bytes of snapshots are withdrawn than were offered', () => {
  const work = new SnapshotWork({ monotonic: () => 0 });
  work.offered(10);
  work.offered(-10);
  expect(work.offeredBytes).toBe(0);
  expect(() => work.offered(-1)).toThrow('-1 bytes of snapshots are offered after -1');
});

test('[E3] each node is offered one snapshot at a time, first those that restore redundancy', async () => {
  const work = new SnapshotWork({ monotonic: () => 0 });
  const begun: string[] = [];
  const ends: (() => void)[] = [];
  for (const [node, name] of [
    ['a', 'first'],
    ['a', 'move'],
    ['a', 'repair'],
    ['b', 'other'],
  ] as const) {
    void work
      .turnToSend(1, node, () => name === 'repair')
      .then((end) => {
        begun.push(name);
        if (node === 'a') ends.push(end);
      });
  }
  await drain();
  expect(begun).toEqual(['first', 'other']);
  for (let i = 0; i < 2; i++) {
    ends[i]?.();
    await drain();
  }
  expect(begun).toEqual(['first', 'other', 'repair', 'move']);
});

test('[E3] the snapshot of the controller waits for no other one', async () => {
  const work = new SnapshotWork({ monotonic: () => 0 }, 0);
  const sent: number[] = [];
  const installed: number[] = [];
  for (const group of [1, 2, 3, 4, 5, 0]) {
    void work.turnToSend(group, 'a', () => true).then(() => sent.push(group));
    void work.installing(group, () => new Promise(() => installed.push(group)));
  }
  await drain();
  expect(sent).toEqual([1, 0]);
  expect(installed).toEqual([1, 2, 3, 4, 0]);
});
