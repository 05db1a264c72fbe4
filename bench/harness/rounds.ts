import { processorSeconds } from './proc.ts';
import { compilerSeconds } from './threads.ts';

/** The compiler is quiet below this share of the servers' processor time. Its threads also collect garbage, so they never stop entirely. */
const COMPILER_SHARE_MAX = 0.05;
/** V8 compiles in bursts, so that one quiet load proves little. */
const QUIET_LOADS = 2;

export interface Subject {
  readonly name: string;
  /** The processes of its servers. */
  readonly pids: readonly number[];
}

/** Repeats a short load until V8 has compiled its code, and prints a warning if the time is up before that. */
export async function warmUp(
  { name, pids }: Subject,
  secondsMax: number,
  load: () => Promise<unknown>,
): Promise<void> {
  const end = performance.now() + 1000 * secondsMax;
  let [quietLoads, share] = [0, 0];
  while (quietLoads < QUIET_LOADS && performance.now() < end) {
    const [compiler, all] = [compilerSeconds(pids), processorSeconds(pids)];
    await load();
    share = (compilerSeconds(pids) - compiler) / (processorSeconds(pids) - all);
    // Without /proc the share is NaN, and the warm-up takes all its time.
    quietLoads = share < COMPILER_SHARE_MAX ? quietLoads + 1 : 0;
  }
  if (share >= COMPILER_SHARE_MAX)
    console.log(
      `${name}: V8's threads still take ${Math.round(100 * share)} % after --warm-up ${secondsMax}`,
    );
}

/** Measures one subject at a time, and returns the figures of each. Each round begins with another subject. */
export async function inRounds<One, Figures>(
  subjects: readonly One[],
  rounds: number,
  measure: (subject: One, round: number) => Promise<Figures>,
): Promise<Figures[][]> {
  const figures = subjects.map((): Figures[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const turn of subjects.keys()) {
      const at = (round + turn) % subjects.length;
      figures[at]?.push(await measure(subjects[at] as One, round));
    }
  }
  return figures;
}
