import type { Mutant } from './mutant.ts';

const file = 'test/worlds/replacement.test.ts';

/** Mistakes of nodes that start with empty directories. */
export const REPLACEMENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'the first nodes form a cluster without an answer from the others',
    rule: 'C7',
    file: 'cluster/node/members/cluster-discovery.ts',
    from: ".filter((one) => one !== 'self');",
    to: ".filter((one) => one !== 'self').filter((one) => one);",
    test: { file, name: 'form no second cluster' },
  },
  {
    name: 'a node that has asked nobody forms a cluster',
    rule: 'C7',
    file: 'cluster/node/members/cluster-discovery.ts',
    from: 'this.solitude !== undefined || ',
    to: '',
    test: { file, name: 'the emptied founder' },
  },
  {
    name: 'a replacement trusts the voters of the map',
    rule: 'C18',
    file: 'state/controller/placement/replacement.ts',
    from: 'plans.get(group.id) !== group.plan',
    to: 'plans.size < 0',
    test: { file, name: 'an earlier lost voter' },
  },
  {
    name: 'a node is replaced that only the leader does not hear',
    rule: 'C18',
    file: 'cluster/node/members/replacer.ts',
    from: 'for (const { name } of heard) placer.onHeard(name);',
    to: '',
    test: { file, name: 'evicts no member' },
  },
  {
    name: 'a claim counts however late it arrives',
    rule: 'C18',
    file: 'cluster/node/members/replacer.ts',
    from: ' && ageMs < TICKET_MS',
    to: '',
    test: { file, name: 'after its process has ended' },
  },
];
