import type { Options } from '../harness/options.ts';
import { sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { ClusterNode } from '../systems/cluster.ts';
import { between } from './load/summary.ts';
import { STAGE } from './options.ts';
import { onStage, printPhase, printPhaseHeader, progress, type Stage, secondsOf } from './stage.ts';

const BASE_ITEMS_MAX = 10_000;
const WARM_UP_SECONDS = 3;
const POLL_MS = 50;
/**
 * Under load a replica is always some entries behind. It counts as caught up if it lacks no more than this part of the load, in seconds.
 */
const LAG_SECONDS = 0.1;
const GIVE_UP_SECONDS = 180;
const GROUPS = 3;
/** This log is too short for 200 000 items, so that the nodes have to send snapshots. */
const SHORT_LOG = ['--log-segment', '8'];

const DEFAULTS = { ...STAGE, items: 200_000, seconds: 15, 'by-log': false };

export const catchUp: Scenario<typeof DEFAULTS> = {
  about:
    'Items are written while a node is down, and it returns under load. It must catch up by snapshots, or `--by-log`. Meanwhile no gap should exceed 1 s, and the p99 should at most double.',
  defaults: DEFAULTS,
  tiny: ['--by-log --items 500 --seconds 1 --connections 4'],
  play: onStage(perform, ({ options }) => ({ flags: options['by-log'] ? [] : SHORT_LOG })),
};

async function perform(stage: Stage<Options<typeof DEFAULTS>>): Promise<void> {
  const { cluster, options, checks, targets } = stage;
  const [first, second, victim] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const ports = [first.port, second.port];
  const count = await stage.fill(0, Math.min(BASE_ITEMS_MAX, options.items));
  const keys = { order: 'random', first: 0, count } as const;
  const atWork = (perSecond: number) =>
    stage.load('mix', keys, { kind: 'paced', perSecond }, options.connections, ports);
  const full = stage.load('mix', keys, { kind: 'full' }, options.connections, ports);
  const capacity = await stage.capacityOf(full);
  const perSecond = options.share * capacity;

  const run = await stage.play('load', atWork(perSecond), WARM_UP_SECONDS + options.seconds);
  const began = run.seconds.length;
  await cluster.kill(victim);
  progress(`${victim.name} is killed`);
  const filler = stage.newLoader('load generator of the fill');
  const written = await stage.fill(count, options.items, ports, filler);
  await secondsOf(run, run.seconds.length + WARM_UP_SECONDS);
  const restarted = run.seconds.length;
  cluster.startNode(victim);
  const startedAt = performance.now();
  progress(`${victim.name} is started again`);

  const lagMax = Math.max(10, (LAG_SECONDS * perSecond) / GROUPS);
  const limit = startedAt + 1000 * GIVE_UP_SECONDS;
  const isCaughtUp = () => cluster.lagOf(victim, first).then((lag) => lag <= lagMax);
  while (!(await isCaughtUp()) && performance.now() < limit) await sleep(POLL_MS);
  const tookSeconds = (performance.now() - startedAt) / 1000;
  await secondsOf(run, run.seconds.length + 1);
  const caughtUp = run.seconds.length;
  await secondsOf(run, caughtUp + options.seconds);
  await run.stop();

  const before = between(run, WARM_UP_SECONDS, began);
  const during = between(run, restarted, caughtUp);
  printPhaseHeader();
  printPhase('before', before);
  printPhase('killed; items are written', between(run, began, restarted));
  printPhase('catching up', during);
  printPhase('after', between(run, caughtUp, caughtUp + options.seconds));
  const snapshots = cluster.snapshotsOf(victim);
  console.log(
    `\n${written} items were written while ${victim.name} was away. It had caught up (within ${lagMax.toFixed(0)} entries) ${tookSeconds.toFixed(1)} s after its start, ` +
      `by ${snapshots} snapshots`,
  );
  checks.atMost('caught up within', tookSeconds, GIVE_UP_SECONDS, 's', 1);
  if (options['by-log']) checks.atMost('snapshots that it installed', snapshots, 0);
  else checks.atLeast('snapshots that it installed', snapshots, GROUPS);
  targets.atMost('longest gap while it caught up', during.gapMs, 1000, 'ms');
  targets.atMost('longest gap of one connection', during.connectionGapMs, 1000, 'ms');
  targets.atMost('p99 while it caught up, to that of before', during.p99 / before.p99, 2, 'x', 2);
}
