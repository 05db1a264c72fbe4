import { sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { ClusterNode } from '../systems/cluster.ts';
import { between } from './load/summary.ts';
import { STAGE } from './options.ts';
import { onStage, printPhase, printPhaseHeader, progress, type Stage, secondsOf } from './stage.ts';

const BEFORE_SECONDS = 4;
const POLL_MS = 500;
/** A replica counts as caught up if it lacks no more than the writes of this time, in seconds. */
const LAG_SECONDS = 0.1;
const GROUPS = 3;
const TARGET_SECONDS = 30;
const GIVE_UP_SECONDS = 45;

export const away: Scenario<typeof STAGE> = {
  about:
    'One node is away under writes at half of the capacity. It should catch up in all groups within 30 s of its start, while 80 % of the load is served.',
  defaults: { ...STAGE, items: 100_000, size: 8192, seconds: 60 },
  tiny: ['--items 200 --size 256 --seconds 1 --connections 4'],
  play: onStage(perform),
};

async function perform(stage: Stage): Promise<void> {
  const { cluster, options, targets } = stage;
  const [first, second, victim] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const ports = [first.port, second.port];
  const keys = { order: 'random', first: 0, count: options.items } as const;
  const full = stage.load('put', keys, { kind: 'full' }, options.connections, ports);
  const perSecond = options.share * (await stage.capacityOf(full));
  const steady = { ...full, pace: { kind: 'paced', perSecond } } as const;
  const run = await stage.play('load', steady, BEFORE_SECONDS);

  await cluster.kill(victim);
  await secondsOf(run, BEFORE_SECONDS + options.seconds);
  const returned = run.seconds.length;
  cluster.startNode(victim);
  const startedAt = performance.now();
  const lagMax = Math.max(10, (LAG_SECONDS * perSecond) / GROUPS);
  let tookSeconds = 0;
  for (let lag = Number.POSITIVE_INFINITY; lag > lagMax && tookSeconds < GIVE_UP_SECONDS; ) {
    await sleep(POLL_MS);
    lag = await cluster.lagOf(victim, first);
    tookSeconds = (performance.now() - startedAt) / 1000;
    progress(`${victim.name} lacks up to ${lag} entries of a group`);
  }
  await run.stop();

  const during = between(run, returned);
  printPhaseHeader();
  printPhase('before', between(run, 1, BEFORE_SECONDS));
  printPhase('away', between(run, BEFORE_SECONDS, returned));
  printPhase(`catching up, by ${cluster.snapshotsOf(victim)} snapshots`, during);
  targets.atMost('caught up in all groups within', tookSeconds, TARGET_SECONDS, 's', 1);
  const served = Math.round((100 * during.perSecond) / perSecond);
  targets.atLeast('part of the load that was served meanwhile', served, 80, '%');
  targets.atMost('longest gap meanwhile', during.gapMs, 1000, 'ms');
}
