import type { Mutant } from './mutant.ts';

const file = 'test/worlds/trusted-advice.test.ts';

/** Mistakes in what the product tells an operator, which the operator who believes it must find. */
export const ADVICE_MUTANTS: readonly Mutant[] = [
  {
    name: 'voters that the map has forgotten are left out',
    rule: 'O8',
    file: 'cluster/node/hosting/majority.ts',
    from: 'members.map(voterOf)',
    to: 'members.filter(({ id }) => names.nodeOf(group, id)).map(voterOf)',
    test: { file, name: 'after their replacement' },
  },
  {
    name: 'voters that no leader has named are taken as complete',
    rule: 'O8',
    file: 'cluster/node/quorum/quorum.ts',
    from: 'if (quorum.isCertain) return spare;',
    to: 'return spare;',
    test: { file: 'test/cluster/node/quorum.test.ts', name: 'voters that no leader has named' },
  },
  {
    name: 'voters need not reach each other',
    rule: 'O8',
    file: 'cluster/node/quorum/quorum.ts',
    from: 'spare < 0 || cuts.length === 0',
    to: 'true',
    test: { file, name: 'do not reach each other' },
  },
  {
    name: 'a node that is cut off takes its groups for stopped',
    rule: 'O9',
    file: 'cluster/service/catch-up-check.ts',
    from: 'wasReady && this.#node.isReady',
    to: 'true',
    test: { file, name: 'cut off during its copy' },
  },
  {
    name: 'a replaced node does not wait for its lost voters to leave',
    rule: 'O9',
    file: 'cluster/service/catch-up-check.ts',
    from: '(changing ? id : [])',
    to: '[]',
    test: { file, name: 'returns empty' },
  },
  {
    name: 'a host has caught up without one of its members',
    rule: 'O9',
    file: 'cluster/service/catch-up-check.ts',
    from: 'if (replicas.some(isAbsent) || leaving.some(isAbsent)) return true;',
    to: '',
    test: { file, name: 'without one of its members' },
  },
  {
    name: 'only large groups wait for a majority of their next voters',
    rule: 'R7',
    file: 'cluster/group/membership.ts',
    from: '< majority(voters))',
    to: '< majority(voters) && incoming.length > 3)',
    test: { file, name: 'drained while another one is down' },
  },
  {
    name: 'a replacement counts a node that has lost its directory',
    rule: 'C18',
    file: 'cluster/node/members/replacer.ts',
    from: '(canAcknowledge(one) ? [] : one.name)',
    to: '[]',
    test: { file, name: 'without its mount' },
  },
];
