import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { APPLY_RULES } from '../../src/state/rules/index.ts';
import { publicNames } from '../support/public-names.ts';
import { LAST_RELEASED, RELEASED, releasedTree } from '../support/released.ts';
import { releasedExports } from '../support/released-software.ts';

const present = publicNames('.');

test('flotilla/client has only its documented names', () => {
  expect([...present].filter((name) => name.startsWith('flotilla/client')).sort()).toEqual([
    'flotilla/client: type FailoverOptions',
    'flotilla/client: type FailoverOptions.endpoints',
    'flotilla/client: type FailoverOptions.routeByKey',
    'flotilla/client: type FailoverOptions.zone',
    'flotilla/client: value withFailover',
  ]);
});

test('the package has every public name that the previous release documents', () => {
  const commit = RELEASED[LAST_RELEASED];
  // That page also names everything that the examples import.
  const manual = execFileSync('git', ['show', `${commit}:docs/library.md`], { encoding: 'utf8' });
  const words = new Set(manual.match(/\w+/g));
  const isDocumented = (name: string) => {
    const [, ofSimulator] = /^flotilla\/sim: \w+ (\w+)/.exec(name) ?? [];
    return ofSimulator === undefined || words.has(ofSimulator);
  };
  const released = [...publicNames(releasedTree(commit))].filter(isDocumented);
  expect(released).toEqual(
    expect.arrayContaining([
      'flotilla: value startCluster',
      'flotilla/raft: type Raft.step',
      'flotilla/sim: type VirtualTime.run',
    ]),
  );
  expect(released.filter((name) => !present.has(name))).toEqual([]);
});

test('[V1] no rule for applying an entry has joined a released level, or moved to another', async () => {
  type Table = Record<string, readonly [level: number, about: string]>;
  const released = await releasedExports<{ APPLY_RULES: Table }>(
    LAST_RELEASED,
    'state/rules/index.js',
  );
  const moved = Object.entries(APPLY_RULES).filter(
    ([name, [level]]) => level <= LAST_RELEASED && released.APPLY_RULES[name]?.[0] !== level,
  );
  expect(moved).toEqual([]);
});
