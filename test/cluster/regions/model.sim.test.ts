import { expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { SIMULATION_TIMEOUT_MS } from '../../timeouts.ts';
import { History } from './model/history.ts';
import { LEVEL_6_RULES, RULES, type Rule } from './model/rules.ts';

const SEEDS = seeds(100);

/** Few histories need these rules, so that the search begins where one was found. After a change of the model it goes on from there. */
const FIRST_SEEDS: Partial<Record<Rule, number>> = {
  'the tombstone of an expiry has a date of its own': 174,
  'a copy counts only for its own attempt': 3_085,
  'delivered waits for the feed': 279,
  'delivered stands still during a copy': 130,
  'the floor is the lowest complete of all members': 190,
  'a change of members takes delivered back': 1_671,
  'a report for other members is ignored': 3_940,
  'a tie is decided alike everywhere': 142,
  'a new replica needs an active member': 2_030,
  'the others copy to each other after a removal': 70,
  'a gap is recorded as a copy before the position moves': 34,
  'a new replica closes a timestamp above every complete': 99,
  'only the member that added an unknown replica accepts its reports': 6_737,
};
const SEARCHED_MAX = 10_000;

test('with all rules, the regions agree on the newest version of each key', {
  timeout: SIMULATION_TIMEOUT_MS + 50 * SEEDS.length,
}, () => {
  const failed = [];
  for (const seed of SEEDS) {
    const violations = new History(seed, undefined, seed % 2 === 0 ? 6 : 5).run();
    if (violations.length > 0) failed.push({ seed, violations });
  }
  expect(failed).toEqual([]);
});

test.each(RULES)('some history goes wrong unless %s', (rule) => {
  const first = FIRST_SEEDS[rule] ?? 1;
  const level = LEVEL_6_RULES.some((one) => one === rule) ? 6 : 5;
  let seed = first;
  while (seed < first + SEARCHED_MAX && new History(seed, rule, level).run().length === 0) seed++;
  expect(new History(seed, rule, level).run()).not.toEqual([]);
  expect(new History(seed, undefined, level).run()).toEqual([]);
});
