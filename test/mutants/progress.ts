import type { Mutant } from './mutant.ts';

/** Work that starves under load, and that is done as soon as the clients stop. */
export const PROGRESS_MUTANTS: readonly Mutant[] = [
  {
    name: 'starvation: the index feeder returns to skipped changes only when no newer one waits',
    rule: 'Q3',
    file: 'cluster/jobs/indexes/outbox-cursor.ts',
    from: 'const LIMITS = { retryMs: 500, passFactor: 2 };',
    to: 'const LIMITS = { retryMs: Infinity, passFactor: Infinity };',
    worlds: 'steady',
  },
  {
    name: 'starvation: expiry waits as long as clients keep the indexes behind',
    rule: 'Q3',
    file: 'cluster/jobs/indexes/outbox-share.ts',
    from: 'return !isBehind || this.#credit > 0;',
    to: 'return !isBehind;',
    test: { file: 'test/worlds/expiry.test.ts', name: 'while clients keep the global indexes' },
  },
  {
    name: 'starvation: clients are throttled for a sick follower',
    rule: 'F45',
    file: 'cluster/group/follower-flow-control.ts',
    from: 'this.#isSick(id)',
    to: 'false',
    test: { file: 'test/worlds/sick-nodes.test.ts', name: 'not throttled for a sick follower' },
  },
  {
    name: 'starvation: applying gets 5 ms of a turn, however long the rest takes',
    rule: 'E9',
    file: 'cluster/group/apply-slice.ts',
    from: 'this.#elapsedMs > this.#limitMs',
    to: 'this.#elapsedMs > SLICE_MS',
    test: { file: 'test/cluster/node/turn.test.ts', name: 'applying keeps up' },
  },
];
