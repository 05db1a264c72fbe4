import { sleep } from '../harness/proc.ts';
import type { SoakNode } from './cluster.ts';
import { summaryOf } from './load/summary.ts';
import { printPhase, printPhaseHeader, progress, type Stage, secondsOf } from './stage.ts';

const BEFORE_SECONDS = 4;
const POLL_MS = 500;
/** A replica counts as caught up if it lacks no more than the writes of this time, in seconds. */
const LAG_SECONDS = 0.1;
const GROUPS = 3;
const TARGET_SECONDS = 30;
const GIVE_UP_SECONDS = 45;

/** A node is away under a steady load of writes, and has to catch up in all groups while this load goes on. */
export async function away(stage: Stage): Promise<void> {
  const { cluster, options, verdicts } = stage;
  const [first, second, victim] = cluster.nodes as [SoakNode, SoakNode, SoakNode];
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

  const phase = (from: number, to?: number) =>
    summaryOf(run.seconds.slice(from, to), run.seconds[from - 1]?.atMs);
  const during = phase(returned);
  printPhaseHeader();
  printPhase('before', phase(1, BEFORE_SECONDS));
  printPhase('away', phase(BEFORE_SECONDS, returned));
  printPhase(`catching up, by ${cluster.snapshotsOf(victim)} snapshots`, during);
  verdicts.atMost('caught up in all groups within', tookSeconds, TARGET_SECONDS, 's', 1);
  const served = Math.round((100 * during.perSecond) / perSecond);
  verdicts.atLeast('part of the load that was served meanwhile', served, 80, '%');
  verdicts.atMost('longest gap meanwhile', during.gapMs, 1000, 'ms');
}
