import { forEach } from '../../../../src/tools/client/portable.ts';
import { hasCode } from '../../api/errors.ts';
import { CALLS_IN_FLIGHT } from '../../api/host.ts';
import type { WireItem } from '../values/wire.ts';

const PAGE_RECORDS = 250;

export interface StreamRecord {
  readonly eventID: string;
  readonly eventName: 'INSERT' | 'MODIFY' | 'REMOVE';
  /** Only the deletion of an expired item has one. */
  readonly userIdentity?: object;
  readonly dynamodb: {
    readonly ApproximateCreationDateTime: number;
    readonly SequenceNumber: string;
    readonly SizeBytes: number;
    readonly Keys: WireItem;
    readonly OldImage?: WireItem;
    readonly NewImage?: WireItem;
  };
}

export type Start = 'LATEST' | 'TRIM_HORIZON';
export type StreamCall = <T>(operation: string, input: object) => Promise<T>;

interface Shard {
  readonly ShardId: string;
  readonly ParentShardId?: string;
  readonly SequenceNumberRange: { readonly EndingSequenceNumber?: string };
}

interface Cursor {
  readonly shard: Shard;
  /** The members of GetShardIterator that lead to the next record. */
  position: { ShardIteratorType: string; SequenceNumber?: string };
  iterator?: string | undefined;
  isDone: boolean;
}

/** Follows all shards of a stream, parents before their children, so that the changes of an item come in their order. */
export class StreamReader {
  /** Set if records were deleted before they were read, or the position was lost in a long pause. */
  hasGap = false;
  readonly #call: StreamCall;
  readonly #arn: string;
  readonly #start: Start;
  readonly #cursors = new Map<string, Cursor>();
  #isListed = false;

  constructor(call: StreamCall, arn: string, start: Start) {
    this.#call = call;
    this.#arn = arn;
    this.#start = start;
  }

  get openShards(): number {
    return [...this.#cursors.values()].filter((cursor) => !cursor.isDone).length;
  }

  /** Reads a page of each shard that is due. After a failure it can be called again, and loses nothing. */
  async poll(take: (records: readonly StreamRecord[]) => void): Promise<void> {
    if (!this.#isListed) await this.#list();
    const due = [...this.#cursors.values()].filter(
      ({ isDone, shard }) =>
        !isDone && this.#cursors.get(shard.ParentShardId ?? '')?.isDone !== false,
    );
    await forEach(due, CALLS_IN_FLIGHT, (cursor) => this.#read(cursor, take));
  }

  async #list(): Promise<void> {
    type Output = {
      StreamDescription: { StreamStatus: string; Shards: Shard[]; LastEvaluatedShardId?: string };
    };
    const shards: Shard[] = [];
    let page: Output['StreamDescription'] | undefined;
    do {
      const input = { StreamArn: this.#arn, ExclusiveStartShardId: page?.LastEvaluatedShardId };
      page = (await this.#call<Output>('DescribeStream', input)).StreamDescription;
      shards.push(...page.Shards);
    } while (page.LastEvaluatedShardId !== undefined);
    // A shard that appears later has only records that are newer than the start.
    const type = this.#cursors.size === 0 ? this.#start : 'TRIM_HORIZON';
    for (const shard of shards.filter(({ ShardId }) => !this.#cursors.has(ShardId))) {
      const isDone =
        type === 'LATEST' && shard.SequenceNumberRange.EndingSequenceNumber !== undefined;
      this.#cursors.set(shard.ShardId, { shard, isDone, position: { ShardIteratorType: type } });
    }
    this.#isListed = page.StreamStatus !== 'ENABLING';
  }

  async #read(cursor: Cursor, take: (records: readonly StreamRecord[]) => void): Promise<void> {
    type Page = { Records: StreamRecord[]; NextShardIterator?: string };
    try {
      const input = { StreamArn: this.#arn, ShardId: cursor.shard.ShardId, ...cursor.position };
      cursor.iterator ??= (
        await this.#call<{ ShardIterator: string }>('GetShardIterator', input)
      ).ShardIterator;
      const { Records, NextShardIterator } = await this.#call<Page>('GetRecords', {
        ShardIterator: cursor.iterator,
        Limit: PAGE_RECORDS,
      });
      const SequenceNumber = Records.at(-1)?.dynamodb.SequenceNumber;
      if (SequenceNumber)
        cursor.position = { ShardIteratorType: 'AFTER_SEQUENCE_NUMBER', SequenceNumber };
      cursor.iterator = NextShardIterator;
      cursor.isDone = !NextShardIterator;
      if (cursor.isDone) this.#isListed = false;
      take(Records);
    } catch (error) {
      if (!hasCode(error, 'ExpiredIteratorException', 'TrimmedDataAccessException')) throw error;
      const isTrimmed = error.name === 'TrimmedDataAccessException';
      this.hasGap ||= isTrimmed || cursor.position.ShardIteratorType === 'LATEST';
      if (isTrimmed) cursor.position = { ShardIteratorType: 'TRIM_HORIZON' };
      cursor.iterator = undefined;
    }
  }
}
