import type { StreamRecord } from '../../public-types.ts';
import { type ApiClient, isRefusal } from '../client/index.ts';
import { END, OLDEST, type Position } from './checkpoints.ts';
import type { ListedShard } from './streams.ts';

export interface ShardOfStream {
  readonly streamArn: string;
  readonly shardId: string;
}

/** Why records of a shard can no longer be read: they were trimmed, or the whole shard is gone. */
export type Loss = 'trimmed' | 'gone';

/** A record as GetRecords has it. */
type ApiRecord = Omit<StreamRecord, 'eventSourceARN' | 'userIdentity'> & {
  readonly userIdentity?: { readonly Type: string; readonly PrincipalId: string };
};

interface Page {
  readonly Records: readonly ApiRecord[];
  readonly NextShardIterator?: string;
}

/** Reads the records of one shard in order, from a position on. */
export class ShardReader {
  /** The position after the records that were returned. */
  position: Position;
  readonly #client: ApiClient;
  readonly #shard: ShardOfStream;
  readonly #isClosed: boolean;
  readonly #onLoss: (loss: Loss) => void;
  #iterator: string | undefined;

  /** `onLoss` is called if records were trimmed before they were read. */
  constructor(
    client: ApiClient,
    streamArn: string,
    shard: ListedShard,
    position: Position,
    onLoss: (loss: Loss) => void,
  ) {
    this.#client = client;
    this.#shard = { streamArn, shardId: shard.ShardId };
    this.#isClosed = shard.SequenceNumberRange.EndingSequenceNumber !== undefined;
    this.position = position;
    this.#onLoss = onLoss;
  }

  /** Resolves with the next records in Lambda's form. There are none if the reader has caught up, or is at the end. */
  async read(): Promise<StreamRecord[]> {
    while (this.position.kind !== 'end') {
      try {
        return await this.#readPage();
      } catch (error) {
        this.#iterator = undefined;
        if (isRefusal(error, 'ExpiredIterator')) continue;
        // After a recovery, a shard may end before records that were delivered (Y7).
        const isPastEnd = this.#isClosed && isRefusal(error, 'Validation');
        const isTrimmed = isRefusal(error, 'TrimmedDataAccess');
        if (isTrimmed || isRefusal(error, 'ResourceNotFound'))
          this.#onLoss(isTrimmed ? 'trimmed' : 'gone');
        else if (!isPastEnd) throw error;
        this.position = isTrimmed ? OLDEST : END;
      }
    }
    return [];
  }

  async #readPage(): Promise<StreamRecord[]> {
    this.#iterator ??= (
      await iteratorAt(this.#client, this.#shard, placeOf(this.position))
    ).ShardIterator;
    const { Records, NextShardIterator } = await this.#client.call<Page>('GetRecords', {
      ShardIterator: this.#iterator,
    });
    this.#iterator = NextShardIterator;
    const last = Records.at(-1);
    if (NextShardIterator === undefined) this.position = END;
    else if (last) this.position = positionAfter(last);
    else this.position = positionOf(NextShardIterator) ?? this.position;
    return Records.map(({ userIdentity: who, ...record }) => ({
      ...record,
      ...(who && { userIdentity: { type: who.Type, principalId: who.PrincipalId } }),
      eventSourceARN: this.#shard.streamArn,
    }));
  }
}

export function positionAfter({ dynamodb }: Pick<StreamRecord, 'dynamodb'>): Position {
  return { kind: 'after', sequence: dynamodb.SequenceNumber };
}

export function firstPosition({ SequenceNumberRange: range }: ListedShard): Position {
  return { kind: 'at', sequence: range.StartingSequenceNumber };
}

/**
 * The position in a shard at which a trigger without checkpoints begins. It names a record, because only a reader that asks for a certain
 * record is told when that has been trimmed. `onLoss` is called if records from the time on are gone already.
 */
export async function startPosition(
  client: ApiClient,
  streamArn: string,
  listed: ListedShard,
  from: 'oldest' | 'latest' | Date,
  onLoss: () => void,
): Promise<Position> {
  const place =
    typeof from === 'string'
      ? { ShardIteratorType: from === 'latest' ? 'LATEST' : 'TRIM_HORIZON' }
      : { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: from.getTime() / 1000 };
  const shard = { streamArn, shardId: listed.ShardId };
  const { ShardIterator, RecordsTrimmed } = await iteratorAt(client, shard, place);
  if (RecordsTrimmed) onLoss();
  const known = positionOf(ShardIterator);
  if (known || from === 'latest') return known ?? firstPosition(listed);
  const { Records, NextShardIterator: next } = await client.call<Page>('GetRecords', {
    ShardIterator,
    Limit: 1,
  });
  if (Records[0]) return { kind: 'at', sequence: Records[0].dynamodb.SequenceNumber };
  return next === undefined ? END : (positionOf(next) ?? firstPosition(listed));
}

/** The sequence number of the newest record of a shard, or an empty text if it has had none. Undefined: the endpoint is not Flotilla. */
export async function newestSequence(
  client: ApiClient,
  shard: ShardOfStream,
): Promise<string | undefined> {
  return sequenceIn(
    (await iteratorAt(client, shard, { ShardIteratorType: 'LATEST' })).ShardIterator,
  );
}

/** Flotilla's iterators name the record before them (dynamodb/streams/names.ts). The text is empty if there is none, or it is not decided yet. */
function sequenceIn(iterator: string): string | undefined {
  return /\|\d+\|(\d{35}|)\|[0-9a-f]{1,8}$/.exec(iterator)?.[1];
}

function positionOf(iterator: string): Position | undefined {
  const sequence = sequenceIn(iterator);
  return sequence ? { kind: 'after', sequence } : undefined;
}

function placeOf(position: Position): object {
  if (!('sequence' in position)) return { ShardIteratorType: 'TRIM_HORIZON' };
  const ShardIteratorType = position.kind === 'at' ? 'AT_SEQUENCE_NUMBER' : 'AFTER_SEQUENCE_NUMBER';
  return { ShardIteratorType, SequenceNumber: position.sequence };
}

function iteratorAt(
  client: ApiClient,
  { streamArn, shardId }: ShardOfStream,
  place: object,
): Promise<{ readonly ShardIterator: string; readonly RecordsTrimmed?: true }> {
  return client.call('GetShardIterator', { StreamArn: streamArn, ShardId: shardId, ...place });
}
