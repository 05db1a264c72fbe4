import { readdirSync, readFileSync } from 'node:fs';
import { bytesWrittenBy } from '../harness/proc.ts';
import type { Subject } from '../harness/rounds.ts';

/** The resources used by all nodes together. */
export interface Cost {
  readonly cpuMs: number;
  /** The number of bytes written to files and sockets. */
  readonly bytes: number;
}

export function costSinceStart({ pids }: Subject): Cost {
  let [cpuMs, bytes] = [0, 0];
  for (const pid of pids) {
    // `stat` counts hundredths of seconds, and `schedstat` nanoseconds.
    for (const thread of readdirSync(`/proc/${pid}/task`))
      cpuMs +=
        Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10) / 1e6;
    bytes += bytesWrittenBy(pid);
  }
  return { cpuMs, bytes };
}

export async function costOf(subject: Subject, work: () => Promise<unknown>): Promise<Cost> {
  const before = costSinceStart(subject);
  await work();
  const { cpuMs, bytes } = costSinceStart(subject);
  return { cpuMs: cpuMs - before.cpuMs, bytes: bytes - before.bytes };
}
