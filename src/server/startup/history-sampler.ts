import { SAMPLE_MS } from '../../base/monitor/index.ts';
import type { Node } from '../../cluster/node/index.ts';
import { anonymousMemoryBytes, nodeClock, processorMs } from '../../platform/system/index.ts';
import { clearTimeout, setTimeout } from '../../platform/timers/index.ts';
import { workerProcessIds } from '../../platform/workers/index.ts';
import { lookupOf } from '../../state/controller/index.ts';
import type { HttpCounters } from '../http/index.ts';

/** Copies the counters of a node to its history, until the returned function is called. A request has no part in this. */
export function sampleHistory(
  node: Pick<Node, 'monitor' | 'map'>,
  counters: HttpCounters,
): () => void {
  const { monitor } = node;
  let timer: NodeJS.Timeout;
  // The first period must not get the time that the process took before it.
  const processorMsBefore = processorMs();
  const schedule = () => {
    // All nodes sample at the same times of day, so that their samples can be added. A timer may fire slightly early.
    const untilNext = SAMPLE_MS - (nodeClock.wall() % SAMPLE_MS);
    timer = setTimeout(sample, untilNext < SAMPLE_MS / 10 ? untilNext + SAMPLE_MS : untilNext);
    timer.unref();
  };
  const sample = () => {
    monitor.history.record(
      {
        ...counters.totals(monitor.refusals),
        keys: structuredClone(monitor.keyUses),
        processorMs: processorMs() - processorMsBefore,
      },
      { memoryBytes: anonymousMemoryBytes(workerProcessIds()), disk: monitor.host().disk },
    );
    const tables = lookupOf(node.map.tables);
    monitor.tables.record((name) => tables.named(name) !== undefined);
    schedule();
  };
  schedule();
  return () => clearTimeout(timer);
}
