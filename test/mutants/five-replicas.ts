import type { Mutant } from './mutant.ts';

const file = 'test/worlds/five-replicas.test.ts';

/** Mistakes that only groups of more than three replicas show. */
export const FIVE_REPLICA_MUTANTS: readonly Mutant[] = [
  {
    name: 'two of five are a majority',
    worlds: 'five',
    nodes: 5,
    rule: 'R2',
    file: 'raft/quorum.ts',
    from: 'return (members.length >> 1) + 1;',
    to: 'return members.length === 5 ? 2 : (members.length >> 1) + 1;',
  },
  {
    name: 'a group shrinks to replicas of which most are gone',
    rule: 'C16',
    file: 'cluster/group/membership.ts',
    from: 'voters.filter(({ id }) => canVote(id)).length < majority(voters)',
    to: 'false',
    test: { file, name: 'two of the three that are to stay' },
  },
  {
    name: 'a failover waits for the turn of a follower that is gone',
    rule: 'C16',
    file: 'raft/election.ts',
    from: "if (core.role.name === 'follower') core.electionTimeout -= turnTicks(core);",
    to: '',
    test: { file, name: 'any two of five' },
  },
];
