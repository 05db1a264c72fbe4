/**
 * The measurements of a node, as plain numbers. The metrics, the status and `flotilla doctor` read them.
 *
 * In: the durations of requests and of writes to the log, the keys that requests use, and events. Out: histograms, `Vitals`,
 * samples, and the log lines of events.
 * Promised: memory is bounded, and no data of items is kept but the partition keys of hot keys and troubled requests, which `Vitals` lack (O10).
 * Nothing here sets a timer or draws from the port for randomness.
 */

export type { BackfillReport } from './backfills.ts';
export type { ArchiveReport, DamagedBackup, StoreWait, UnprotectedTables } from './backups.ts';
export { type ValidityTrouble, validityTrouble } from './certificates.ts';
export { EVENT_LEVELS, type EventLevel, type EventName, isOfTopology } from './event-kinds.ts';
export {
  EVENTS_KEPT,
  EVENTS_LIMIT_MAX,
  EventLog,
  eventText,
  type NodeEvent,
  SUBJECT_BURST,
  SUBJECT_INTERVAL_MS,
} from './event-log.ts';
export { type ExpiryReport, emptyExpiryReport, expiryByTable } from './expiry.ts';
export { BUCKETS_MS, Histogram } from './histogram.ts';
export { HISTORY_MS, type RequestKind, SAMPLE_MS, type Sample, type Totals } from './history.ts';
export { HotKeys, type KeyRate } from './hot-keys.ts';
export type { LargeKey } from './large-keys.ts';
export {
  type HostVitals,
  type IndexReadCounts,
  type JobReport,
  Monitor,
  type NodeProfile,
  REPORTED_STREAMS_MAX,
  type StreamSpace,
  streamSpaceUsed,
  type Vitals,
} from './monitor.ts';
export {
  type KeptRequest,
  REQUESTS_KEPT,
  REQUESTS_LIMIT_MAX,
  RecentRequests,
  SLOW_MS,
  sampleFairly,
  TROUBLES,
} from './recent-requests.ts';
export { type RegionReport, regionReportsIn, worstByRegion } from './regions.ts';
export { type Cause, STEPS, type Step } from './steps.ts';
export {
  PUBLISHED_TABLES,
  type TableSample,
  TableTraffic,
  type TableUsage,
} from './table-traffic.ts';
export { SPAN_MIN_MS, Trace } from './trace.ts';
export type { TriggerReport, TriggerVitals } from './triggers.ts';
