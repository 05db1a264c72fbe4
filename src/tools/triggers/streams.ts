import { type ApiClient, isRefusal } from '../client/index.ts';

export interface ListedShard {
  readonly ShardId: string;
  readonly ParentShardId?: string;
  readonly SequenceNumberRange: {
    readonly StartingSequenceNumber: string;
    readonly EndingSequenceNumber?: string;
  };
}

export interface DescribedStream {
  readonly isDisabled: boolean;
  /** Parents come before their children. */
  readonly shards: readonly ListedShard[];
}

/** The ARNs of the streams that tables of this name have or had, from the oldest to the newest. */
export async function streamsOf(client: ApiClient, TableName: string): Promise<string[]> {
  const arns: string[] = [];
  let ExclusiveStartStreamArn: string | undefined;
  do {
    const page = await client.call<{
      readonly Streams: readonly { readonly StreamArn: string }[];
      readonly LastEvaluatedStreamArn?: string;
    }>('ListStreams', { TableName, ExclusiveStartStreamArn });
    arns.push(...page.Streams.map(({ StreamArn }) => StreamArn));
    ExclusiveStartStreamArn = page.LastEvaluatedStreamArn;
  } while (ExclusiveStartStreamArn !== undefined);
  // They end with the time of their creation.
  return arns.sort();
}

/** Undefined: the stream is gone. */
export async function describeStream(
  client: ApiClient,
  StreamArn: string,
): Promise<DescribedStream | undefined> {
  const shards: ListedShard[] = [];
  // The status is that of the first page, so that a stream that is disabled has all its shards in the list.
  let status: string | undefined;
  let ExclusiveStartShardId: string | undefined;
  try {
    do {
      const { StreamDescription: page } = await client.call<{
        readonly StreamDescription: {
          readonly StreamStatus: string;
          readonly Shards: readonly ListedShard[];
          readonly LastEvaluatedShardId?: string;
        };
      }>('DescribeStream', { StreamArn, ExclusiveStartShardId });
      status ??= page.StreamStatus;
      shards.push(...page.Shards);
      ExclusiveStartShardId = page.LastEvaluatedShardId;
    } while (ExclusiveStartShardId !== undefined);
  } catch (error) {
    if (isRefusal(error, 'ResourceNotFound')) return undefined;
    throw error;
  }
  return { isDisabled: status === 'DISABLED', shards };
}
