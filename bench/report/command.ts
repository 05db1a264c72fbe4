import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { EXIT } from '../harness/exit-codes.ts';
import { namesOf, someOf } from '../harness/options.ts';
import { TREE } from '../harness/run.ts';
import type { Scenario } from '../harness/scenario.ts';
import { publish } from './publish.ts';

/** The run that measures each part of docs/benchmarks.json. The last five make the table of features. */
export const PARTS = {
  requests: 'bench requests --vs etcd --seconds 2',
  ycsb: 'bench requests --ycsb --keys 50000 --seconds 2',
  steady: 'bench steady',
  'scale-out': 'bench scale-out --warm-up 40',
  'sick-node':
    'soak sick-node --rows killed,frozen,delay --via direct,client,haproxy,etcd --times 1',
  large: 'bench bulk-large --items 2000000',
  bulk: 'bench bulk --vs mongodb --rounds 1',
  writes: 'bench writes --rows put,recovery,stream,indexes,all --warm-up 8',
  indexes: 'bench indexes --rows count --seconds 2',
  transactions: 'bench transactions --seconds 1 --keys 30000 --connections 64 --warm-up 4',
  protection: 'bench protection --rows get,get-any --seconds 4 --rounds 3 --warm-up 8',
  replicas: 'bench replicas --warm-up 30 --rounds 5 --seconds 5',
};

const DEFAULTS = { parts: someOf(namesOf(PARTS)), rewrite: false };

export const report: Scenario<typeof DEFAULTS> = {
  about:
    'Measures and writes [the figures of the manual](#the-report). Each part needs what its own run needs.',
  defaults: DEFAULTS,
  tiny: ['--rewrite'],
  async play({ options, checks }) {
    for (const part of options.rewrite ? [] : options.parts) {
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
