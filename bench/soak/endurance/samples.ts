/** What is measured during a run, and how much of it may accumulate. */
import { STREAM_MIB } from './limits.ts';

export interface Allowance {
  readonly unit: string;
  /** The growth that still counts as level: this amount, or this share of the earlier value if that is more. */
  readonly amount: number;
  readonly share?: number;
}

export const RESOURCES = {
  // Memtables fill up to this size between flushes.
  memory: { unit: 'MiB', amount: 48 },
  // Pools of connections grow in a fault, and shrink a minute later.
  'open files': { unit: '', amount: 50 },
  threads: { unit: '', amount: 2 },
  // The journals of three groups may still be filling, in pages that are half full.
  engine: { unit: 'MiB', amount: 2 * 3 * STREAM_MIB, share: 0.05 },
} satisfies Record<string, Allowance>;
export type Resource = keyof typeof RESOURCES;

export interface Backlog extends Allowance {
  /** The highest value of this metric on any node. Without one, the shop measures the backlog. */
  readonly metric?: string;
  /** The value that it must fall to when the load ends. */
  readonly atRest?: number;
  /** It is kept for this long by design, and so grows at the start of a run and with the rate. */
  readonly retainedSeconds?: number;
}

export const BACKLOGS: Readonly<Record<string, Backlog>> = {
  'index lag': { metric: 'flotilla_index_lag_seconds', unit: 's', amount: 1, atRest: 0 },
  'region lag': { metric: 'flotilla_region_lag_seconds', unit: 's', amount: 2, atRest: 2 },
  'trigger lag': { unit: 's', amount: 2, atRest: 0 },
  'archive lag': { metric: 'flotilla_archive_lag_seconds', unit: 's', amount: 10, atRest: 20 },
  'expiry lag': { metric: 'flotilla_ttl_delay_seconds', unit: 's', amount: 5, atRest: 5 },
  'pending index changes': {
    metric: 'flotilla_index_changes_pending',
    unit: '',
    amount: 100,
    atRest: 0,
  },
  locks: { metric: 'flotilla_transaction_locks', unit: '', amount: 10, atRest: 0 },
  'running tasks': { metric: 'flotilla_tasks_running', unit: '', amount: 5 },
  'archive journal': { metric: 'flotilla_archive_journal_bytes', unit: 'MiB', amount: 8 },
  'stored responses': {
    metric: 'flotilla_stored_response_bytes',
    unit: 'MiB',
    amount: 4,
    share: 0.25,
    retainedSeconds: 200,
  },
  tombstones: {
    metric: 'flotilla_region_tombstones',
    unit: '',
    amount: 500,
    share: 0.25,
    retainedSeconds: 200,
  },
};

export interface ProcessSample extends Partial<Record<Resource | 'log', number>> {
  readonly name: string;
  readonly pid: number;
}

export interface Sample {
  /** The time since the monitor was started. */
  readonly seconds: number;
  /** The latencies since the last sample, in milliseconds. Undefined without paced calls. */
  readonly latency: Readonly<Record<'p50' | 'p99' | 'max', number>> | undefined;
  readonly failed: number;
  /** All calls since the start of the run, including those that measure the capacity. */
  readonly calls: number;
  /** The longest delay of the driver's own event loop since the last sample. */
  readonly driverDelayMs: number;
  readonly processes: readonly ProcessSample[];
  /** A backlog is undefined if no node has reported it. */
  readonly backlogs: Readonly<Record<string, number | undefined>>;
  /** The stream records of the fullest replica. */
  readonly streamMib: number | undefined;
}

/** The name of the marks during which the paced load pauses for a measurement. */
export const CAPACITY = 'capacity';

/** An event, with the times of its start and end in seconds. */
export interface Mark {
  readonly name: string;
  readonly from: number;
  to?: number;
}
