import type { Mutant } from './mutant.ts';

/** These are looked for in worlds whose clocks, store and directories are wrong. */
export const OUTSIDE_MUTANTS: readonly Mutant[] = [
  {
    name: 'outside: of two clocks that disagree, the earlier one counts',
    rule: 'Y5',
    file: 'cluster/node/time/cluster-clock.ts',
    from: 'if (late - early <= JUMP_MS) return early;',
    to: 'if (late >= early) return early;',
  },
  {
    name: 'outside: groups are not rewound',
    rule: 'P17',
    file: 'state/store/commands/close-timestamp.ts',
    from: 'if (rewinds) group.journal.clock.rewind();',
    to: 'void rewinds;',
  },
  {
    name: 'outside: the times that a jump has skipped are offered',
    rule: 'P17',
    file: 'cluster/jobs/backups/archiver.ts',
    from: 'gaps: [...jumps, ...ahead],',
    to: 'gaps: [],',
  },
  {
    name: 'outside: a gap ends before the timestamps that a group will still count up',
    rule: 'P17',
    file: 'cluster/jobs/backups/archive-time.ts',
    from: 'const CHANGES_PER_TIMESTAMP = 1 / 4;',
    to: 'const CHANGES_PER_TIMESTAMP = 0;',
    test: {
      file: 'test/worlds/wrong-clocks.test.ts',
      name: 'offers no time before the clock has caught up',
    },
  },
  {
    name: 'outside: the schedule waits for the time of a wrong clock',
    rule: 'P17',
    file: 'state/controller/backups/backups.ts',
    from: 'return dueAt <= time || isMisdated(map, time);',
    to: 'return dueAt <= time;',
  },
  {
    name: 'outside: copied directories are taken for the original',
    rule: 'P19',
    file: 'cluster/jobs/backups/claim-keeper.ts',
    from: 'const isCopy = await this.#isCopy();',
    to: 'const isCopy = false;',
  },
  {
    name: 'outside: a base that is damaged stays in its index',
    rule: 'P20',
    file: 'cluster/backups/archive-index.ts',
    from: 'index.bases.filter((base) => base.owner !== owner);',
    to: 'index.bases;',
  },
  {
    name: 'outside: a base begins before changes whose successors were skipped',
    rule: 'P5',
    file: 'cluster/backups/archive-index.ts',
    from: 'skippedTo <= after);',
    to: 'skippedTo > 0);',
    test: { file: 'test/worlds/skipped-records.test.ts', name: 'no older record left over' },
  },
  {
    name: 'outside: a base begins before the groups know which records were skipped',
    rule: 'P5',
    file: 'cluster/jobs/backups/archive-round.ts',
    from: 'isComplete && isSkipDurable',
    to: 'isComplete',
    test: { file: 'test/worlds/skipped-records.test.ts', name: 'after a crash' },
  },
];
