import { expect, test } from 'vitest';
import { FEATURES } from '../../src/base/levels/index.ts';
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

test.each(Object.values(RELEASED))(
  'the package has every public name of the release %s',
  (commit) => {
    const released = [...publicNames(releasedTree(commit))];
    expect(released).toEqual(
      expect.arrayContaining([
        'flotilla: value startCluster',
        'flotilla/raft: type Raft.step',
        'flotilla/sim: type World.run',
      ]),
    );
    expect(released.filter((name) => !present.has(name))).toEqual([]);
  },
);

test('[V1] no feature has joined or left a released level', async () => {
  type Levels = { FEATURES: Record<string, readonly [level: number, about: string]> };
  const levelsOf = (build: Levels) =>
    Object.fromEntries(
      Object.entries(build.FEATURES)
        .map(([name, [level]]) => [name, level] as const)
        .filter(([, level]) => level <= LAST_RELEASED),
    );
  const released = await releasedExports<Levels>(LAST_RELEASED, 'base/levels/index.js');
  expect(levelsOf({ FEATURES })).toEqual(levelsOf(released));
});
