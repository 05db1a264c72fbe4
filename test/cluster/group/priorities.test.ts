import { expect, test } from 'vitest';
import { NEVER } from '../../../src/base/ports/index.ts';
import { Priorities } from '../../../src/cluster/group/index.ts';

function after(...turns: readonly (readonly [count: number, writers: number])[]) {
  const budget = { waitingBytes: 0 };
  const priorities = new Priorities(budget, NEVER);
  for (const [count, writers] of turns)
    for (let i = 0; i < count; i++) priorities.countTurn(writers);
  return { priorities, budget };
}

test('a node is busy while many groups keep writing in the same turns', () => {
  expect(after([1_000, 4]).priorities.isBusy).toBe(false);
  expect(after([1, 1_000]).priorities.isBusy).toBe(false);
  expect(after([20, 10]).priorities.isBusy).toBe(true);
  expect(after([1_000, 1_000], [25, 0]).priorities.isBusy).toBe(false);
});

test('[S4] followers gather only a few entries', () => {
  const { priorities, budget } = after([20, 10]);
  expect(priorities.gathersEntries).toBe(true);
  budget.waitingBytes = 400_000;
  expect(priorities.gathersEntries).toBe(false);
});
