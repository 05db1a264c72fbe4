import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { EXIT } from '../harness/exit-codes.ts';
import { namesOf, someOf } from '../harness/options.ts';
import { MACHINE, TREE } from '../harness/run.ts';
import type { Scenario } from '../harness/scenario.ts';
import { publish, readReport } from './publish.ts';
import type { Published } from './report.ts';

/**
 * The run that measures each part of docs/benchmarks.json. The last five make the table of features. Rates of writes get long turns, since
 * short ones leave flushes to the pauses.
 */
export const PARTS = {
  requests: 'bench requests --vs etcd --seconds 4 --turn-ms 4000 --rounds 5 --warm-up 60',
  steady: 'bench steady --rows put --rates 200 --seconds 3 --rounds 3 --warm-up 40',
  ycsb: 'bench requests --ycsb --actions ycsb-a,ycsb-b,ycsb-e --keys 20000 --seconds 4 --turn-ms 4000 --rounds 3 --warm-up 25',
  suite: 'bench suite --rows items,mixed --rounds 3',
  'scale-out': 'bench scale-out --no-etcd --rounds 3 --warm-up 50',
  'sick-node': 'soak sick-node --rows killed,frozen,delay --via client,haproxy,etcd --times 1',
  large: 'bench bulk-large --items 1000000',
  writes:
    'bench writes --rows put,recovery,stream,indexes,all --keys 10000 --seconds 4 --turn-ms 4000 --rounds 3 --warm-up 90',
  indexes: 'bench indexes --rows count --seconds 4 --turn-ms 4000 --rounds 3',
  transactions:
    'bench transactions --items 2,25 --connections 64 --keys 30000 --seconds 1 --rounds 3 --warm-up 60',
  protection: 'bench protection --rows get --seconds 2 --rounds 3 --warm-up 60',
  replicas: 'bench replicas --seconds 2 --rounds 3 --warm-up 40',
};

/** A change to these files can change the figures. They are given as Git pathspecs. */
const MEASURED_PATHS = ['src', 'bench', ':!bench/report', ':!bench/README.md'];

const DEFAULTS = { parts: someOf(namesOf(PARTS), []), rewrite: false };

export const report: Scenario<typeof DEFAULTS> = {
  about:
    'Measures and writes [the figures of the manual](#the-report). Each part needs what its own run needs.',
  defaults: DEFAULTS,
  tiny: ['--rewrite'],
  async play({ options, checks }) {
    const stored = readReport(TREE);
    const missing = () => namesOf(PARTS).filter((part) => !isCurrent(PARTS[part], stored[part]));
    const parts = options.rewrite ? [] : options.parts.length > 0 ? options.parts : missing();
    for (const [i, part] of parts.entries()) {
      console.log(`\n[${process.uptime().toFixed(0)} s] ${part}, part ${i + 1} of ${parts.length}`);
      const [script, ...args] = PARTS[part].split(' ');
      const program = join(TREE, 'bench', script === 'soak' ? 'soak' : '', 'main.ts');
      const all = [...process.execArgv, program, ...args, '--publish', part];
      const { status } = spawnSync(process.execPath, all, { stdio: 'inherit' });
      // This lets a signal that has ended the part end this run, too.
      await new Promise(setImmediate);
      checks.equal(`${part} is published`, Number(status === 0 || status === EXIT.missed), 1);
    }
    publish(TREE, {});
  },
};

/** Whether stored figures come from this command, this machine, this Node.js and the present code, so that a report need not measure them again. */
export function isCurrent(
  command: string,
  stored: Published | undefined,
  hasPresentSource = isUnchangedSince,
): boolean {
  return (
    stored?.command === `npm run ${command.replace(' ', ' -- ')}` &&
    stored.versions['Node.js'] === process.versions.node &&
    stored.machine === MACHINE &&
    stored.commit !== undefined &&
    hasPresentSource(stored.commit)
  );
}

/** Git does not know a commit that was recorded "with changes". */
function isUnchangedSince(commit: string): boolean {
  const args = ['-C', TREE, 'diff', '--quiet', '--end-of-options', commit, '--', ...MEASURED_PATHS];
  return spawnSync('git', args).status === 0;
}
