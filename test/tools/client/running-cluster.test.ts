import { expect, test } from 'vitest';
import type { NodeList } from '../../../src/tools/client/node-list.ts';
import { PoolMember } from '../../../src/tools/client/pool-member.ts';
import { nextFounder, RunningCluster } from '../../../src/tools/client/running-cluster.ts';

/** The answer to the last probe of an address. `unprobed` has had none yet. */
type Answer = NodeList | 'down' | 'no-list' | 'unprobed';
/** Keyed by host names, of which the first is the endpoint. Those that begin with `+` are no seeds. */
type Answers = Readonly<Record<string, Answer>>;

/** The list of a node of a, b and c, which are listed at hosts of these names. A copy or a restart has another `run`. */
function listOf(node: string, run: number, { cluster = 'ours', hasPeers = true } = {}): NodeList {
  const names = [...'abc'];
  const isUp = (name: string) => name === node || hasPeers;
  const nodes = names.map((name) => ({ name, address: `${name}:1`, zone: '', ready: isUp(name) }));
  const peers = names.filter((name) => name !== node && hasPeers).map((name) => name + run);
  return {
    cluster,
    node,
    nodes,
    process: node + run,
    peers,
    region: '',
    level: 8,
    hedgeWrites: true,
  };
}

const [A, B, C] = [listOf('a', 1), listOf('b', 1), listOf('c', 1)];
const [A2, B2, C2] = [listOf('a', 2), listOf('b', 2), listOf('c', 2)];
const alone = (node: string, run: number) => listOf(node, run, { hasPeers: false });
const foreign = (node: string, hasPeers = true) => listOf(node, 3, { cluster: 'theirs', hasPeers });

/** The pool has followed the first list among the answers `before`, and now has the others. */
function decide(before: Answers | undefined, now: Answers): string {
  const members = Object.keys(now).map(
    (host) => new PoolMember(new URL(`http://${host.replace('+', '')}:1`), !host.startsWith('+')),
  );
  const take = (answers: Answers) => {
    for (const [i, host] of Object.keys(now).entries()) {
      const [member, answer = 'unprobed'] = [members[i] as PoolMember, answers[host]];
      member.wasProbed = answer !== 'unprobed';
      member.state = answer === 'down' ? 'down' : 'up';
      if (answer !== 'down') member.setList(typeof answer === 'string' ? undefined : answer);
    }
  };
  take(before ?? {});
  const first = members.find(({ list }) => list);
  const current = first?.list && new RunningCluster(first, first.list);
  current?.update(members);
  take(now);
  current?.update(members);
  const { founder, reason } = nextFounder(current, members, members[0]?.state === 'down');
  return `${founder?.url.hostname ?? 'stays'}: ${reason}`;
}

const ALL = { a: A, '+b': B, '+c': C };

// biome-ignore format: a table
const CASES: readonly (readonly [string, Answers | undefined, Answers, string])[] = [
  ['the endpoint shows its first list', undefined, { a: A, b: foreign('b') }, 'a: endpoint-decides'],
  ['the endpoint shows its first list, without peers', undefined, { a: alone('a', 1) }, 'a: endpoint-decides'],
  ['the endpoint leads to another cluster', ALL, { ...ALL, a: foreign('a') }, 'a: endpoint-decides'],
  ['the endpoint leads to a lone node of another cluster', ALL, { ...ALL, a: foreign('a', false) }, 'a: endpoint-decides'],
  ['the endpoint leads to a working copy', ALL, { ...ALL, a: A2 }, 'a: endpoint-decides'],

  ['nothing has changed', ALL, ALL, 'stays: cluster-responds'],
  ['the endpoint has restarted, and has no peers yet', ALL, { ...ALL, a: alone('a', 2) }, 'stays: cluster-responds'],
  ['the endpoint is down, and a seed leads to a copy', { a: A, '+c': C }, { a: 'down', b: B2, '+c': C }, 'stays: cluster-responds'],

  ['a seed lists the endpoint, which has not answered yet', undefined, { a: 'unprobed', b: B }, 'b: endpoint-has-no-list'],
  ['a seed with peers and one without list the endpoint', undefined, { a: 'down', b: alone('b', 1), c: C }, 'c: endpoint-has-no-list'],
  ['a seed does not list the endpoint, which has not answered yet', undefined, { balancer: 'unprobed', b: B }, 'stays: endpoint-has-no-list'],
  ['a seed does not list the endpoint, which is another service', undefined, { balancer: 'no-list', b: B }, 'stays: endpoint-has-no-list'],
  ['a copy lists the endpoint, but is at another address', undefined, { a: 'unprobed', copy: B2 }, 'stays: endpoint-has-no-list'],
  ['the endpoint is down, and a seed has not answered yet', undefined, { balancer: 'down', b: B, c: 'unprobed' }, 'stays: endpoint-has-no-list'],
  ['the endpoint is down, and most seeds agree', undefined, { balancer: 'down', copy: A2, b: B, c: C }, 'b: endpoint-has-no-list'],
  ['the endpoint is down, and the seeds tie', undefined, { balancer: 'down', x: foreign('a'), b: B }, 'stays: endpoint-has-no-list'],
  ['the endpoint is down, and most seeds are copies', undefined, { a: 'down', x: A2, y: C2, b: B }, 'b: endpoint-has-no-list'],

  ['a copy has stood in, until a seed lists the endpoint', { copy: C2 }, { a: 'down', copy: C2, b: B }, 'b: seed-lists-endpoint'],
  ['a seed that lists the endpoint has stood in, and another one disagrees', { b: B }, { a: 'down', b: B, c: C2 }, 'stays: cluster-responds'],

  ['the endpoint is cut off, and a seed has peers', { a: alone('a', 2) }, { a: alone('a', 2), b: B }, 'b: seed-has-peers'],
  ['the endpoint is cut off, and a seed belongs to another cluster', { a: alone('a', 2) }, { a: alone('a', 2), b: foreign('b') }, 'stays: no-successor'],
  ['all have restarted, and a known seed is back', { balancer: A, b: B }, { balancer: 'down', b: B2 }, 'b: seed-has-peers'],
  ['all have restarted, and a new seed lists the endpoint', { a: A }, { a: 'down', b: B2 }, 'b: seed-has-peers'],
  ['all have restarted, and a known seed is back without peers', { a: A, b: B }, { a: 'down', b: alone('b', 2) }, 'stays: no-successor'],
  ['all are down but a seed that was never admitted', { a: A, copy: B2 }, { a: 'down', copy: B2 }, 'stays: no-successor'],

  ['all have restarted, and most known addresses are back', ALL, { a: 'down', '+b': B2, '+c': C2 }, 'b: majority-restarted'],
  ['all have restarted, and one known address is back', ALL, { a: 'down', '+b': B2, '+c': 'down' }, 'stays: no-successor'],
  ['most known addresses lead to different copies', ALL, { a: 'down', '+b': B2, '+c': listOf('c', 4) }, 'stays: no-successor'],
  ['most known addresses lead to another cluster', ALL, { a: 'down', '+b': foreign('b'), '+c': foreign('c') }, 'stays: no-successor'],
  ['most addresses lead to a copy, and were never admitted', { a: A }, { a: 'down', '+b': B2, '+c': C2 }, 'stays: no-successor'],
];

test.each(CASES)('[FO2] %s', (_, before, now, decision) => {
  expect(decide(before, now)).toBe(decision);
});
