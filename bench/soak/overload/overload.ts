import { anonymousMib, cpuOf, total } from '../../harness/proc.ts';
import type { Scenario } from '../../harness/scenario.ts';
import type { Keys, Second, Work } from '../load/load.ts';
import type { LoadProcess, LoadRun } from '../load/load-process.ts';
import { WRONG_VALUE } from '../load/loader.ts';
import { BATCH_ITEMS } from '../load/request-maker.ts';
import { between, type Summary, summaryOf } from '../load/summary.ts';
import {
  measure,
  onStage,
  printPhase,
  printPhaseHeader,
  progressOf,
  type Stage,
  secondsOf,
} from '../stage.ts';
import {
  crowdOf,
  DEFAULTS,
  depthOf,
  judgeServed,
  type Options,
  offeredOf,
  peakOf,
  separateCores,
  watchHealth,
} from './crowd.ts';
import { largeItems } from './large-items.ts';
import { storm } from './storm.ts';

const TIMES = [2, 10];
const P99_MS = 2_500;
const WARM_UP_SECONDS = 2;
const ONSET_SECONDS_MAX = 120;
const RECOVERED = 1.5;
const RECOVERY_SECONDS = 3;
/** One second has too few requests for a stable p99, so that several are taken together. */
const WINDOW_SECONDS = 3;
/** Requests in flight may take 256 MiB. Everything else that a node needs is below 700 MiB. */
const MEMORY_MIB = 1024;
const MEMORY_GROWTH = 1.25;

export const overload: Scenario<typeof DEFAULTS> = {
  about:
    'Clients want [more than the nodes can serve](#overload). Nothing that was acknowledged may be lost. Most of the peak should be served, with errors that can be retried.',
  defaults: DEFAULTS,
  tiny: [
    '--work put --items 200 --crowd 30 --depth 4 --seconds 1 --warm-up 1',
    '--rows large-items,storm --work get --protected --items 200 --crowd 100 --seconds 1 --warm-up 1',
  ],
  play: onStage(perform),
};

async function perform(stage: Stage<Options>): Promise<void> {
  const { rows, items } = stage.options;
  if (rows.includes('large-items')) await largeItems(stage);
  // A batch also has the keys after its first one.
  await stage.fill(0, items + BATCH_ITEMS);
  const stored = { order: 'random', first: 0, count: items } as const;
  if (rows.includes('crowd')) await crowded(stage, stored);
  if (rows.includes('storm')) await storm(stage, stored);
}

/**
 * For each kind of work, clients want twice and then ten times what the cluster can serve. Then the load is as before. The peak is measured
 * before and after, since the speed of a machine drifts.
 */
async function crowded(stage: Stage<Options>, stored: Keys): Promise<void> {
  const { cluster, options, targets } = stage;
  const crowd = stage.newLoader('load generator of the overload');
  separateCores(stage, crowd);
  const fresh = { order: 'once', first: options.items + 2 * BATCH_ITEMS, count: 1e9 } as const;
  const judgeHealth = await watchHealth(cluster);
  for (const work of options.work) {
    const acknowledged = await play(stage, crowd, work, stored, work === 'put' ? fresh : stored);
    if (work === 'put') await readBack(stage, crowd, fresh, acknowledged);
  }
  await judgeHealth(targets);
}

/** Returns the number of the crowd's writes that were acknowledged. */
async function play(
  stage: Stage<Options>,
  crowd: LoadProcess,
  work: Work,
  stored: Keys,
  keys: Keys,
): Promise<number> {
  const { cluster, options, targets } = stage;
  const { seconds, sdk: isSdk } = options;
  const depth = depthOf(options);
  const peak = peakOf(options, work);
  const ports = cluster.ports.slice(0, options.nodes);
  const pause = { connections: 0, perSecond: 0 };
  const memory: number[] = [];
  const load = stage.load(work, keys, { kind: 'open', perSecond: 0, depth }, 0, ports);
  const run = await crowd.run({ ...load, isSdk }, (second) => {
    memory.push(Math.max(...cluster.nodes.map((node) => anonymousMib(cluster.pidOf(node)))));
    if (second.successes + second.unsent > 0) progressOf(`crowd of ${second.connected}`, second);
  });
  const phases = new Map<string, Summary>();
  run.demand(peak);
  await onsetOf(run);
  // Nodes that still compile their code would seem to have half of their capacity.
  await next(run, options['warm-up']);
  const before = await next(run, seconds);
  run.demand(pause);

  const few = Math.min(options.connections, peak.connections);
  const capacity = await stage.capacityOf(stage.load(work, stored, { kind: 'full' }, few, ports));
  const normal = stage.load(
    work,
    stored,
    { kind: 'paced', perSecond: options.share * capacity },
    few,
    ports,
  );
  const calm = await measure(await stage.play('before', normal, 0), WARM_UP_SECONDS, seconds);
  phases.set('peak before', before).set('usual load before', calm);

  const served = new Map<number, Summary>();
  const [began, cpuBefore] = [run.seconds.length, total(cpuOf(crowd.pid))];
  for (const times of TIMES) {
    run.demand(crowdOf(options, times * before.perSecond));
    phases.set(`${times} times, onset`, await onsetOf(run));
    const during = await next(run, seconds);
    phases.set(`${times} times, ${offeredOf(during).toFixed(0)}/s answered`, during);
    served.set(times, during);
  }
  const cost = (total(cpuOf(crowd.pid)) - cpuBefore) / (run.seconds.length - began);
  const half = -Math.ceil(seconds / 2);
  const growth = Math.max(...memory.slice(half)) / Math.max(...memory.slice(began, half));
  run.demand(pause);
  const recovery = await stage.play('after', normal, 0);
  phases.set('usual load after', await measure(recovery, 0, seconds + WINDOW_SECONDS));
  run.demand(peak);
  await next(run, WARM_UP_SECONDS);
  const after = await next(run, seconds);
  phases.set('peak after', after);

  printPhaseHeader();
  for (const [name, phase] of phases)
    printPhase(`${work}: ${name}`, name.startsWith('peak') ? { ...phase, unsent: 0 } : phase);
  console.log(`\nthe load generator used ${cost.toFixed(2)} cores in the overload`);
  for (const [times, during] of served) {
    const name = `${work}, ${times} times`;
    const offered = Math.round((100 * offeredOf(during)) / before.perSecond);
    // The calls of an SDK stay in its process while all its connections are taken.
    if (!isSdk) targets.atLeast(`${name}: offered, of the peak before`, offered, 95 * times, '%');
    // SDKs pause between their attempts, so that their latency has no target.
    if (!isSdk) targets.atMost(`${name}: p99 of the served`, during.p99, P99_MS, 'ms');
    judgeServed(stage, name, { before, during, after });
  }
  const refused = [before, after].flatMap(({ failures }) => Object.keys(failures));
  targets.atMost(`${work}: kinds of errors at the peak`, refused.length, 0);
  targets.atMost(`${work}: memory of its own of any node`, Math.max(...memory), MEMORY_MIB, 'MiB');
  targets.atMost(`${work}: memory at the end, against earlier`, growth, MEMORY_GROWTH, 'times', 2);
  targets.atMost(
    `${work}: p50 and p99 are back within`,
    recoveryOf(recovery.seconds, calm),
    RECOVERY_SECONDS,
    's',
  );
  return run.stop();
}

async function readBack(
  stage: Stage<Options>,
  crowd: LoadProcess,
  keys: Keys,
  acknowledged: number,
) {
  const load = stage.load(
    'get',
    { ...keys, order: 'acknowledged' },
    { kind: 'full' },
    Math.ceil(peakOf({ ...stage.options, depth: 1 }, 'get').connections / 3),
  );
  const reading = await crowd.run(load, (second) => progressOf('reading back', second));
  await reading.ended;
  const { failures, successes } = summaryOf(reading.seconds);
  stage.checks.atMost(
    'acknowledged and lost',
    (failures[WRONG_VALUE] ?? 0) + acknowledged - successes,
    0,
  );
}

/** Waits for so many further seconds of a load, and returns their summary. */
async function next(run: LoadRun, seconds: number): Promise<Summary> {
  const from = run.seconds.length;
  await secondsOf(run, from + seconds);
  return between(run, from);
}

/** Waits until the crowd opens no further connections, and returns the summary of that time. */
async function onsetOf(run: LoadRun): Promise<Summary> {
  const from = run.seconds.length;
  const connected = (ago: number) => run.seconds.at(-1 - ago)?.connected ?? 0;
  await next(run, WINDOW_SECONDS);
  while (connected(0) > connected(WINDOW_SECONDS) && run.seconds.length < from + ONSET_SECONDS_MAX)
    await next(run, 1);
  return between(run, from);
}

/** The seconds until p50 and p99 of a few seconds in a row are near their earlier values. Infinite if that does not happen. */
function recoveryOf(seconds: readonly Second[], before: Summary): number {
  for (let from = 0; from + WINDOW_SECONDS <= seconds.length; from++) {
    const { p50, p99 } = summaryOf(seconds.slice(from, from + WINDOW_SECONDS));
    if (p50 <= RECOVERED * before.p50 && p99 <= RECOVERED * before.p99) return from;
  }
  return Number.POSITIVE_INFINITY;
}
