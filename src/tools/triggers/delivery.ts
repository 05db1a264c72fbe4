import { backoffMs } from '../../base/budgets/index.ts';
import { performance, RealDate } from '../../platform/timers/index.ts';
import type { StreamRecord, TriggerFailure } from '../../public-types.ts';
import { errorSummary, within } from '../client/index.ts';
import type { Health } from './health.ts';
import { invoke } from './invoke.ts';
import type { Settings } from './settings.ts';
import type { ShardOfStream } from './shard-reader.ts';

/** The pause after a failure doubles from the first value to the second one. */
const BACKOFF_MS = [100, 30_000] as const;

/**
 * A handler that has failed this often for the same record is stuck, which takes three seconds. It is not if its limits are at most these,
 * since they discard the record within about a minute.
 */
const STUCK = { attempts: 6, maxRetries: 10, maxRecordAgeMs: 60_000 };

/** Stands for a result that is not JSON. */
export const UNREADABLE = Symbol('unreadable result');

type Records = readonly StreamRecord[];

export interface DeliveryHost {
  readonly settings: Settings;
  readonly shard: ShardOfStream;
  readonly health: Health | undefined;
  /** Once it is aborted, the handler is not called again. */
  readonly signal: AbortSignal;
  /** Throws if this process may not deliver any more. */
  assertHeld(): void;
  /**
   * Waits before another attempt. Rejects if the shard is gone meanwhile, and its records with it. With `isStuck`, a caller who begins to
   * wait for the trigger ends the pause.
   */
  backOff(ms: number, isStuck?: boolean): Promise<void>;
  /** The handler keeps failing. Its last call began at this monotonic time. */
  readonly onStuck: ((error: unknown, calledAt: number) => void) | undefined;
  /** All records up to this one are delivered or discarded. */
  checkpoint(record: StreamRecord): Promise<void>;
}

interface CallFailure {
  /** The position of the first record that has to come again. */
  readonly at: number;
  /** Whether the handler has named that record. */
  readonly isNamed: boolean;
  readonly reason: string;
  /** What the handler has thrown. */
  readonly error?: unknown;
}

/** Delivers a batch until each record is taken or discarded (X5, X6). Rejects if the signal is aborted before that. */
export async function deliver(batch: Records, host: DeliveryHost): Promise<void> {
  const { settings, signal } = host;
  let records = batch;
  /** The number of attempts for the first record. */
  let attempts = 0;
  let reason: string | undefined;
  const pass = async (count: number) => {
    await host.checkpoint(records[count - 1] as StreamRecord);
    records = records.slice(count);
    attempts = 0;
    reason = undefined;
  };
  while (records.length > 0) {
    signal.throwIfAborted();
    host.assertHeld();
    const oldest = RealDate.now() - settings.maxRecordAgeMs;
    // The time of a record is rounded down to a second.
    const tooOld = records.findLastIndex((record) => timeOf(record) + 1_000 <= oldest) + 1;
    if (tooOld > 0) {
      await giveUp(records.slice(0, tooOld), 'RecordAgeExceeded', attempts, reason, host);
      await pass(tooOld);
      continue;
    }
    const calledAt = performance.now();
    const failed = await settings.calls.run(() => {
      // The turn may have been long in coming.
      signal.throwIfAborted();
      host.assertHeld();
      return attempt(records, settings);
    });
    if (!failed) return pass(records.length);
    if (failed.at > 0) await pass(failed.at);
    attempts++;
    reason = failed.reason;
    host.health?.noteFailure(reason, host.shard.shardId);
    settings.notice(`the handler failed for ${describe(records, host)}: ${reason}`);
    if (settings.bisect && !failed.isNamed && records.length > 1) {
      const half = Math.ceil(records.length / 2);
      await deliver(records.slice(0, half), host);
      return deliver(records.slice(half), host);
    }
    if (attempts > settings.maxRetries) {
      const count = failed.isNamed ? 1 : records.length;
      await giveUp(records.slice(0, count), 'RetryAttemptsExhausted', attempts, reason, host);
      await pass(count);
      continue;
    }
    const isStuck =
      host.onStuck !== undefined &&
      attempts >= STUCK.attempts &&
      settings.maxRetries > STUCK.maxRetries &&
      settings.maxRecordAgeMs > STUCK.maxRecordAgeMs;
    if (isStuck)
      host.onStuck?.(failed.error ?? new Error(`the handler failed: ${reason}`), calledAt);
    await host.backOff(backoffMs(attempts - 1, ...BACKOFF_MS), isStuck);
  }
}

/** Calls the handler once. Resolves with undefined if it has taken all records. */
async function attempt(records: Records, settings: Settings): Promise<CallFailure | undefined> {
  const { handler, name = settings.table, timeoutMs } = settings;
  // A handler may change its event.
  const event = JSON.parse(JSON.stringify({ Records: records }));
  try {
    return failureIn(await invoke(handler, event, name, timeoutMs, settings.running), records);
  } catch (error) {
    return { at: 0, isNamed: false, reason: errorSummary(error), error };
  }
}

/** As in Lambda, a list of failures that cannot be understood fails the whole batch. */
function failureIn(result: unknown, records: Records): CallFailure | undefined {
  if (result === UNREADABLE) return { at: 0, isNamed: false, reason: 'its result is not JSON' };
  const failures: unknown = Object(result).batchItemFailures ?? [];
  const positions = new Map(records.map(({ dynamodb }, at) => [dynamodb.SequenceNumber, at]));
  const named = Array.isArray(failures)
    ? failures.map((one) => positions.get(Object(one).itemIdentifier) ?? -1)
    : [-1];
  if (named.length === 0) return undefined;
  const at = named.reduce((a, b) => Math.min(a, b));
  if (at >= 0) return { at, isNamed: true, reason: 'it named the first one in batchItemFailures' };
  const reason =
    'batchItemFailures must be a list whose itemIdentifiers are sequence numbers of the batch';
  return { at: 0, isNamed: false, reason };
}

async function giveUp(
  records: Records,
  condition: TriggerFailure['requestContext']['condition'],
  attempts: number,
  reason: string | undefined,
  host: DeliveryHost,
): Promise<void> {
  const { settings, shard, signal } = host;
  const [first, last] = [records[0], records.at(-1)] as [StreamRecord, StreamRecord];
  const failure: TriggerFailure = {
    version: '1.0',
    timestamp: new RealDate().toISOString(),
    requestContext: { condition, approximateInvokeCount: attempts },
    ...(reason !== undefined && { responseContext: { functionError: reason } }),
    DDBStreamBatchInfo: {
      ...shard,
      startSequenceNumber: first.dynamodb.SequenceNumber,
      endSequenceNumber: last.dynamodb.SequenceNumber,
      approximateArrivalOfFirstRecord: new RealDate(timeOf(first)).toISOString(),
      approximateArrivalOfLastRecord: new RealDate(timeOf(last)).toISOString(),
      batchSize: records.length,
    },
    payload: JSON.stringify({ Records: records }),
  };
  for (let failures = 0; ; failures++) {
    try {
      await within(settings.timeoutMs, Promise.resolve(settings.onFailure?.(failure)));
      host.health?.noteGivenUp(records.length);
      settings.notice(`gave up ${describe(records, host)}: ${condition}`);
      return;
    } catch (error) {
      host.health?.noteFailure(
        `the destination for failures: ${errorSummary(error)}`,
        shard.shardId,
      );
      settings.notice(
        `the destination for failures did not take ${describe(records, host)}: ${errorSummary(error)}`,
      );
    }
    await host.backOff(backoffMs(failures, ...BACKOFF_MS));
    signal.throwIfAborted();
  }
}

function timeOf({ dynamodb }: StreamRecord): number {
  return 1000 * dynamodb.ApproximateCreationDateTime;
}

function describe(records: Records, { shard }: DeliveryHost): string {
  const count = records.length === 1 ? 'the record' : `${records.length} records from`;
  return `${count} ${records[0]?.dynamodb.SequenceNumber} of ${shard.shardId}`;
}
