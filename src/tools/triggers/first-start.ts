import type { ApiClient } from '../client/index.ts';
import type { Checkpoints, Progress, Start } from './checkpoints.ts';
import type { Settings } from './settings.ts';
import { startPosition } from './shard-reader.ts';
import { describeStream, streamsOf } from './streams.ts';

/** The ARN of the table's newest stream. Rejects if there is none. */
export async function newestStream(client: ApiClient, table: string): Promise<string> {
  const arn = (await streamsOf(client, table)).at(-1);
  if (arn !== undefined) return arn;
  throw new Error(
    `there is no stream of a table ${table}: check the name, and enable its StreamSpecification`,
  );
}

/** Fixes and saves where a trigger without progress begins. */
export async function firstStart(
  client: ApiClient,
  { table, from, notice }: Settings,
  checkpoints: Checkpoints,
  progress: Progress,
  onLoss: (() => void) | undefined,
): Promise<Start> {
  const streamArn = await newestStream(client, table);
  const { shards = [], isDisabled } = (await describeStream(client, streamArn)) ?? {};
  if (isDisabled) notice(`the stream of ${table} is disabled, and gets no more records`);
  // These are left of a first start that has failed, or of progress that the user has deleted in part.
  for (const shardId of progress.shards.keys()) await checkpoints.save(shardId, undefined);
  progress.shards.clear();
  for (const shard of shards) {
    const position = await startPosition(client, streamArn, shard, from, () => {
      notice(`records of ${shard.ShardId} may be lost: the stream was trimmed past the start`);
      onLoss?.();
    });
    await checkpoints.save(shard.ShardId, position);
    progress.shards.set(shard.ShardId, position);
  }
  const start = { streamArn };
  await checkpoints.saveStart(start);
  return start;
}
