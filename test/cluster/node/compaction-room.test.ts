import { expect, test } from 'vitest';
import {
  copiesFirst,
  type DiskUsage,
  reservedBytes,
} from '../../../src/cluster/node/compaction/disk-usage.ts';
import { planOf } from '../../../src/cluster/node/compaction/plan.ts';

const MIB = 1024 * 1024;

/** All sizes are in MiB. `apart` is the free space of the engine's own file system. */
interface Case {
  readonly free: number;
  readonly used: number;
  readonly reusable?: number;
  readonly siblings?: readonly number[];
  readonly apart?: number;
  readonly segments?: number;
}

function roomOf({ free, used, reusable = 0, siblings = [], apart, segments = 2 }: Case): DiskUsage {
  const fileWith = (bytes: number) => ({ usedBytes: used * MIB, reusableBytes: bytes * MIB });
  const sharers = 1 + siblings.length;
  const fileSystem = { freeBytes: (apart ?? free) * MIB, sharers, isApart: apart !== undefined };
  return {
    freeBytes: free * MIB,
    engine: { ...fileWith(reusable), ...fileSystem },
    siblings: siblings.map(fileWith),
    segmentBytes: 64 * MIB,
    segments,
    reserveBytes: 64 * MIB,
  };
}

test.each<[string, Case, string]>([
  ['plenty of space', { free: 1_000, used: 500 }, 'log first'],
  ['a copy that would take the reserve', { free: 560, used: 500 }, 'needs 572 MiB of free space,'],
  ['a new log', { free: 130, used: 50, segments: 1 }, 'copy first'],
  ['four processes', { free: 305, used: 2, siblings: [0, 0, 0] }, 'needs 416 MiB'],
  ['four processes with space', { free: 800, used: 500, siblings: [0, 0, 0] }, 'log first'],
  [
    'a small volume for the engine',
    { free: 9_000, used: 90, apart: 100 },
    'needs 162 MiB of free space on the file system of its engine',
  ],
  ['a large volume for the engine', { free: 100, used: 900, apart: 1_000 }, 'log first'],
  ['a full volume for the log', { free: 50, used: 900, apart: 1_000 }, 'of its log'],
  ['a table deleted on a full disk', { free: 60, used: 40, reusable: 400 }, 'copy first'],
  ['too much left on a full disk', { free: 60, used: 100, reusable: 400 }, 'needs 108 MiB'],
  [
    'a full disk of two processes',
    { free: 130, used: 40, reusable: 400, siblings: [400] },
    'copy first',
  ],
  [
    'a sibling without free pages',
    { free: 130, used: 40, reusable: 400, siblings: [0] },
    'needs 184 MiB',
  ],
])('[E16] [L4] the plan with %s', (_, given, wanted) => {
  const room = roomOf(given);
  const { refusal } = planOf('a', room, false);
  expect(refusal ?? (copiesFirst(room) ? 'copy first' : 'log first')).toContain(wanted);
});

test('[L4] a copy ends before any process of the host would refuse writes', () => {
  expect(reservedBytes(roomOf({ free: 0, used: 10, siblings: [0, 0, 0] }))).toBe(4 * 72 * MIB);
});
