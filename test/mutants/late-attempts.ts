import type { Mutant } from './mutant.ts';

const file = 'test/worlds/late-attempts.test.ts';

/** Mistakes that let an attempt take effect after its retry. */
export const LATE_ATTEMPT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a group executes an attempt whose retry it remembers',
    rule: 'S8',
    file: 'state/store/commands/write.ts',
    from: "if (isRetried) return refused(group, 'superseded');",
    to: '',
    test: { file, name: 'changes nothing after a restart' },
  },
  {
    name: 'the controller executes a retry whose first attempt has left a receipt',
    rule: 'S10',
    file: 'state/controller/controller-machine.ts',
    from: "if (receipt) return { outcome: { kind: 'repeated', receipt } };",
    to: '',
    test: { file: 'test/worlds/table-retries.test.ts', name: 'gets the first response' },
  },
  {
    name: 'a commit does not remember that it was a retry',
    rule: 'S8',
    file: 'state/store/transactions/commit.ts',
    from: 'if (token.retry) group.retried.add(token.retry, place, group.extra);',
    to: '',
    test: { file, name: 'changes nothing after a restart' },
  },
  {
    name: 'the tokens of retried calls stay behind when a shard moves',
    rule: 'S8',
    file: 'state/store/sections/client-answers.ts',
    from: 'group[kind].adopt(pieces, state, writes);',
    to: "if (kind !== 'retried') group[kind].adopt(pieces, state, writes);",
    test: { file, name: 'changes nothing after a restart' },
  },
  {
    name: 'a frozen node executes the requests in its sockets',
    rule: 'S9',
    file: 'cluster/router/fence.ts',
    from: 'this.#epoch++;',
    to: '',
    test: { file, name: 'only that node closes its connections' },
  },
  {
    name: 'a node trusts its own clocks to show a freeze',
    rule: 'S9',
    file: 'cluster/node/time/cluster-clock.ts',
    from: 'this.onMissed(peerTime - own);',
    to: '',
    test: { file, name: 'suspended with all clocks' },
  },
];
