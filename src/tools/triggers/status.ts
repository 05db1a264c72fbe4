import type { TriggerReport } from '../../base/monitor/index.ts';
import { RealDate } from '../../platform/timers/index.ts';
import { type ApiClient, errorSummary, forEach } from '../client/index.ts';
import { healthIn, isHeld, type SavedTrigger, savedTriggers } from './checkpoint-rows.ts';
import type { Position } from './checkpoints.ts';
import type { SavedHealth } from './health.ts';
import { Lineage } from './lineage.ts';
import { firstPosition, nextRecord } from './shard-reader.ts';
import { describeStream, isLater, listStreamArns } from './streams.ts';

const TRIGGERS_IN_FLIGHT = 4;
const SHARDS_IN_FLIGHT = 8;
const LEASES_IN_FLIGHT = 256;
const UNKNOWN_LAG = { lagSeconds: null, hasLost: false };

/** A report, with what only a reader of the checkpoints may see. */
export interface TriggerStatus {
  readonly report: TriggerReport;
  /** The host and the id of the process that has held the lease last. */
  readonly holder: string | undefined;
  readonly lastError: SavedHealth['lastError'];
  /** Why the lag is not known. */
  readonly trouble: string | undefined;
}

interface StatusOptions {
  /** Only the triggers of this table. */
  readonly table?: string | undefined;
  /** The time by which the records are dated. */
  readonly now?: () => number;
}

/**
 * Measures the triggers that have checkpoints in a table, whether they run or not. It compares their positions with their streams, and so
 * needs no word from them. This takes up to ten seconds if a holder has died.
 */
export async function triggerStatuses(
  client: ApiClient,
  checkpointTable: string,
  { table: only, now = () => RealDate.now() }: StatusOptions = {},
): Promise<TriggerStatus[]> {
  const all = await savedTriggers(client, checkpointTable);
  const saved = all.filter(({ table }) => only === undefined || table === only);
  const lags = await forEach(saved, TRIGGERS_IN_FLIGHT, (one) =>
    lagOf(client, one, now).catch((error) => ({ ...UNKNOWN_LAG, trouble: errorSummary(error) })),
  );
  return forEach(saved, LEASES_IN_FLIGHT, async (one, i) => {
    const { table, name, lease } = one;
    const { failures = 0, givenUp, lastError } = healthIn(lease);
    const { trouble, ...lag } = lags[i] as Lag;
    const isRunning = await isHeld(client, checkpointTable, one);
    const report = {
      ...{ table, name, checkpointTable, isRunning, ...lag },
      failures: isRunning ? failures : 0,
      givenUp: givenUp && { records: givenUp.records, seconds: secondsSince(givenUp.time, now) },
    };
    return { report, holder: lease?.['process']?.S, lastError, trouble };
  });
}

type Lag = Pick<TriggerReport, 'lagSeconds' | 'hasLost'> & { readonly trouble?: string };

async function lagOf(
  client: ApiClient,
  { table, progress }: SavedTrigger,
  now: () => number,
): Promise<Lag> {
  const current = progress.start?.streamArn;
  if (current === undefined) return { lagSeconds: 0, hasLost: false };
  // The trigger goes on with the later streams of the table's name.
  const later = (await listStreamArns(client, table)).filter((arn) => isLater(arn, current));
  let lagSeconds = 0;
  let hasLost = false;
  for (const streamArn of [current, ...later]) {
    const positions = streamArn === current ? progress.shards : new Map<string, Position>();
    const lineage = new Lineage(await describeStream(client, streamArn));
    hasLost ||= lineage.hasLost(positions);
    await forEach(lineage.shards, SHARDS_IN_FLIGHT, async (listed) => {
      const { ShardId: shardId } = listed;
      const position = positions.get(shardId) ?? firstPosition(listed);
      const { time, isTrimmed } = await nextRecord(client, { streamArn, shardId }, position);
      hasLost ||= isTrimmed;
      if (time !== undefined) lagSeconds = Math.max(lagSeconds, secondsSince(1000 * time, now));
    });
  }
  return { lagSeconds, hasLost };
}

function secondsSince(time: number, now: () => number): number {
  return Math.max(0, Math.floor((now() - time) / 1000));
}
