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
  /** It may not record changes yet. */
  readonly isEnabling: boolean;
  readonly isDisabled: boolean;
  /** Parents come before their children. */
  readonly shards: readonly ListedShard[];
}

/** The ARNs of the streams that tables of this name have or had, from the oldest to the newest. */
export async function listStreamArns(client: ApiClient, TableName: string): Promise<string[]> {
  const arns: string[] = [];
  type Page = { Streams: readonly { StreamArn: string }[] };
  for await (const { Streams } of client.pages<Page>('ListStreams', { TableName }))
    arns.push(...Streams.map(({ StreamArn }) => StreamArn));
  return arns.sort((a, b) => (isLater(a, b) ? 1 : -1));
}

/** The ARNs of a table's streams end with the time of their creation. Their regions and accounts may differ, by the flags of a node. */
export function isLater(arn: string, than: string): boolean {
  return arn.slice(arn.indexOf('/')) > than.slice(than.indexOf('/'));
}

/** Undefined: the stream is gone. */
export async function describeStream(
  client: ApiClient,
  StreamArn: string,
): Promise<DescribedStream | undefined> {
  const shards: ListedShard[] = [];
  // The status is that of the first page, so that a stream that is disabled has all its shards in the list.
  let status: string | undefined;
  try {
    type Page = { StreamStatus: string; Shards: readonly ListedShard[] };
    for await (const page of client.pages<Page>('DescribeStream', { StreamArn })) {
      status ??= page.StreamStatus;
      shards.push(...page.Shards);
    }
  } catch (error) {
    if (isRefusal(error, 'ResourceNotFound')) return undefined;
    throw error;
  }
  return { isEnabling: status === 'ENABLING', isDisabled: status === 'DISABLED', shards };
}
