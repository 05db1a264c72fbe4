import type { Mutant } from './mutant.ts';

const file = 'test/worlds/quiet-links.test.ts';
const LINK = 'test/cluster/wire/link.test.ts';

/** Mistakes of quiet links, and of passing on the cluster record. */
export const QUIET_LINK_MUTANTS: readonly Mutant[] = [
  {
    name: 'a node ignores what a lookout reports',
    rule: 'R13',
    file: 'cluster/wire/quiet-links.ts',
    from: 'this.#links.get(name)?.doubt(silentMs);',
    to: ';',
    test: { file, name: 'all nodes learn of a dead one' },
  },
  {
    name: 'the silence of a quiet link counts from the report of a lookout',
    rule: 'R13',
    file: 'cluster/wire/link.ts',
    from: 'Math.min(silentMs, LINK_SILENCE_MS - KEEP_ALIVE_MS)',
    to: '0',
    test: { file, name: 'all nodes learn of a dead one' },
  },
  {
    name: 'links stay quiet without a lookout',
    rule: 'R13',
    file: 'cluster/wire/quiet-links.ts',
    from: ' || isAlone;',
    to: ';',
    test: { file, name: 'cut off from all nodes of the controller' },
  },
  {
    name: 'a lookout does not report a connection that was reset',
    rule: 'R13',
    file: 'cluster/wire/peers.ts',
    from: 'this.#quiet.report(name, 0);',
    to: '',
    test: { file, name: 'restarts at once after a power cut' },
  },
  {
    name: 'a node finds its cut links one by one',
    rule: 'R13',
    file: 'cluster/wire/peers.ts',
    from: 'if (isUnexpected) this.#quiet.doubtAll(silentMs);',
    to: '',
    test: { file, name: 'the first request on a quiet link' },
  },
  {
    name: 'a quiet link accepts a frame of any age',
    rule: 'S9',
    file: 'cluster/wire/quiet-agreement.ts',
    from: 'return pausedMs > LINK_TIMEOUT_MS;',
    to: 'return false;',
    test: { file: LINK, name: 'gets a request that was held up' },
  },
  {
    name: 'only the first node passes on the cluster record',
    rule: 'C7',
    file: 'cluster/node/members/formation.ts',
    from: 'if (name !== undefined) send(name, this.#record);',
    to: '',
    test: { file, name: 'if the first one dies' },
  },
];
