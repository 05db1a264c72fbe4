import { performance, RealDate } from '../../platform/timers/index.ts';
import type { StreamRecord } from '../../public-types.ts';
import { type ApiClient, isRefusal } from '../client/index.ts';
import { END, type Position } from './checkpoints.ts';
import type { ListedShard } from './streams.ts';

/** DynamoDB often gives four or five empty pages before further records. After this many, a shard is assumed to have no more. */
const EMPTY_PAGES = 12;
/** The usual and the maximum clock skew of another service, which refuses our signatures beyond that maximum. */
const SKEW_SECONDS = { usual: 2, most: 900 };
const RETENTION_SECONDS = 86_400;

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
  readonly Records?: readonly ApiRecord[];
  readonly NextShardIterator?: string | null;
}

/** Reads the records of one shard in order, from a position on. */
export class ShardReader {
  /** The position after the records that were returned. */
  position: Position;
  /**
   * An estimate for services whose empty pages prove nothing: the records were returned that the shard had at this monotonic time. It is
   * based on the time of the last record, or on a long run of empty pages.
   */
  reachedAt = Number.NEGATIVE_INFINITY;
  readonly #client: ApiClient;
  readonly #shard: ShardOfStream;
  readonly #isClosed: boolean;
  readonly #onLoss: (loss: Loss) => void;
  #iterator: string | undefined;
  /** Records from before this time are left out, in seconds since 1970. */
  #since = 0;
  /** When the last pages were asked for, if they were all empty. */
  #emptyAt: number[] = [];
  /** Records were skipped. That is reported with the next page, so that the report covers all records before that page. */
  #hasSkipped = false;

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
    if (position.kind === 'since') this.#iterator = position.iterator;
  }

  /** Resolves with the next records in Lambda's form. There are none at the end, and after an empty page. */
  async read(): Promise<StreamRecord[]> {
    while (this.position.kind !== 'end') {
      try {
        const records = await this.#readPage();
        if (records) return records;
        this.#client.retries.stopping?.throwIfAborted();
      } catch (error) {
        // An emulator that was restarted may not know its iterator any more.
        const wasSaved =
          this.position.kind === 'since' && this.position.iterator === this.#iterator;
        this.#iterator = undefined;
        this.#emptyAt = [];
        if (isRefusal(error, 'ExpiredIterator') || (wasSaved && isRefusal(error, 'Validation')))
          continue;
        // After a recovery, a shard may end before records that were delivered (Y7).
        const isPastEnd =
          this.#isClosed && this.position.kind !== 'since' && isRefusal(error, 'Validation');
        const isTrimmed = isRefusal(error, 'TrimmedDataAccess');
        if (isTrimmed) this.#hasSkipped = true;
        else if (isRefusal(error, 'ResourceNotFound')) this.#onLoss('gone');
        else if (!isPastEnd) throw error;
        this.position = isTrimmed ? oldestNow() : END;
      }
    }
    return [];
  }

  /** Whether the shard has expired or was reset. If so, the loss is reported. An error of the cluster proves nothing. */
  async isGone(): Promise<boolean> {
    const isGone = await newestSequence(this.#client, this.#shard).then(
      () => false,
      (error: unknown) => isRefusal(error, 'ResourceNotFound'),
    );
    if (isGone) this.#onLoss('gone');
    return isGone;
  }

  /** Undefined: all records of the page were left out. */
  async #readPage(): Promise<StreamRecord[] | undefined> {
    this.#iterator ??= await this.#newIterator();
    const at = performance.now();
    const { records, next } = await pageAt(this.#client, this.#iterator);
    this.#iterator = next;
    if (this.#hasSkipped) this.#onLoss('trimmed');
    this.#hasSkipped = false;
    this.#notePage(at, records.at(-1));
    const first = records.findIndex((record) => timeOf(record) >= this.#since);
    const wanted = first < 0 ? [] : records.slice(first);
    const last = wanted.at(-1);
    if (last) this.#since = 0;
    if (next === undefined) this.position = END;
    else if (last) this.position = positionAfter(last);
    else if (records.length > 0) return undefined;
    else this.position = positionOf(next) ?? this.position;
    return wanted.map(({ userIdentity: who, ...record }) => ({
      ...record,
      ...(who && { userIdentity: { type: who.Type, principalId: who.PrincipalId } }),
      eventSourceARN: this.#shard.streamArn,
    }));
  }

  async #newIterator(): Promise<string> {
    const { position } = this;
    const iterator = await iteratorFor(this.#client, this.#shard, position);
    if (position.kind === 'since') this.#since = position.time;
    // Such a position names no record, so that the service does not refuse it.
    if ('time' in position && isBeyondRetention(position.time)) {
      this.#hasSkipped = true;
      this.position = oldestNow();
    }
    return iterator;
  }

  #notePage(at: number, last: ApiRecord | undefined): void {
    this.#emptyAt = last ? [] : [...this.#emptyAt, at].slice(-EMPTY_PAGES);
    if (this.#emptyAt.length === EMPTY_PAGES) this.reachedAt = this.#emptyAt[0] as number;
    if (!last) return;
    const ageMs = Math.max(0, RealDate.now() - 1000 * timeOf(last)) + 1000 * SKEW_SECONDS.usual;
    this.reachedAt = Math.max(this.reachedAt, at - ageMs);
  }
}

export function positionAfter({ dynamodb }: Pick<StreamRecord, 'dynamodb'>): Position {
  return { kind: 'after', sequence: dynamodb.SequenceNumber };
}

function oldestNow(): Position {
  return { kind: 'oldest', time: Math.floor(RealDate.now() / 1000) };
}

export function firstPosition({ SequenceNumberRange: range }: ListedShard): Position {
  return { kind: 'at', sequence: range.StartingSequenceNumber };
}

/**
 * The position in a shard at which a trigger without checkpoints begins. It names a record, because only a reader that asks for a
 * certain record gets an error when that has been trimmed. `onLoss` is called if records from the time on are gone already.
 */
export async function startPosition(
  client: ApiClient,
  streamArn: string,
  listed: ListedShard,
  from: 'oldest' | 'latest' | Date,
  onLoss: () => void,
): Promise<Position> {
  // The API takes a Timestamp of 0 for a missing one.
  const place =
    typeof from === 'string'
      ? { ShardIteratorType: from === 'latest' ? 'LATEST' : 'TRIM_HORIZON' }
      : { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: Math.max(1, from.getTime() / 1000) };
  const shard = { streamArn, shardId: listed.ShardId };
  const now = RealDate.now() / 1000;
  const { ShardIterator: iterator } = await iteratorAt(client, shard, place);
  const isForeign = sequenceIn(iterator) === undefined;
  if (isForeign && from === 'latest') {
    const isClosed = listed.SequenceNumberRange.EndingSequenceNumber !== undefined;
    return isClosed ? END : { kind: 'since', iterator, time: now - SKEW_SECONDS.most };
  }
  const known = positionOf(iterator);
  if (known || from === 'latest') return known ?? firstPosition(listed);
  const time = from === 'oldest' ? undefined : Math.floor(from.getTime() / 1000);
  const lacksFirst = isForeign && (await wasTrimmed(client, shard, firstPosition(listed)));
  if (lacksFirst && time !== undefined && isBeyondRetention(time)) onLoss();
  const { records, next } = await pageAt(client, iterator, 1);
  // Only the page has fixed the position, so that the question comes after it.
  if (time !== undefined && (await iteratorAt(client, shard, place)).RecordsTrimmed) onLoss();
  if (records[0]) return { kind: 'at', sequence: records[0].dynamodb.SequenceNumber };
  if (next === undefined) return END;
  if (isForeign && time !== undefined && !isBeyondRetention(time))
    return { kind: 'since', iterator: next, time };
  return positionOf(next) ?? (lacksFirst ? oldestNow() : firstPosition(listed));
}

/**
 * Whether the stream is Flotilla's, in which an empty page proves that the shard has no further record. Undefined: there is no shard to
 * tell it by.
 */
export async function isExactStream(
  client: ApiClient,
  streamArn: string,
  shards: readonly ListedShard[],
): Promise<boolean | undefined> {
  const shardId = shards.at(-1)?.ShardId;
  if (shardId === undefined) return undefined;
  try {
    const iterator = await iteratorFor(client, { streamArn, shardId }, oldestNow());
    return sequenceIn(iterator) !== undefined;
  } catch (error) {
    if (isRefusal(error, 'ResourceNotFound', 'TrimmedDataAccess')) return undefined;
    throw error;
  }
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

/** The time of the first record after a position in a stream of Flotilla, in seconds since 1970, and whether earlier ones are gone. */
export async function nextRecord(
  client: ApiClient,
  shard: ShardOfStream,
  position: Position,
): Promise<{ readonly time?: number | undefined; readonly isTrimmed: boolean }> {
  if (position.kind === 'end') return { isTrimmed: false };
  try {
    const iterator = await iteratorFor(client, shard, position);
    const [record] = (await pageAt(client, iterator, 1)).records;
    return { time: record && timeOf(record), isTrimmed: false };
  } catch (error) {
    if (isRefusal(error, 'TrimmedDataAccess') && position.kind !== 'oldest')
      return { ...(await nextRecord(client, shard, oldestNow())), isTrimmed: true };
    // The shard has expired since it was listed, or ends before the position (Y7).
    if (isRefusal(error, 'ResourceNotFound', 'Validation')) return { isTrimmed: false };
    throw error;
  }
}

/** Flotilla's iterators name the record before them (dynamodb/stream-names.ts). The text is empty if there is none, or it is not decided yet. */
function sequenceIn(iterator: string): string | undefined {
  return /\|\d+\|(\d{35}|)\|[0-9a-f]{1,8}$/.exec(iterator)?.[1];
}

function positionOf(iterator: string): Position | undefined {
  const sequence = sequenceIn(iterator);
  return sequence ? { kind: 'after', sequence } : undefined;
}

async function iteratorFor(client: ApiClient, shard: ShardOfStream, position: Position) {
  return (await iteratorAt(client, shard, iteratorParameters(position))).ShardIterator;
}

function iteratorParameters(position: Position): object {
  if (!('sequence' in position)) return { ShardIteratorType: 'TRIM_HORIZON' };
  const ShardIteratorType = position.kind === 'at' ? 'AT_SEQUENCE_NUMBER' : 'AFTER_SEQUENCE_NUMBER';
  return { ShardIteratorType, SequenceNumber: position.sequence };
}

function timeOf({ dynamodb }: ApiRecord): number {
  return dynamodb.ApproximateCreationDateTime;
}

function isBeyondRetention(time: number): boolean {
  return time < RealDate.now() / 1000 - RETENTION_SECONDS;
}

async function wasTrimmed(
  client: ApiClient,
  shard: ShardOfStream,
  position: Position,
): Promise<boolean> {
  try {
    // Either call may be the one that is refused.
    await pageAt(client, await iteratorFor(client, shard, position), 1);
    return false;
  } catch (error) {
    if (isRefusal(error, 'TrimmedDataAccess')) return true;
    throw error;
  }
}

/** Without `next`, the shard has ended. */
async function pageAt(
  client: ApiClient,
  ShardIterator: string,
  Limit?: number,
): Promise<{ readonly records: readonly ApiRecord[]; readonly next: string | undefined }> {
  const page = await client.call<Page>('GetRecords', { ShardIterator, Limit });
  return { records: page.Records ?? [], next: page.NextShardIterator ?? undefined };
}

function iteratorAt(
  client: ApiClient,
  { streamArn, shardId }: ShardOfStream,
  place: object,
): Promise<{ readonly ShardIterator: string; readonly RecordsTrimmed?: true }> {
  return client.call('GetShardIterator', { StreamArn: streamArn, ShardId: shardId, ...place });
}
