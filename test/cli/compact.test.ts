import { expect, test } from 'vitest';
import { nextNode } from '../../src/cli/cluster/compact.ts';

test('[E16] a node that gets a replica after its compaction is compacted again, after all others', () => {
  const groups = [
    { id: 1, lag: { a: 0, b: 0 } },
    { id: 2, lag: { a: 0 } },
  ];
  const after = (covered: Record<string, number[]>) =>
    nextNode(['a', 'b'], { groups }, new Map(Object.entries(covered)));
  expect(after({})).toBe('a');
  expect(after({ a: [1] })).toBe('b');
  expect(after({ a: [1], b: [1, 2] })).toBe('a');
  expect(after({ a: [1, 2], b: [1, 2] })).toBeUndefined();
});
