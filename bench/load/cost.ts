import { processorSeconds, quiet } from '../harness/proc.ts';
import { type Figures, rate } from './figures.ts';

export interface Measured extends Figures {
  /** The processor time of all servers for each successful request, in microseconds. It is 0 on a system without /proc. */
  readonly cpu: number;
}

/** Runs a load and waits until the servers have come to rest, so that the work which they put off counts, too. */
export async function withCost(
  pids: readonly number[],
  load: () => Promise<Figures>,
): Promise<Measured> {
  const before = processorSeconds(pids);
  const figures = await load();
  await quiet(pids);
  const served = Math.max(1, figures.requests - figures.errors);
  return { ...figures, cpu: (1e6 * (processorSeconds(pids) - before)) / served };
}

export function sampleOf(measured: Measured): Record<string, number> {
  const { p50, p99, cpu, errors } = measured;
  return { 'a second': rate(measured), 'p50 ms': p50, 'p99 ms': p99, µs: cpu, errors };
}
