import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { faultTolerance, type Quorum } from '../../../src/cluster/node/quorum/quorum.ts';

/** Each letter is a voter, which is unhealthy if it is a capital. `cuts` are pairs of letters. */
function quorum(sets: string, cuts = '', isCertain = true): Quorum {
  return {
    sets: sets
      .split(' ')
      .map((set) =>
        Array.from(set, (letter) => ({ node: letter.toLowerCase(), counts: letter >= 'a' })),
      ),
    cuts: cuts.match(/\w\w/g)?.map(([from = '', to = '']) => [from, to] as const) ?? [],
    isCertain,
  };
}

test.each([
  ['one voter', quorum('a'), '', 0],
  ['two voters', quorum('ab'), '', 0],
  ['three voters', quorum('abc'), '', 1],
  ['five voters', quorum('abcde'), '', 2],
  ['an unhealthy voter', quorum('abC'), '', 0],
  ['the unhealthy voter is gone', quorum('abC'), 'c', 0],
  ['a healthy one is gone beside it', quorum('abC'), 'a', -1],
  ['a node that is no voter is gone', quorum('abc'), 'd', 1],
  ['a joint change whose new voter is behind', quorum('abc abD'), '', 0],
  ['a cut between two of three', quorum('abc', 'ab'), '', 0],
  ['the third one is gone', quorum('abc', 'ab'), 'c', -1],
  ['one end of the cut is gone', quorum('abc', 'ab'), 'a', 0],
  ['a cut among five', quorum('abcde', 'ab'), '', 1],
  ['voters that no leader has named', quorum('abc', '', false), '', 0],
  ['one of those is gone', quorum('abc', '', false), 'a', -1],
])('[O8] %s', (_, given, gone, expected) => {
  expect(faultTolerance(given, [...gone])).toBe(expected);
});

test('[O8] the tolerance is the number of stops that every choice of nodes survives', async () => {
  const nodes = [...'abcdef'];
  const subsets = nodes.reduce<string[][]>(
    (all, node) => all.flatMap((some) => [some, [...some, node]]),
    [[]],
  );
  const voters = fc.subarray(nodes, { minLength: 1 });
  const pair = fc.subarray(nodes, { minLength: 2, maxLength: 2 });
  await fc.assert(
    fc.property(
      fc.array(voters, { minLength: 1, maxLength: 2 }),
      fc.subarray(nodes, { maxLength: 2 }),
      fc.array(pair, { maxLength: 2 }),
      (sets, unhealthy, cuts) => {
        const commits = (up: string[]) =>
          !cuts.some((cut) => cut.every((node) => up.includes(node))) &&
          sets.every((set) => 2 * set.filter((node) => up.includes(node)).length > set.length);
        const survives = (stopped: string[]) =>
          subsets.some(
            (up) =>
              commits(up) && !up.some((node) => stopped.includes(node) || unhealthy.includes(node)),
          );
        const fewestFatal = Math.min(
          ...subsets.filter((stopped) => !survives(stopped)).map(({ length }) => length),
        );
        const letters = sets.map((set) =>
          set.map((node) => (unhealthy.includes(node) ? node.toUpperCase() : node)).join(''),
        );
        const found = faultTolerance(
          quorum(letters.join(' '), cuts.map((cut) => cut.join('')).join(' ')),
        );
        expect(Math.max(-1, found)).toBe(fewestFatal - 1);
      },
    ),
    { numRuns: 300 },
  );
});
