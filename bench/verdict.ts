import { type Measure, medianRatio } from './ratios.ts';
import type { Result } from './tables.ts';
import { row } from './tables.ts';
import { type Action, WORKS } from './work.ts';

/** A ratio that Flotilla must reach in comparison with a rival. */
interface Target {
  readonly rival: string;
  readonly action: Action;
  readonly measure: Measure;
  /** The numbers as they were requested. {@link roundUp} computes how many connections are opened. */
  readonly connections: readonly number[];
  readonly bound: 'at least' | 'at most';
  readonly ratio: number;
}

const BOTH = [64, 256];
const TARGETS: readonly Target[] = [
  {
    rival: 'etcd',
    action: 'put',
    measure: 'ops/s',
    connections: BOTH,
    bound: 'at least',
    ratio: 1.2,
  },
  { rival: 'etcd', action: 'put', measure: 'p99', connections: [64], bound: 'at most', ratio: 2 },
  { rival: 'etcd', action: 'put', measure: 'p99', connections: [256], bound: 'at most', ratio: 1 },
  {
    rival: 'etcd',
    action: 'get',
    measure: 'ops/s',
    connections: BOTH,
    bound: 'at least',
    ratio: 2.5,
  },
  {
    rival: 'probe, raw',
    action: 'put',
    measure: 'ops/s',
    connections: BOTH,
    bound: 'at least',
    ratio: 0.5,
  },
  {
    rival: 'probe, raw',
    action: 'get',
    measure: 'ops/s',
    connections: BOTH,
    bound: 'at least',
    ratio: 0.5,
  },
];

/** Rounds up to a multiple of the nodes, because wrk gives each node the same number of connections. A single connection stays one. */
export function roundUp(connections: number, nodes: number): number {
  return connections === 1 ? 1 : Math.ceil(connections / nodes) * nodes;
}

/** Prints the targets that these results can judge, each with the median ratio of the rounds. */
export function printVerdict(results: readonly Result[], nodes: number): void {
  const lines = TARGETS.flatMap((target) =>
    results.flatMap((result) => {
      const [ours] = result.figures.values();
      const theirs = result.figures.get(target.rival);
      const asked = target.connections.some(
        (count) => roundUp(count, nodes) === result.connections,
      );
      if (!ours || !theirs || !asked || result.action !== target.action) return [];
      return [{ target, result, ratio: medianRatio(ours, theirs, target.measure) }];
    }),
  );
  if (lines.length === 0) return;
  console.log();
  row(['verdict', 'beside'], ['connections', 'of', 'median', 'target', '']);
  for (const { target, result, ratio } of lines) {
    const holds = target.bound === 'at least' ? ratio >= target.ratio : ratio <= target.ratio;
    const sign = target.bound === 'at least' ? '>=' : '<=';
    row(
      [WORKS[target.action].name, target.rival],
      [
        result.connections,
        target.measure,
        `x ${ratio.toFixed(2)}`,
        `${sign} ${target.ratio}`,
        holds ? 'holds' : 'MISSED',
      ],
    );
  }
}
