import { loadOf, quiet } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import { STAGE } from './options.ts';
import { onStage, type Stage } from './stage.ts';

const LIMIT_PERCENT = 3;

export const idle: Scenario<typeof STAGE> = {
  about: 'Three nodes get no requests. Each should take less than 3 % of one core.',
  defaults: { ...STAGE, seconds: 60 },
  tiny: ['--items 200 --seconds 2'],
  play: onStage(perform),
};

async function perform(stage: Stage): Promise<void> {
  const { cluster, options, targets } = stage;
  await stage.fill(0, options.items);
  const pids = cluster.pids;
  await quiet(pids);
  const loads = await Promise.all(pids.map((pid) => loadOf([pid], 1000 * options.seconds)));
  for (const [i, load] of loads.entries())
    targets.atMost(`n${i + 1}, idle: of one core`, 100 * load, LIMIT_PERCENT, '%', 2);
}
