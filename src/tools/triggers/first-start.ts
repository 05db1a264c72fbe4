import { type ApiClient, forEach, ignoring, isRefusal } from '../client/index.ts';
import {
  CHECKPOINTS_IN_FLIGHT,
  type Checkpoints,
  END,
  type Position,
  type Progress,
  type Start,
} from './checkpoints.ts';
import { Lineage } from './lineage.ts';
import type { Settings } from './settings.ts';
import { startPosition } from './shard-reader.ts';
import { describeStream, listStreamArns } from './streams.ts';

/** The ARN of the table's newest stream. Rejects if there is none. */
export async function newestStream(client: ApiClient, table: string): Promise<string> {
  const arn = (await listStreamArns(client, table)).at(-1);
  if (arn !== undefined) return arn;
  throw new Error(
    `there is no stream of a table ${table}: check the name, and enable its StreamSpecification`,
  );
}

/** Fixes and saves where a trigger without progress begins. */
export async function firstStart(
  client: ApiClient,
  { table, from, notice }: Pick<Settings, 'table' | 'from' | 'notice'>,
  checkpoints: Checkpoints,
  progress: Progress,
  onLoss: (() => void) | undefined,
): Promise<Start> {
  const streamArn = await newestStream(client, table);
  const stream = await describeStream(client, streamArn);
  const lineage = new Lineage(stream);
  const reportLoss = (source: string) => {
    notice(`records of ${source} may be lost: the stream was trimmed past the start`);
    onLoss?.();
  };
  const noteExpired = (shardId: string) => {
    if (typeof from !== 'string' && lineage.mayReach(shardId, from)) reportLoss(shardId);
  };
  if (stream?.isDisabled) notice(`the stream of ${table} is disabled, and gets no more records`);
  if (from === 'latest' && checkpoints.isInTable && (await isRestored(client, table)))
    notice(
      `${table} was restored, and this trigger has no checkpoints: it gets no change from before now, since it begins at latest`,
    );
  // These are left of a first start that has failed, or of progress that the user has deleted in part.
  await forEach([...progress.shards.keys()], CHECKPOINTS_IN_FLIGHT, (shardId) =>
    checkpoints.save(shardId, undefined),
  );
  progress.shards.clear();
  if (!stream && typeof from !== 'string') reportLoss(table);
  for (const shardId of lineage.expiredParents()) noteExpired(shardId);
  await forEach(lineage.shards, CHECKPOINTS_IN_FLIGHT, async (shard) => {
    const { ShardId: shardId } = shard;
    const position = await unlessExpired(() =>
      startPosition(client, streamArn, shard, from, () => reportLoss(shardId)),
    );
    if (!position) noteExpired(shardId);
    const checkpoint = lineage.checkpointOf(shardId, position ?? END);
    await checkpoints.save(shardId, checkpoint);
    progress.shards.set(shardId, checkpoint);
  });
  const start = { streamArn };
  await checkpoints.saveStart(start);
  return start;
}

/** The key of a trigger needs no right to ask this. */
function isRestored(client: ApiClient, TableName: string): Promise<boolean> {
  return client.call<{ Table?: object }>('DescribeTable', { TableName }).then(
    ({ Table = {} }) => 'RestoreSummary' in Table,
    () => false,
  );
}

/** Undefined: the shard has expired since it was listed. A refusal of GetRecords does not tell that from trimming, but a second attempt does. */
function unlessExpired(attempt: () => Promise<Position>): Promise<Position | undefined> {
  return attempt()
    .catch((error: unknown) =>
      isRefusal(error, 'TrimmedDataAccess') ? attempt() : Promise.reject(error),
    )
    .catch(ignoring('ResourceNotFound'));
}
