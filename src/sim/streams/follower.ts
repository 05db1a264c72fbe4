import { decodeIterator, END_POSITION } from '../../api/dynamodb/index.ts';
import { CLOCK_ERROR_MS } from '../../base/ports/index.ts';

/** An item or a key in the JSON of the API. */
export type Image = Readonly<Record<string, unknown>>;

export interface StreamRecord {
  readonly eventID: string;
  readonly eventName: 'INSERT' | 'MODIFY' | 'REMOVE';
  readonly dynamodb: {
    readonly Keys: Image;
    readonly OldImage?: Image;
    readonly NewImage?: Image;
    readonly SequenceNumber: string;
    readonly ApproximateCreationDateTime: number;
  };
}

export interface StreamShard {
  readonly ShardId: string;
  readonly ParentShardId?: string;
  readonly SequenceNumberRange: {
    readonly StartingSequenceNumber: string;
    readonly EndingSequenceNumber?: string;
  };
}

/** Sends a request of the API. Resolves with the body of the response, the name of its error, or undefined if there was no response. */
export type Ask = (operation: string, parameters: object) => Promise<object | string | undefined>;

interface Description {
  readonly StreamDescription: {
    readonly StreamStatus: string;
    readonly Shards: readonly StreamShard[];
    readonly LastEvaluatedShardId?: string;
  };
}

interface Page {
  readonly Records: readonly StreamRecord[];
  readonly NextShardIterator?: string;
}

interface Progress {
  readonly shard: StreamShard;
  iterator?: string | undefined;
  last?: StreamRecord['dynamodb'];
  /** It resumes at the oldest record that is kept, as after records were trimmed before they were read. */
  isOvertaken?: boolean;
  isDone?: boolean;
}

/**
 * Reads a stream through the API, parents before children, and checks what is promised about its shards (Y3). Like many consumers, it
 * asks only for the shards after the last one that it knows.
 */
export class StreamFollower {
  readonly arn: string;
  status = 'ENABLING';
  /** Whether records were trimmed before they were read. */
  hasGaps = false;
  /** Whether the newest record of a shard is asked for before each page, so that an empty page can be checked (Y6). */
  checksEmptyPages = false;
  emptyPagesChecked = 0;
  readonly #shards = new Map<string, Progress>();
  readonly #take: (record: StreamRecord) => void;
  readonly #fromHorizon: boolean;

  /** With `fromHorizon`, each shard is begun at TRIM_HORIZON instead of at its first sequence number. */
  constructor(arn: string, take: (record: StreamRecord) => void, fromHorizon = false) {
    this.#fromHorizon = fromHorizon;
    this.arn = arn;
    this.#take = take;
  }

  get shards(): readonly StreamShard[] {
    return Array.from(this.#shards.values(), ({ shard }) => shard);
  }

  /** Whether the stream is disabled and was read to its end. */
  get isDone(): boolean {
    return this.status === 'DISABLED' && [...this.#shards.values()].every(({ isDone }) => isDone);
  }

  /** Makes the next round begin from the sequence numbers, as after a restart of the consumer. */
  forgetIterators(): void {
    for (const progress of this.#shards.values()) progress.iterator = undefined;
  }

  /** Reads one page of each shard whose turn it is. Resolves with true if all requests were answered, and nothing was new. Throws for a fault. */
  async round(ask: Ask, limit = 1_000): Promise<boolean> {
    const isListed = await this.#list(ask, limit);
    const due = [...this.#shards.values()].filter(
      ({ shard, isDone }) =>
        !isDone && (!shard.ParentShardId || this.#shards.get(shard.ParentShardId)?.isDone),
    );
    const quiet = await Promise.all(due.map((progress) => this.#read(progress, ask, limit)));
    return isListed && !quiet.includes(false);
  }

  /**
   * If a shard has lost its first record, a reader that begins at the horizon of an ancestor must get nothing there, or it would pass a gap
   * without an error (Y5). Resolves with whether the shard has lost it. Throws for a fault.
   */
  async checkAncestors(shard: StreamShard, ask: Ask): Promise<boolean> {
    const iterator = (ShardId: string, place: object) =>
      ask('GetShardIterator', { StreamArn: this.arn, ShardId, ...place });
    const SequenceNumber = shard.SequenceNumberRange.StartingSequenceNumber;
    const first = await iterator(shard.ShardId, {
      ShardIteratorType: 'AT_SEQUENCE_NUMBER',
      SequenceNumber,
    });
    if (first !== 'TrimmedDataAccessException') return false;
    for (let id = shard.ParentShardId; id; id = this.#shards.get(id)?.shard.ParentShardId) {
      const horizon = body(await iterator(id, { ShardIteratorType: 'TRIM_HORIZON' }));
      const page = horizon && (await ask('GetRecords', horizon));
      if (typeof page !== 'object') continue;
      const { Records, NextShardIterator } = page as Page;
      // A node with an old map may begin the shard, and tells the reader at its end.
      if (Records.length > 0 && NextShardIterator === undefined)
        throw new Error(`[Y5] ${id} has ended without an error before the gap in ${shard.ShardId}`);
    }
    return true;
  }

  async #list(ask: Ask, Limit: number): Promise<boolean> {
    for (;;) {
      const ExclusiveStartShardId = [...this.#shards.keys()].at(-1);
      const parameters = { StreamArn: this.arn, ExclusiveStartShardId, Limit };
      const found = body<Description>(await ask('DescribeStream', parameters));
      if (!found) return false;
      const { Shards, StreamStatus, LastEvaluatedShardId } = found.StreamDescription;
      for (const shard of Shards) {
        const { ShardId: id, ParentShardId: parent } = shard;
        if (parent !== undefined && !this.#shards.has(parent))
          throw new Error(`[Y3] the parent of ${id} was never listed`);
        this.#shards.set(id, { shard, isOvertaken: this.#fromHorizon });
      }
      if (LastEvaluatedShardId !== undefined) continue;
      this.status = StreamStatus;
      return true;
    }
  }

  async #read(progress: Progress, ask: Ask, Limit: number): Promise<boolean> {
    const ShardIterator = progress.iterator ?? (await this.#iteratorOf(progress, ask));
    if (ShardIterator === undefined) return false;
    const newest = this.checksEmptyPages ? await this.#newestOf(progress.shard, ask) : undefined;
    const page = this.#unlessLost<Page>(
      await ask('GetRecords', { ShardIterator, Limit }),
      progress,
    );
    if (!page) return false;
    for (const record of page.Records) {
      const { last } = progress;
      const { SequenceNumber: number, ApproximateCreationDateTime: time } = record.dynamodb;
      // Times fall only by more than this, after the clocks of most hosts were ahead.
      const fallMs = 1000 * ((last?.ApproximateCreationDateTime ?? 0) - time);
      if (last && (number <= last.SequenceNumber || (fallMs > 0 && fallMs < CLOCK_ERROR_MS)))
        throw new Error(
          `[Y1] ${number} of ${time} follows ${last.SequenceNumber} of ${last.ApproximateCreationDateTime}`,
        );
      progress.last = record.dynamodb;
      progress.isOvertaken = false;
      this.#take(record);
    }
    const next = page.Records.length === 0 && decodeIterator(page.NextShardIterator ?? '');
    if (next && newest !== undefined) {
      if ((next.after ?? 0) < newest)
        throw new Error(`[Y6] a page after the record ${next.after} of ${newest} was empty`);
      this.emptyPagesChecked++;
    }
    progress.iterator = page.NextShardIterator;
    progress.isDone = page.NextShardIterator === undefined;
    return page.Records.length === 0 && !progress.isDone;
  }

  /** The position of the newest record. Undefined: the shard is closed, or there was no response. */
  async #newestOf({ ShardId }: StreamShard, ask: Ask): Promise<number | undefined> {
    const parameters = { StreamArn: this.arn, ShardId, ShardIteratorType: 'LATEST' };
    const found = body<{ ShardIterator: string }>(await ask('GetShardIterator', parameters));
    const after = found && decodeIterator(found.ShardIterator)?.after;
    return after === END_POSITION ? undefined : after;
  }

  async #iteratorOf(progress: Progress, ask: Ask): Promise<string | undefined> {
    const { shard, last, isOvertaken } = progress;
    const SequenceNumber = last?.SequenceNumber ?? shard.SequenceNumberRange.StartingSequenceNumber;
    const place = isOvertaken
      ? { ShardIteratorType: 'TRIM_HORIZON' }
      : { ShardIteratorType: `${last ? 'AFTER' : 'AT'}_SEQUENCE_NUMBER`, SequenceNumber };
    const found = await ask('GetShardIterator', {
      StreamArn: this.arn,
      ShardId: shard.ShardId,
      ...place,
    });
    return this.#unlessLost<{ ShardIterator: string }>(found, progress)?.ShardIterator;
  }

  #unlessLost<Body>(response: object | string | undefined, progress: Progress): Body | undefined {
    const isTrimmed = response === 'TrimmedDataAccessException';
    if (!isTrimmed && response !== 'ExpiredIteratorException') return body<Body>(response);
    progress.iterator = undefined;
    progress.isOvertaken ||= isTrimmed;
    this.hasGaps ||= isTrimmed;
    return undefined;
  }
}

function body<Body>(response: object | string | undefined): Body | undefined {
  if (typeof response === 'string')
    throw new Error(`[Y6] a request for a stream was answered with ${response}`);
  return response as Body | undefined;
}
