import { asList, asObject, outputOf, success } from '../seen-request.ts';
import { type FaultKind, HOW_OFTEN } from './fault-kind.ts';
import { BATCHES, isDivisible, servePart } from './partial-batch.ts';
import { throttled } from './throttling.ts';

/** Leaves the members with the rule's key unprocessed, or else some that it chooses. A batch in which nothing is processed is throttled. */
export const unprocessed: FaultKind = {
  members: ['operation', 'table', 'key', ...HOW_OFTEN],
  operations: Object.keys(BATCHES),
  begin:
    ({ key }, { schemas }) =>
    async (passage) => {
      const { request, targets, chosen, strikes, random, next } = passage;
      if (!key && targets.length === 1) return next(request);
      if (!(await isDivisible(passage, schemas)) || !strikes()) return next(request);
      const count = key ? chosen.length : Math.ceil((random() * chosen.length) / 2) || 1;
      const left = new Set(shuffled(chosen, random).slice(0, count));
      return servePart(passage, left, throttled(request, chosen[0]));
    },
};

/** BatchGetItem promises no order. */
export const shuffle: FaultKind = {
  members: ['table', ...HOW_OFTEN],
  operations: ['BatchGetItem'],
  begin:
    () =>
    async ({ request, chosen, strikes, random, next }) => {
      const outcome = await next(request);
      const output = outputOf(outcome);
      if (!output || chosen.length < 2 || !strikes()) return outcome;
      const lists = Object.entries(asObject(output['Responses'])).map(([name, items]) => [
        name,
        shuffled(asList(items), random),
      ]);
      return success(request, { ...output, Responses: Object.fromEntries(lists) });
    },
};

function shuffled<T>(values: readonly T[], random: () => number): T[] {
  const ranked = values.map((value) => ({ value, rank: random() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ value }) => value);
}
