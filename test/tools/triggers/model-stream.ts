import {
  END_POSITION,
  sequenceNumberOf,
  shardIdOf,
} from '../../../src/api/dynamodb/stream-names.ts';
import type { SimRandom } from '../../../src/sim/index.ts';

type Members = Record<string, unknown>;

const KEYS = 4;
const SHARDS_IN_PAGE = 3;

export interface Change {
  readonly key: number;
  /** The time of the change, which no other event has. It is also the item's value. */
  readonly at: number;
  /** The time from which a reader that begins at the oldest record no longer gets this one. */
  lostAt?: number;
}

interface Shard {
  readonly id: string;
  readonly bornAt: number;
  readonly parent: Shard | undefined;
  readonly keys: readonly number[];
  readonly changes: Change[];
  trimmed: number;
  closedAt?: number;
  isExpired?: true;
}

class Refusal extends Error {}

/**
 * A model of one table's stream, which answers as `docs/streams.md` says. Its shards end, split, are trimmed and expire in any order that
 * the manual allows, and many of them are empty. Time counts events.
 */
export class ModelStream {
  readonly changes: Change[] = [];
  hasDeleted = false;
  readonly #arn = 'arn:aws:dynamodb:ddblocal:000000000000:table/orders/stream/2026-01-01T00:00:00';
  readonly #random: SimRandom;
  readonly #shards: Shard[] = [];
  #time = 0;

  constructor(random: SimRandom) {
    this.#random = random;
    this.#addShard(undefined, [...Array(KEYS).keys()]);
  }

  /** Returns a time after all earlier events, in milliseconds. */
  tick(): number {
    this.#time += 1_000;
    return this.#time;
  }

  get isGone(): boolean {
    return this.#listed().length === 0;
  }

  /** Lets one random thing happen. */
  step(): void {
    const random = this.#random;
    const open = this.#shards.filter(({ closedAt }) => closedAt === undefined);
    const draw = random.below(40);
    if (draw < 3) this.#expire(this.#time - 1_000 * random.below(30));
    else if (open.length === 0) return;
    else if (draw < 5) this.#trim(random.pick(this.#listed()));
    else if (draw < 18) this.#end(random.pick(open));
    else {
      const { keys, changes } = random.pick(open);
      const change = { key: random.pick(keys), at: this.tick() };
      changes.push(change);
      this.changes.push(change);
    }
  }

  /** More than a day passes, in which the stream may be disabled. */
  skipDay(): void {
    for (let steps = this.#random.below(8); steps > 0; steps--) this.step();
    if (this.#random.once(6)) for (const shard of this.#shards) shard.closedAt ??= this.tick();
    this.#expire(this.tick());
  }

  answer(operation: string, input: Members): { status: number; text: string } {
    try {
      return { status: 200, text: JSON.stringify(this.#outputOf(operation, input)) };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return { status: 400, text: JSON.stringify({ __type: `${error.message}Exception` }) };
    }
  }

  #listed(): Shard[] {
    return this.#shards.filter(({ isExpired }) => !isExpired);
  }

  #addShard(parent: Shard | undefined, keys: readonly number[]): void {
    const bornAt = this.tick();
    const id = shardIdOf({ bornAt, shard: this.#shards.length });
    this.#shards.push({ id, bornAt, parent, keys, changes: [], trimmed: 0 });
  }

  #end(shard: Shard): void {
    const { keys } = shard;
    const half = keys.length > 1 && this.#random.once(4) ? keys.length / 2 : 0;
    shard.closedAt = this.tick();
    for (const part of [keys.slice(0, half), keys.slice(half)])
      if (part.length > 0) this.#addShard(shard, part);
  }

  #trim(shard: Shard): void {
    if (shard.trimmed === shard.changes.length) return;
    shard.trimmed += 1 + this.#random.below(shard.changes.length - shard.trimmed);
    this.#lose(shard.changes.slice(0, shard.trimmed));
    for (let { parent } = shard; parent; parent = parent.parent) this.#lose(parent.changes);
  }

  #expire(before: number): void {
    for (const shard of this.#listed()) {
      if (shard.closedAt === undefined || shard.closedAt >= before) continue;
      shard.isExpired = true;
      this.#lose(shard.changes);
    }
  }

  #lose(changes: readonly Change[]): void {
    this.hasDeleted = true;
    for (const change of changes) change.lostAt ??= this.tick();
  }

  #outputOf(operation: string, input: Members): object {
    if (operation === 'ListStreams')
      return { Streams: this.isGone ? [] : [{ StreamArn: this.#arn }] };
    if (this.isGone) throw new Refusal('ResourceNotFound');
    if (operation === 'DescribeStream') return { StreamDescription: this.#describe(input) };
    return operation === 'GetRecords' ? this.#records(input) : this.#iterator(input);
  }

  #describe({ ExclusiveStartShardId: after = '' }: Members): object {
    const found = this.#listed().filter(({ id }) => id > String(after));
    const page = found.slice(0, SHARDS_IN_PAGE);
    return {
      StreamStatus: this.#shards.every(({ closedAt }) => closedAt) ? 'DISABLED' : 'ENABLED',
      Shards: page.map((shard) => ({
        ShardId: shard.id,
        ParentShardId: shard.parent?.id,
        SequenceNumberRange: {
          StartingSequenceNumber: sequenceOf(shard, 1),
          EndingSequenceNumber: shard.closedAt && sequenceOf(shard, END_POSITION),
        },
      })),
      LastEvaluatedShardId: found.length > page.length ? page.at(-1)?.id : undefined,
    };
  }

  #iterator({ ShardId, ShardIteratorType: type, SequenceNumber, Timestamp }: Members): object {
    const shard = this.#listed().find(({ id }) => id === ShardId);
    if (!shard) throw new Refusal('ResourceNotFound');
    const { changes, trimmed, closedAt } = shard;
    const end = closedAt ? END_POSITION : changes.length;
    if (type === 'TRIM_HORIZON') return { ShardIterator: iteratorOf(shard, undefined) };
    if (type === 'LATEST') return { ShardIterator: iteratorOf(shard, end) };
    if (type === 'AT_TIMESTAMP') {
      const before = changes.filter(({ at }) => at < 1000 * Number(Timestamp)).length;
      const after = before <= trimmed ? undefined : before === changes.length ? end : before;
      return {
        ShardIterator: iteratorOf(shard, after),
        RecordsTrimmed: before < trimmed || undefined,
      };
    }
    const after =
      Number(String(SequenceNumber).slice(10, 25)) - Number(type === 'AT_SEQUENCE_NUMBER');
    if (after < trimmed) throw new Refusal('TrimmedDataAccess');
    return { ShardIterator: iteratorOf(shard, after) };
  }

  #records({ ShardIterator, Limit = 1 + this.#random.below(4) }: Members): object {
    const [id, place] = String(ShardIterator).split('|');
    const shard = this.#listed().find((one) => one.id === id);
    const after = place === '' ? undefined : Number(place);
    if (!shard || (after !== undefined && after < shard.trimmed))
      throw new Refusal('TrimmedDataAccess');
    const from = after ?? shard.trimmed;
    const page = shard.changes.slice(from, from + Number(Limit));
    const reached = from + page.length;
    const isAtEnd = shard.closedAt !== undefined && reached >= shard.changes.length;
    const hasGap =
      after !== END_POSITION && (isAtEnd || after === undefined) && this.#isFollowedByGap(shard);
    if (hasGap && after === undefined) return { Records: [] };
    if (hasGap && page.length === 0) throw new Refusal('TrimmedDataAccess');
    return {
      Records: page.map(({ key, at }, i) => ({
        dynamodb: {
          Keys: { id: { N: `${key}` } },
          SequenceNumber: sequenceOf(shard, from + i + 1),
          ApproximateCreationDateTime: at / 1000,
          SizeBytes: 1,
        },
      })),
      NextShardIterator: isAtEnd && !hasGap ? undefined : iteratorOf(shard, reached),
    };
  }

  #isFollowedByGap(shard: Shard): boolean {
    return this.#shards.some(
      (child) => child.parent === shard && (child.trimmed > 0 || this.#isFollowedByGap(child)),
    );
  }
}

function sequenceOf({ bornAt }: Shard, position: number): string {
  return sequenceNumberOf({ shard: 0, epoch: bornAt / 1000 }, position);
}

function iteratorOf(shard: Shard, after: number | undefined): string {
  return `${shard.id}|${after ?? ''}|0|${after ? sequenceOf(shard, after) : ''}|0`;
}
