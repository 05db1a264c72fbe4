import { cpuOf, sleep, total } from '../harness/proc.ts';
import { crowdLoad, offeredOf, peakLoad, separateCores, watchHealth } from './crowd.ts';
import type { Second } from './load/load.ts';
import { LoadProcess } from './load/load-process.ts';
import { WRONG_VALUE } from './load/loader.ts';
import { notRetryable, type Summary, summaryOf } from './load/summary.ts';
import { printPhase, printPhaseHeader, progressOf, type Stage, secondsOf } from './stage.ts';
import { anonymousMib } from './vitals.ts';

const TIMES = 10;
const COMPILE_SECONDS = 15;
const WARM_UP_SECONDS = 2;
const BEFORE_SECONDS = 10;
const AFTER_SECONDS = 15;
const READERS = 512;
const RECOVERED = 1.5;
const RECOVERY_SECONDS = 5;
/** One second has too few requests for a stable p99, so that several are taken together. */
const WINDOW_SECONDS = 3;
/** Requests in flight may take 256 MiB. Everything else that a node needs is below 700 MiB. */
const MEMORY_MIB = 1024;
const MEMORY_GROWTH = 1.25;

/** Sends ten times as many requests as the cluster can serve, also if it refuses them. Then the load is as before. */
export async function overload(stage: Stage): Promise<void> {
  const { cluster, options, verdicts, loader } = stage;
  const count = await stage.fill(0, options.items);
  const random = { order: 'random', first: 0, count } as const;
  const crowd = new LoadProcess('load generator of the overload');
  separateCores(stage, crowd);
  // Nodes that still compile their code would seem to have half of their capacity.
  await (await stage.play('warming up', peakLoad(stage, 'mix', random), COMPILE_SECONDS)).stop();
  const capacity = await stage.capacityOf(stage.load('put', random, { kind: 'full' }));
  const pace = { kind: 'paced', perSecond: options.share * capacity } as const;
  const normal = stage.load('mix', random, pace);

  const calm = await stage.play('before', normal, WARM_UP_SECONDS + BEFORE_SECONDS);
  await calm.stop();
  const before = summaryOf(
    calm.seconds.slice(WARM_UP_SECONDS, WARM_UP_SECONDS + BEFORE_SECONDS),
    calm.seconds[WARM_UP_SECONDS - 1]?.atMs,
  );

  const memory: number[] = [];
  const peak = await stage.capacityOf(peakLoad(stage, 'put', random));
  const once = { order: 'once', first: count, count: 1e9 } as const;
  const load = crowdLoad(stage, 'put', once, TIMES * peak);
  const judgeHealth = await watchHealth(cluster);
  const began = performance.now();
  const crowding = await crowd.run(load, (second) => {
    memory.push(Math.max(...cluster.nodes.map((node) => anonymousMib(cluster.pidOf(node)))));
    progressOf('overload', second);
  });
  await sleep(1000 * options.seconds);
  const cost = total(cpuOf(crowd.pid)) / ((performance.now() - began) / 1000);
  const drained = crowding.stop();
  const after = await loader.run(normal, (second) => progressOf('after', second));
  await secondsOf(after, AFTER_SECONDS);
  await after.stop();
  const acknowledged = await drained;
  await judgeHealth(verdicts);

  const check = stage.load('get', { ...once, order: 'acknowledged' }, { kind: 'full' }, READERS);
  const reading = await crowd.run(check, (second) => progressOf('reading back', second));
  await reading.ended;

  const during = summaryOf(crowding.seconds);
  const recovered = recoveryOf(after.seconds.slice(0, AFTER_SECONDS), before);
  const read = summaryOf(reading.seconds);
  printPhaseHeader();
  printPhase('before', before);
  printPhase(`${offeredOf(during).toFixed(0)} requests/s offered`, during);
  printPhase('after, the first 5 s', summaryOf(after.seconds.slice(0, RECOVERY_SECONDS)));
  const rest = after.seconds.slice(RECOVERY_SECONDS, AFTER_SECONDS);
  printPhase('after, the rest', summaryOf(rest, after.seconds[RECOVERY_SECONDS - 1]?.atMs));
  printPhase(`${acknowledged} read back`, read);
  console.log(`\nthe load generator used ${cost.toFixed(2)} cores in the overload`);
  const quarters = [0, 1, 2, 3].map((i) =>
    Math.max(...memory.slice((i * memory.length) / 4, ((i + 1) * memory.length) / 4)),
  );
  console.log(`most memory of a node in each quarter: ${quarters.map(Math.round).join(', ')} MiB`);
  const growth = Math.max(...quarters.slice(2)) / Math.max(...quarters.slice(0, 2));
  verdicts.atLeast(
    'offered, of the peak',
    Math.round((100 * offeredOf(during)) / peak),
    90 * TIMES,
    '%',
  );
  verdicts.atMost(
    'memory in the second half, against the first',
    growth,
    MEMORY_GROWTH,
    'times',
    2,
  );
  const lost = (read.failures[WRONG_VALUE] ?? 0) + acknowledged - read.successes;
  verdicts.atLeast('acknowledged in the overload', acknowledged, 1, '');
  verdicts.atMost(
    'answers that are no success and no error to retry',
    notRetryable(during.failures),
    0,
    '',
  );
  verdicts.atMost('memory of its own of any node', Math.max(...memory), MEMORY_MIB, 'MiB');
  verdicts.atMost('acknowledged and lost', lost, 0, '');
  verdicts.atMost('p50 and p99 are back within', recovered, RECOVERY_SECONDS, 's');
}

/** The seconds until p50 and p99 of a few seconds in a row are near their earlier values. Infinite if that does not happen. */
function recoveryOf(seconds: readonly Second[], before: Summary): number {
  for (let from = 0; from + WINDOW_SECONDS <= seconds.length; from++) {
    const { p50, p99 } = summaryOf(seconds.slice(from, from + WINDOW_SECONDS));
    if (p50 <= RECOVERED * before.p50 && p99 <= RECOVERED * before.p99) return from;
  }
  return Number.POSITIVE_INFINITY;
}
