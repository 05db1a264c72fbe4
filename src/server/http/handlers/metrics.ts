import { performance } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import { residentMemoryBytes } from '../../../platform/system/index.ts';
import { counter, EXPOSITION_TYPE, exposition, gauge, type Metric } from '../metrics/metric.ts';
import { metricsOfHost } from '../metrics/process-reports.ts';
import { textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { AdminService } from '../service.ts';

/** Everything that the nodes of this host measure, for Prometheus. No other host is asked. */
export async function metrics(_: HttpRequest, service: AdminService): Promise<HttpReply> {
  const { reports } = service.administration;
  const all = reports ? metricsOfHost(await reports()) : ownMetrics(service);
  return { ...textReply(200, await exposition(all)), contentType: EXPOSITION_TYPE };
}

/** Everything that this process measures. */
export function ownMetrics({
  administration,
  counters,
}: Pick<AdminService, 'administration' | 'counters'>): readonly Metric[] {
  return [...counters.metrics(), ...administration.metrics(), ...processMetrics()];
}

/**
 * Names that begin with `process_` are those of Prometheus' own client libraries, which dashboards
 * look for.
 */
function processMetrics(): readonly Metric[] {
  const { user, system } = process.cpuUsage();
  const heapUsed = getHeapStatistics().used_heap_size;
  const { active } = performance.eventLoopUtilization();
  return [
    counter(
      'flotilla_event_loop_busy_seconds_total',
      'Time for which the event loop was busy. A node whose rate is near 1 is at its limit.',
      active / 1000,
    ),
    counter(
      'process_cpu_seconds_total',
      'Processor time of all threads.',
      (user + system) / 1_000_000,
    ),
    gauge('process_resident_memory_bytes', 'Resident memory.', residentMemoryBytes()),
    gauge('process_heap_bytes', 'Memory that JavaScript objects take.', heapUsed),
    gauge(
      'process_start_time_seconds',
      'Time of the start, in seconds since 1970.',
      performance.timeOrigin / 1000,
    ),
  ];
}
