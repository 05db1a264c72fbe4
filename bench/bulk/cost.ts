import type { Sample } from '../harness/comparison.ts';
import {
  bytesWrittenBy,
  bytesWrittenByChildren,
  childrenSeconds,
  familySeconds,
} from '../harness/proc.ts';
import type { Subject } from '../harness/rounds.ts';

export const MICROSECONDS = 'µs an item';
export const BYTES = 'bytes written for an item';

/**
 * Begins to count what the servers and their workers use, and returns a function that gives their costs for each item until then. Every child of this
 * process that ends meanwhile counts, too: a tool, or a server with what it does while it stops.
 */
export function countCosts(servers: Pick<Subject, 'pids'>, items: number): () => Sample {
  const seconds = () => familySeconds(servers.pids) + childrenSeconds();
  const bytes = () =>
    servers.pids.reduce((sum, pid) => sum + bytesWrittenBy(pid), bytesWrittenByChildren());
  const before = { seconds: seconds(), bytes: bytes() };
  return () => ({
    [MICROSECONDS]: (1e6 * (seconds() - before.seconds)) / items,
    [BYTES]: (bytes() - before.bytes) / items,
  });
}
