import { type Summary, summaryOf } from '../load/summary.ts';
import { printPhase, printPhaseHeader, type Stage } from '../stage.ts';

const WRITERS = [8, 32, 150];
const [ITEMS, BYTES] = [1_000, 400_000];
const WARM_UP_SECONDS = 3;
const THROTTLED = '400 ThrottlingException';

/** More and more clients write large items as fast as they can. The cluster must not get less done because they ask for more. */
export async function largeItems(stage: Stage): Promise<void> {
  const { options, targets } = stage;
  // The other rows have lower keys.
  const keys = { order: 'random', first: 2e9, count: Math.min(ITEMS, options.items) } as const;
  const play = async (writers: number, seconds: number) => {
    const load = { ...stage.load('put', keys, { kind: 'full' }, writers), valueBytes: BYTES };
    const run = await stage.play(`${writers} writers`, load, seconds);
    await run.stop();
    return summaryOf(run.seconds);
  };
  await play(Math.min(...WRITERS), Math.min(WARM_UP_SECONDS, options.seconds));
  const phases: Summary[] = [];
  for (const writers of WRITERS) phases.push(await play(writers, options.seconds));

  printPhaseHeader();
  for (const [i, phase] of phases.entries()) printPhase(`${WRITERS[i]} writers`, phase);
  const rates = phases.map(({ perSecond }) => perSecond);
  const kept = Math.round((100 * Math.min(...rates)) / (rates[0] as number));
  targets.atLeast('least writes a second, to those of the fewest writers', kept, 75, '%');
  const others = phases
    .flatMap(({ failures }) => Object.entries(failures))
    .reduce((sum, [why, count]) => sum + (why === THROTTLED ? 0 : count), 0);
  targets.atMost('failures other than ThrottlingException', others, 0);
}
