import { expect, test } from 'vitest';
import {
  SegmentLookup,
  type SegmentRecord,
  type Stream,
} from '../../../src/state/controller/index.ts';
import { withListChanges } from '../../../src/state/controller/sorted-lists.ts';

/** The segments form a binary tree. */
function segmentOf(bornAt: number): SegmentRecord {
  const refOf = (at: number) => ({ shard: at, epoch: Math.floor(Math.log2(at)), bornAt: at });
  return {
    ...refOf(bornAt),
    group: 1,
    state: 'open',
    parent: bornAt > 1 ? refOf(bornAt >> 1) : undefined,
  };
}

test('[C9] segments and their children are found in any version of a stream, at the cost of its changes', () => {
  let reads = 0;
  const counted = (segment: SegmentRecord) =>
    new Proxy(segment, {
      get(target, name) {
        reads++;
        return Reflect.get(target, name);
      },
    });
  const segments = Array.from({ length: 5_000 }, (_, i) => counted(segmentOf(i + 1)));
  const first = { id: 1, segments } as unknown as Stream;
  const closed = { ...segmentOf(2_600), state: 'closed' } as const;
  const changes = { changed: [closed, segmentOf(5_200), segmentOf(5_201)], gone: [1, 2] };
  const second = { ...first, segments: withListChanges(segments, changes, ({ bornAt }) => bornAt) };
  const lookup = new SegmentLookup(() => [first]);
  const childrenOf = (stream: Stream, parent: number) =>
    lookup.children(stream, parent).map(({ bornAt }) => bornAt);
  expect(childrenOf(first, 1)).toEqual([2, 3]);
  reads = 0;
  expect(lookup.segment(second, segmentOf(2_600))).toBe(closed);
  expect(childrenOf(second, 2_600)).toEqual([5_200, 5_201]);
  expect(childrenOf(second, 1_300)).toEqual([2_600, 2_601]);
  expect(childrenOf(second, 1)).toEqual([3]);
  expect(lookup.segment(second, segmentOf(2))).toBeUndefined();
  expect(lookup.segment(second, { shard: 3, epoch: 7 })).toBeUndefined();
  expect(lookup.segment(first, segmentOf(2_600))?.state).toBe('open');
  expect(childrenOf(first, 2_600)).toEqual([]);
  expect(reads).toBeLessThan(1_000);
});
