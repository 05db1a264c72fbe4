import {
  crowdLoad,
  judgeServed,
  offeredOf,
  peakLoad,
  separateCores,
  watchHealth,
} from './crowd.ts';
import type { Run } from './load/load-process.ts';
import { BATCH_ITEMS } from './load/request-maker.ts';
import { summaryOf } from './load/summary.ts';
import { measure, printPhase, printPhaseHeader, type Stage, secondsOf } from './stage.ts';

const TIMES = 2;
const WARM_UP_SECONDS = 8;
const ONSET_SECONDS_MAX = 18;
/** The time after the first refusal in which all nodes get rid of their late requests. */
const SETTLE_SECONDS = 4;

/**
 * Sends twice as many writes as the cluster can serve, and then twice as many reads. The peak is measured before and after, since the
 * speed of a machine drifts.
 */
export async function saturation(stage: Stage): Promise<void> {
  const { cluster, options, verdicts } = stage;
  // A batch also has the keys after its first one.
  await stage.fill(0, options.items + BATCH_ITEMS);
  const keys = { order: 'random', first: 0, count: options.items } as const;
  separateCores(stage);
  const judgeHealth = await watchHealth(cluster);
  for (const work of options.works) {
    const peak = async (from: number) => {
      const run = await stage.play('peak', peakLoad(stage, work, keys), from);
      return measure(run, from, Math.ceil(options.seconds / 2));
    };
    const before = await peak(WARM_UP_SECONDS);
    const crowd = await stage.play(
      'crowd',
      crowdLoad(stage, work, keys, TIMES * before.perSecond),
      1,
    );
    const during = await measure(crowd, (await onsetOf(crowd)) + SETTLE_SECONDS, options.seconds);
    const after = await peak(1);
    printPhaseHeader();
    printPhase(`${work}: peak before`, { ...before, unsent: 0 });
    printPhase(`${work}: ${offeredOf(during).toFixed(0)} requests/s offered`, during);
    printPhase(`${work}: the same with its onset`, summaryOf(crowd.seconds));
    printPhase(`${work}: peak after`, { ...after, unsent: 0 });
    const offered = Math.round((100 * offeredOf(during)) / before.perSecond);
    const refused = [before, after].flatMap(({ failures }) => Object.keys(failures));
    verdicts.atLeast(`${work}: offered, of the peak before`, offered, 95 * TIMES, '%');
    judgeServed(verdicts, work, { before, during, after });
    verdicts.atMost(`${work}: kinds of errors at the peak`, refused.length, 0, '');
  }
  await judgeHealth(verdicts);
}

/** Waits until the queues have filled, and returns the second of the first refusal. */
async function onsetOf(run: Run): Promise<number> {
  const isRefused = () => run.seconds.some(({ failures }) => Object.keys(failures).length > 0);
  while (!isRefused() && run.seconds.length < ONSET_SECONDS_MAX)
    await secondsOf(run, run.seconds.length + 1);
  return run.seconds.length;
}
