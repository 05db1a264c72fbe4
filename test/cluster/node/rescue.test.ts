import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL } from '../../../src/base/levels/index.ts';
import { EMPTY_ROSTER, type Roster } from '../../../src/cluster/node/records/roster.ts';
import { forgetNodes, type RescueHost } from '../../../src/cluster/node/repair/forget.ts';
import { planRescue, type Survey } from '../../../src/cluster/node/repair/rescue.ts';
import type { Config } from '../../../src/raft/index.ts';
import type { GroupRecord, MemberRecord } from '../../../src/state/controller/index.ts';
import { waitingClock } from '../../support/waiting-clock.ts';

const NODES = ['a', 'b', 'c', 'd', 'e'];
/** Replica 10 of group 1 is on node a, 11 on b; 20 of group 2 on a … */
const replicaOf = (group: number, node: string) => 10 * group + NODES.indexOf(node);

function configOf(group: number, incoming: string, outgoing = '', learners = ''): Config {
  const of = (nodes: string) =>
    [...nodes].map((node) => ({ id: replicaOf(group, node), incarnation: `i-${node}` }));
  return { incoming: of(incoming), outgoing: of(outgoing), learners: of(learners), plan: 1 };
}

function groupOf(id: number, replicas: string, leaving = ''): GroupRecord {
  const of = (nodes: string) =>
    [...nodes].map((node) => ({ replica: replicaOf(id, node), node, incarnation: `i-${node}` }));
  const [changing, joined, retiring] = [false, true, false];
  const [born, gone] = [of(replicas), of(leaving)];
  return { id, replicas: born, leaving: gone, born, plan: 1, changing, joined, retiring };
}

function rosterOf(groups: readonly GroupRecord[], nodes = NODES, number = 1): Roster {
  const record = (name: string): MemberRecord => {
    const where = { http: '', peer: '', zone: '', draining: false, group: 0 };
    return { name, incarnation: `i-${name}`, ...where };
  };
  return { ...EMPTY_ROSTER, number, groups, nodes: nodes.map(record) };
}

interface Has {
  readonly group?: number;
  readonly node: string;
  readonly term?: number;
  readonly index?: number;
  readonly config: Config;
  readonly mayVote?: boolean;
  readonly isWhole?: boolean;
}

/** What the nodes have that are left; those that have nothing say so. */
function surveysOf(roster: Roster, has: readonly Has[], left: string): Map<string, Survey> {
  const replicasOn = (name: string) =>
    has
      .filter(({ node }) => node === name)
      .map(({ group = 1, term = 1, index = 5, config, mayVote = true, isWhole = mayVote }) => {
        const id = replicaOf(group, name);
        return { group, id, term, index, config, mayVote, isWhole };
      });
  return new Map(
    [...left].map((name) => [name, { roster, replicas: replicasOn(name), levels: LEVELS }]),
  );
}

const LEVELS = { supported: FLOOR_LEVEL, recorded: FLOOR_LEVEL };

function plan(groups: readonly GroupRecord[], has: readonly Has[], lost: string) {
  const left = NODES.filter((name) => !lost.includes(name)).join('');
  const planned = planRescue(surveysOf(rosterOf(groups), has, left), [...lost]);
  if (typeof planned === 'string') return planned;
  expect(planned.gone).toEqual([]);
  return planned.rescues;
}

describe('what a group goes on with', () => {
  const config = configOf(1, 'abcde');
  const group = groupOf(1, 'abcde');

  test('[R7] is the newest term, and then the longest log', () => {
    const has = (a: Partial<Has>, b: Partial<Has>) => [
      { node: 'a', config, ...a },
      { node: 'b', config, ...b },
    ];
    const longer = has({ index: 7 }, { index: 9 });
    expect(plan([group], longer, 'cde')).toEqual([{ group: 1, node: 'b' }]);
    const newer = has({ term: 2, index: 7 }, { index: 9 });
    expect(plan([group], newer, 'cde')).toEqual([{ group: 1, node: 'a' }]);
  });

  test('[R7] a group that has a majority by its own configuration is left alone', () => {
    // The record names whom it shall have; c has only begun to learn.
    const record = groupOf(1, 'cde', 'ab');
    const old = configOf(1, 'abd', '', 'c');
    const has = ['a', 'b', 'c'].map((node) => ({ node, config: old }));
    expect(plan([record], has, 'de')).toEqual([]);
    // Not so in the middle of a change: both halves decide.
    const joint = has.map(({ node }) => ({ node, config: configOf(1, 'cde', 'abd') }));
    expect(plan([record], joint, 'de')).toEqual([{ group: 1, node: 'a' }]);
  });

  test('[R7] one that is fetching its state goes on with nothing, and votes all the same', () => {
    const three = configOf(1, 'abc');
    const has = [
      { node: 'a', config: three, index: 9, isWhole: false },
      { node: 'b', config: three },
    ];
    expect(plan([groupOf(1, 'abc')], has, 'c')).toEqual([]);
    const five = has.map((one) => ({ ...one, config }));
    expect(plan([group], five, 'cde')).toEqual([{ group: 1, node: 'b' }]);
  });

  test('[R7] [L2] one in quarantine neither votes nor goes on', () => {
    const three = configOf(1, 'abc');
    const has = [
      { node: 'a', config: three, index: 9, mayVote: false },
      { node: 'b', config: three },
    ];
    expect(plan([groupOf(1, 'abc')], has, 'c')).toEqual([{ group: 1, node: 'b' }]);
    const both = has.map((one) => ({ ...one, mayVote: false }));
    expect(plan([groupOf(1, 'abc')], both, 'c')).toMatch(/what is left of group 1 is damaged/);
  });

  test('[R7] one that goes on by itself already does so, whoever has learned its log meanwhile', () => {
    const alone = configOf(1, 'b', '', 'ac');
    const has = ['a', 'b'].map((node) => ({ node, term: 3, config: alone }));
    expect(plan([groupOf(1, 'abc')], has, 'c')).toEqual([{ group: 1, node: 'b' }]);
  });

  test('[R7] it also does so if a replica has returned whose log is longer, and whose old members would be a majority', () => {
    const has = [
      { node: 'a', term: 3, config: configOf(1, 'abc') },
      { node: 'b', term: 2, config: configOf(1, 'b') },
    ];
    expect(plan([groupOf(1, 'abc')], has, 'c')).toEqual([{ group: 1, node: 'b' }]);
  });

  test('[R7] groups of which nothing is left stop it, those that have lost nothing do not matter', () => {
    const two = configOf(2, 'ab');
    const other = { group: 2, node: 'a', config: two };
    expect(plan([group, groupOf(2, 'ab')], [other], 'cde')).toMatch(/of group 1 nothing is left/);
    const has = [{ node: 'a', config }];
    expect(plan([group, groupOf(2, 'ab')], has, 'cde')).toEqual([{ group: 1, node: 'a' }]);
  });
});

test('[R7] giving up nodes needs all others, by the newest roster that any of them has', async () => {
  const old = rosterOf([groupOf(1, 'abd')], ['a', 'b', 'd']);
  const newer = rosterOf([groupOf(1, 'abcde')], NODES, 2);
  const has = ['a', 'b', 'c'].map((node) => ({ node, config: configOf(1, 'abcde') }));
  const surveys = surveysOf(newer, has, 'abc');
  surveys.set('a', { roster: old, replicas: surveys.get('a')?.replicas ?? [], levels: LEVELS });
  const early = () => Promise.reject(new Error('nothing may be done yet'));
  const host: RescueHost = {
    roster: old,
    connected: () => [],
    startedAt: Number.NEGATIVE_INFINITY,
    attempt: 'first',
    commandBytesMax: 1_000_000,
    clock: waitingClock(0).clock,
    inventory: early,
    command: early,
    rescue: early,
    isHeard: (node) => Promise.resolve(surveys.has(node)),
    survey: (node) => Promise.resolve(surveys.get(node)),
  };
  expect(await forgetNodes(host, ['d'], { loseData: true })).toEqual({
    kind: 'refused',
    reason: 'node e does not answer: start it first, or forget it as well',
  });
});
