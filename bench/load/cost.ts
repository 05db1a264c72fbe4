import { processorSeconds, quiet } from '../proc.ts';
import type { Figures } from './figures.ts';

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
  return { ...figures, cpu: Math.round((1e7 * (processorSeconds(pids) - before)) / served) / 10 };
}
