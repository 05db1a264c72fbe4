import type { Mutant } from './mutant.ts';

/** Mistakes in admission. They are tried in worlds with large items. */
export const NEIGHBOUR_MUTANTS: readonly Mutant[] = [
  {
    name: 'neighbours: the log takes any amount of work',
    rule: 'Q1',
    file: 'cluster/node/data/work-window.ts',
    from: 'const WINDOW_MAX = 2 * 1024 * 1024;',
    to: 'const WINDOW_MAX = Number.POSITIVE_INFINITY;',
  },
  {
    name: 'neighbours: a write counts by the size of its command',
    rule: 'Q1',
    file: 'state/store/write-cost.ts',
    from: 'if (!isParsed && !item.isJournaled) continue;',
    to: 'continue;',
  },
  {
    name: 'neighbours: all tables wait in one queue',
    rule: 'Q1',
    file: 'cluster/node/data/proposer.ts',
    from: '.submit(queue, {',
    to: '.submit(0, {',
  },
  {
    name: 'neighbours: the limit of the outbox ignores the table',
    rule: 'Q1',
    file: 'cluster/node/data/backlogs.ts',
    from: '= outbox.sizeOf(table);',
    to: '= outbox.size;',
  },
  {
    name: 'neighbours: the limit of stored responses ignores the table',
    rule: 'Q1',
    file: 'cluster/node/data/backlogs.ts',
    from: 'if (retainedBytes < RETAINED_BYTES_MIN) return false;',
    to: '',
  },
  {
    name: 'neighbours: an idle router does not release its responses',
    rule: 'S1',
    file: 'cluster/router/response-release.ts',
    from: 'if (debt && debt.bytes >= UNRELEASED_BYTES_MAX) this.#send(session, debt);',
    to: '',
  },
];
