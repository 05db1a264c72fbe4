import { expect, test } from 'vitest';
import { DiskReserve } from '../../../src/storage/engine/disk-reserve.ts';

const MIB = 1024 * 1024;

test('[Q1] [L4] growing memtables crowd a small disk well before it counts as full', async () => {
  const memtables = { liveBytes: 0 };
  const reserve = new DiskReserve({ freeSpace: async () => 17 * MIB }, memtables, MIB);
  await reserve.look();
  const stateAt = (mib: number) => {
    memtables.liveBytes = mib * MIB;
    return { isCrowded: reserve.isCrowded, isReached: reserve.isReached };
  };
  expect(stateAt(1.9)).toEqual({ isCrowded: false, isReached: false });
  expect(stateAt(2.1)).toEqual({ isCrowded: true, isReached: false });
  expect(stateAt(3.9)).toEqual({ isCrowded: true, isReached: false });
  // Writes to a full disk are refused with that reason, and must not wait first.
  expect(stateAt(4.1)).toEqual({ isCrowded: false, isReached: true });
});
