import { bytesWrittenBy, threadSeconds } from '../harness/proc.ts';
import type { Subject } from '../harness/rounds.ts';

/** The resources used by all nodes together. */
export interface Cost {
  readonly cpuMs: number;
  /** The number of bytes written to files and sockets. */
  readonly bytes: number;
}

export function costSinceStart({ pids }: Subject): Cost {
  const bytes = pids.reduce((sum, pid) => sum + bytesWrittenBy(pid), 0);
  return { cpuMs: 1000 * threadSeconds(pids), bytes };
}

export async function costOf(subject: Subject, work: () => Promise<unknown>): Promise<Cost> {
  const before = costSinceStart(subject);
  await work();
  const { cpuMs, bytes } = costSinceStart(subject);
  return { cpuMs: cpuMs - before.cpuMs, bytes: bytes - before.bytes };
}
