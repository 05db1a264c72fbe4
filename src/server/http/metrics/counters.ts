import {
  Histogram,
  type RequestKind,
  type TableTraffic,
  type Totals,
} from '../../../base/monitor/index.ts';
import { performance } from '../../../platform/timers/index.ts';
import type { HttpReply } from '../request.ts';
import { CallerUsage } from './caller-usage.ts';
import { counter, gauge, histogram, type Metric } from './metric.ts';
import { tableMetrics } from './table-metrics.ts';

/** The operations on items and records. Statements of PartiQL may read or write, and count as other requests. */
const KINDS = new Map<string, RequestKind>([
  ...[
    'GetItem',
    'BatchGetItem',
    'Query',
    'FlotillaQueryIndex',
    'Scan',
    'SearchVectors',
    'TransactGetItems',
    'GetRecords',
  ].map((name) => [name, 'reads'] as const),
  ...[
    'PutItem',
    'UpdateItem',
    'DeleteItem',
    'BatchWriteItem',
    'TransactWriteItems',
    'FlotillaReplaceItem',
  ].map((name) => [name, 'writes'] as const),
  ...['ExecuteStatement', 'BatchExecuteStatement', 'ExecuteTransaction'].map(
    (name) => [name, 'others'] as const,
  ),
]);

interface Outcomes {
  /** Undefined if the operation does not count for tables. */
  readonly kind: RequestKind | undefined;
  readonly durations: Histogram;
  succeeded: number;
  /** The number of failed requests by the name of the error. */
  readonly failed: Map<string, number>;
}

/**
 * The counts of a node's listeners. They are plain numbers, which GET /metrics turns into text when
 * it is asked.
 */
export class HttpCounters {
  /** Connections that are open. */
  connections = 0;
  /** Requests that the node failed to process. */
  failures = 0;
  /** Requests that were refused before their operation was examined. */
  overloadRefusals = 0;
  readonly callers = new CallerUsage();
  readonly #operations = new Map<string, Outcomes>();
  #throttledBefore = { throttling: 0, refused: 0, limits: 0 };
  readonly #tables: TableTraffic | undefined;

  constructor(tables?: TableTraffic) {
    this.#tables = tables;
  }

  /**
   * Counts a response of the API, and no other reply. The names of operations come from a table, so
   * that there are few. `ms` is the time since the request was read.
   */
  answered({ operation, table, usage, error }: HttpReply, ms: number): void {
    if (operation === undefined) return;
    const outcomes = this.#operations.getOrInsertComputed(operation, () => ({
      kind: KINDS.get(operation),
      durations: new Histogram(),
      succeeded: 0,
      failed: new Map(),
    }));
    outcomes.durations.add(ms);
    if (table !== undefined && outcomes.kind !== undefined)
      this.#tables?.answered(table, operation, outcomes.kind, error, ms);
    for (const one of usage ?? [])
      if (one.unprocessed > 0) this.#tables?.handedBack(one.table, one.unprocessed);
    if (error === undefined) outcomes.succeeded++;
    else outcomes.failed.set(error, (outcomes.failed.get(error) ?? 0) + 1);
  }

  /** The counts for the node's history. `refusals` are those of its router, by their reasons. */
  totals(refusals: ReadonlyMap<string, number>): Totals {
    const responses: Record<RequestKind, number[]> = { reads: [], writes: [], others: [] };
    for (const [operation, { durations }] of this.#operations) {
      const sums = responses[KINDS.get(operation) ?? 'others'];
      for (const [bucket, count] of durations.counts.entries())
        sums[bucket] = (sums[bucket] ?? 0) + count;
    }
    const failedWith = (error: string) =>
      [...this.#operations.values()].reduce((sum, { failed }) => sum + (failed.get(error) ?? 0), 0);
    const refused = [...refusals.values()].reduce((sum, count) => sum + count, 0);
    const throttling = failedWith('ThrottlingException');
    // The router's refusals end as ThrottlingExceptions, too, except those within a batch. The rest are limits that an operator has set.
    const before = this.#throttledBefore;
    const limits =
      before.limits + Math.max(0, throttling - before.throttling - (refused - before.refused));
    this.#throttledBefore = { throttling, refused, limits };
    return {
      responses,
      failures: failedWith('InternalServerError') + this.failures,
      throttled: {
        ...Object.fromEntries(refusals),
        'node-overload': this.overloadRefusals,
        provisioned: failedWith('ProvisionedThroughputExceededException'),
        limits,
      },
    };
  }

  metrics(): readonly Metric[] {
    const answered = [...this.#operations].flatMap(([operation, { succeeded, failed }]) =>
      [['success', succeeded] as const, ...failed].map(([outcome, value]) => ({
        labels: { operation, outcome },
        value,
      })),
    );
    return [
      counter(
        'flotilla_api_requests_total',
        'Responses of the DynamoDB API by `operation`, which is empty if DynamoDB has none of that name, and by `outcome`, which is `success` or the name of the error.',
        answered,
      ),
      histogram(
        'flotilla_api_request_duration_seconds',
        'Time from a whole request to its response, by `operation`. The time before the node reads a request is not in it.',
        Array.from(this.#operations, ([operation, { durations }]) => ({
          labels: { operation },
          durations,
        })),
      ),
      ...tableMetrics(this.#tables?.published ?? new Map()),
      ...this.callers.metrics(performance.now()),
      counter(
        'flotilla_http_failures_total',
        'Requests that the node failed to process. They got status 500, and the log says why.',
        this.failures,
      ),
      counter(
        'flotilla_http_overload_refusals_total',
        'Requests that an overloaded node refused unread. The metrics of the API do not count them.',
        this.overloadRefusals,
      ),
      gauge(
        'flotilla_http_connections',
        'Open HTTP connections, of both listeners together.',
        this.connections,
      ),
    ];
  }
}
