import { type Result, ratioTo } from './results.ts';
import { row } from './tables.ts';
import { type Action, connectionsText, roundUp, WORKS, YCSB } from './work.ts';

/** Fewer rounds than these give no verdict that can be trusted. */
export const ROUNDS_MIN = 5;
/** The name of the table with which the one that has a global index is compared. */
export const NO_INDEX = 'no index';

/** A ratio of Flotilla to a rival that it must reach, and a better one that it aims at. */
interface Target {
  readonly rival: string;
  readonly action: Action;
  readonly connections: number;
  readonly must: number;
  readonly aim: number;
}

const TARGETS: readonly Target[] = [
  { rival: 'etcd', action: 'put', connections: 1, must: 1.1, aim: 1.5 },
  { rival: 'etcd', action: 'put', connections: 64, must: 1.5, aim: 2 },
  { rival: 'etcd', action: 'put', connections: 256, must: 1.35, aim: 1.8 },
  { rival: 'etcd', action: 'get', connections: 64, must: 3.5, aim: 4 },
  { rival: 'etcd', action: 'get', connections: 256, must: 3.5, aim: 4 },
  { rival: NO_INDEX, action: 'put', connections: 64, must: 0.6, aim: 0.7 },
  ...YCSB.toSorted().map((action) => ({
    rival: 'MongoDB',
    action,
    connections: 64,
    must: 1,
    aim: 2,
  })),
];

export interface Verdict extends Pick<Target, 'must' | 'aim'> {
  readonly title: string;
  /** The ratio of the medians. */
  readonly ratio: number;
  readonly reached: 'aim' | 'must' | 'neither';
}

/** The verdicts on those targets that these results can judge. */
export function verdictsOf(results: readonly Result[]): Verdict[] {
  return TARGETS.flatMap(({ rival, action, connections, must, aim }) =>
    results.flatMap((result): Verdict[] => {
      const fits = !result.rate && result.connections === roundUp(connections);
      const ratio = ratioTo(result, rival, 'ops/s');
      if (result.action !== action || !fits || ratio === undefined) return [];
      const reached = ratio >= aim ? 'aim' : ratio >= must ? 'must' : 'neither';
      return [{ title: titleOf(result, rival), ratio, must, aim, reached }];
    }),
  );
}

function titleOf({ action, connections }: Result, rival: string): string {
  const { name } = WORKS[action];
  if (rival === NO_INDEX) return `${name} with one global index ÷ without`;
  return `${name} ÷ ${rival}, ${connectionsText(connections)}`;
}

const COLUMN = 48;
const WORDS = { aim: 'aim reached', must: 'holds', neither: 'MISSED' } as const;

export function printVerdicts(results: readonly Result[]): void {
  const verdicts = verdictsOf(results);
  if (verdicts.length === 0) return;
  console.log();
  row(['verdict'], ['median', 'must', 'aim', ''], COLUMN);
  for (const { title, ratio, must, aim, reached } of verdicts) {
    const bounds = [must, aim].map((bound) => `>= ${bound}`);
    row([title], [ratio.toFixed(2), ...bounds, WORDS[reached]], COLUMN);
  }
  if (results.some(({ systems }) => systems.some(({ rounds }) => rounds.length < ROUNDS_MIN)))
    console.log(`Verdicts need at least ${ROUNDS_MIN} rounds.`);
}
