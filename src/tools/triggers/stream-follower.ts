import { setMaxListeners } from 'node:events';
import { performance } from '../../platform/timers/index.ts';
import { type ApiClient, forEach, isRefusal, pause } from '../client/index.ts';
import { CatchUp } from './catch-up.ts';
import type { Checkpoints, Position, Start } from './checkpoints.ts';
import { PollSchedule } from './poll-schedule.ts';
import type { Settings } from './settings.ts';
import { consumeShard } from './shard-consumer.ts';
import {
  firstPosition,
  isExactStream,
  type Loss,
  newestSequence,
  ShardReader,
} from './shard-reader.ts';
import {
  type DescribedStream,
  describeStream,
  isLater,
  type ListedShard,
  streamsOf,
} from './streams.ts';

/** The stream is described again this often, and whenever a shard has ended. */
const DESCRIBE_MS = 10_000;
/** The interval while no shard is read, or shards are missing. */
const IDLE_DESCRIBE_MS = 250;
/** DynamoDB may list the children of a closed shard some seconds late. They are expected for this long. */
const CHILDREN_MS = 30_000;
const RENEW_MS = 1_500;
const MARKS_IN_FLIGHT = 16;

export interface FollowerHost {
  readonly client: ApiClient;
  readonly settings: Settings;
  readonly checkpoints: Checkpoints;
  /** Every record is done that the table had at this monotonic time. */
  onCaughtUp(at: number): void;
  /** The latest monotonic time for which a caller waits for `onCaughtUp`. */
  awaitedAt(): number;
  readonly onLoss?: (() => void) | undefined;
}

/**
 * Reads all shards of a stream, each after its parent (X5). When the stream has ended, it continues with the next stream of a table
 * of the same name. It lives as long as this process holds the checkpoints, and ends with the first error.
 */
export class StreamFollower {
  readonly #host: FollowerHost;
  readonly #positions: Map<string, Position>;
  readonly #ending = new AbortController();
  /** The shards that are being read. One that has ended stays until its children are here. */
  readonly #reading = new Map<string, { hasEnded: boolean }>();
  /** For the shards that were listed last. */
  #catchUps = new Map<string, CatchUp>();
  /** The listed shards that were open. There are none to mark if the endpoint does not tell their newest records. */
  #toMark: readonly string[] = [];
  /** See {@link isExactStream}. */
  #isExact: boolean | undefined;
  /** Since when each closed shard has been listed without a child. */
  #childless = new Map<string, number>();
  #lacksShards = false;
  /** The stream whose missing shards have already been reported to the user. */
  #goneArn: string | undefined;
  readonly #tasks = new Set<Promise<void>>();
  #start: Start;
  #wake = new AbortController();

  constructor(host: FollowerHost, start: Start, positions: Map<string, Position>) {
    this.#host = host;
    this.#start = start;
    this.#positions = positions;
    setMaxListeners(0, this.#ending.signal);
  }

  /** Rejects with the reason for its end, when no call of the handler is in flight any more. */
  async run(stopping: AbortSignal): Promise<never> {
    const { signal } = this.#ending;
    const stop = () => this.#end(stopping.reason);
    stopping.addEventListener('abort', stop);
    if (stopping.aborted) stop();
    // The lease is also renewed while the last calls end.
    const ended = new AbortController();
    const renewing = this.#renew(ended.signal).catch((error: unknown) => this.#end(error));
    while (!signal.aborted) {
      this.#wake = new AbortController();
      await this.#poll().catch((error: unknown) => this.#end(error));
      const isIdle = this.#reading.size === 0 || this.#lacksShards;
      await pause(isIdle ? IDLE_DESCRIBE_MS : DESCRIBE_MS, this.#wake.signal);
    }
    await Promise.all(this.#tasks);
    ended.abort();
    await renewing;
    stopping.removeEventListener('abort', stop);
    throw signal.reason;
  }

  /** Must be called when a caller begins to wait for `onCaughtUp`. */
  wake(): void {
    this.#wake.abort();
  }

  #end(reason: unknown): void {
    this.#ending.abort(reason);
    this.#wake.abort();
  }

  async #renew(signal: AbortSignal): Promise<void> {
    for (await pause(RENEW_MS, signal); !signal.aborted; await pause(RENEW_MS, signal))
      await this.#host.checkpoints.renew();
  }

  async #poll(): Promise<void> {
    const at = performance.now();
    // Only a description that is asked for after a shard's end is sure to have its children.
    const ended = [...this.#reading].flatMap(([id, { hasEnded }]) => (hasEnded ? id : []));
    const newest = await this.#newestRecords();
    const stream = await describeStream(this.#host.client, this.#start.streamArn);
    const shards = stream?.shards ?? [];
    this.#isExact ??= await isExactStream(this.#host.client, this.#start.streamArn, shards);
    const listed = new Set(shards.map(({ ShardId }) => ShardId));
    const isOpen = (id: string) =>
      this.#reading.has(id) || (listed.has(id) && this.#positions.get(id)?.kind !== 'end');
    // A shard that has a checkpoint is missed if it expires unread.
    for (const shard of shards)
      if (!this.#positions.has(shard.ShardId))
        await this.#save(shard.ShardId, firstPosition(shard));
    // Nothing may be awaited between these steps, or the others would seem caught up without the children.
    this.#noteListed(shards, newest, at);
    this.#noteMissing(stream, at);
    for (const id of ended) this.#reading.delete(id);
    for (const shard of shards) {
      const { ShardId: id, ParentShardId: parent } = shard;
      const mustWait = parent !== undefined && isOpen(parent);
      if (isOpen(id) && !this.#reading.has(id) && !mustWait) this.#consume(shard);
    }
    this.#report();
    for (const [id, { kind }] of this.#positions) {
      if (listed.has(id) || this.#reading.has(id)) continue;
      if (kind !== 'end') this.#reportLoss(id, 'gone');
      await this.#save(id, undefined);
    }
    if (this.#reading.size === 0 && !this.#lacksShards) await this.#goOn(stream, at);
  }

  /** The open shards whose newest records a caller needs to know, since a shard that is written to steadily has no empty page. */
  #unmarked(): string[] {
    const awaitedAt = this.#host.awaitedAt();
    return this.#toMark.filter((id) => (this.#catchUps.get(id)?.markedAt ?? 0) < awaitedAt);
  }

  async #newestRecords(): Promise<ReadonlyMap<string, string>> {
    const { streamArn } = this.#start;
    const newest = new Map<string, string>();
    await forEach(this.#unmarked(), MARKS_IN_FLIGHT, async (shardId) => {
      try {
        const sequence = await newestSequence(this.#host.client, { streamArn, shardId });
        if (sequence !== undefined) newest.set(shardId, sequence);
      } catch (error) {
        if (!isRefusal(error, 'ResourceNotFound')) throw error;
      }
    });
    return newest;
  }

  /** The newest record of a shard is a mark only if the shard was still open afterwards. Otherwise its children may have had later ones. */
  #noteListed(
    shards: readonly ListedShard[],
    newest: ReadonlyMap<string, string>,
    at: number,
  ): void {
    const known = this.#catchUps;
    this.#catchUps = new Map();
    for (const { ShardId: id, ParentShardId: parent = '' } of shards) {
      const inherited = this.#catchUps.get(parent)?.timeAt(this.#positions.get(parent));
      this.#catchUps.set(id, known.get(id) ?? new CatchUp(inherited));
    }
    const open = shards
      .filter(({ SequenceNumberRange: range }) => range.EndingSequenceNumber === undefined)
      .map(({ ShardId }) => ShardId);
    for (const id of open) {
      const catchUp = this.#catchUps.get(id) as CatchUp;
      const sequence = newest.get(id);
      catchUp.openAt = at;
      if (sequence !== undefined) catchUp.mark(at, sequence);
    }
    this.#toMark = this.#isExact ? open : [];
    if (this.#unmarked().some((id) => !known.has(id))) this.wake();
  }

  /** Nothing is caught up while shards are still to be listed, since they may have records already. */
  #noteMissing(stream: DescribedStream | undefined, at: number): void {
    const shards = stream && !stream.isDisabled && !this.#isExact ? stream.shards : [];
    const parents = new Set(shards.map(({ ParentShardId }) => ParentShardId));
    const known = this.#childless;
    this.#childless = new Map();
    for (const { ShardId: id, SequenceNumberRange: range } of shards) {
      const isClosed =
        range.EndingSequenceNumber !== undefined || this.#positions.get(id)?.kind === 'end';
      if (isClosed && !parents.has(id)) this.#childless.set(id, known.get(id) ?? at);
    }
    this.#lacksShards =
      (stream?.isEnabling === true && !this.#isExact) ||
      [...this.#childless.values()].some((since) => at - since < CHILDREN_MS);
  }

  #report(): void {
    if (this.#lacksShards) return;
    if (this.#reading.size === 0 || this.#host.awaitedAt() === Number.NEGATIVE_INFINITY) return;
    const timeOf = (id: string) =>
      this.#catchUps.get(id)?.timeAt(this.#positions.get(id)) ?? Number.NEGATIVE_INFINITY;
    this.#host.onCaughtUp(Math.min(...Array.from(this.#reading.keys(), timeOf)));
  }

  /** No shard is left to read. */
  async #goOn(stream: DescribedStream | undefined, at: number): Promise<void> {
    const { client, settings, checkpoints } = this.#host;
    const hasEnded = !stream || stream.isDisabled;
    const arns = await streamsOf(client, settings.table);
    const streamArn =
      arns.find((arn) => isLater(arn, this.#start.streamArn)) ?? (stream ? undefined : arns.at(-1));
    if (streamArn === undefined) this.#host.onCaughtUp(at);
    if (streamArn === undefined || !hasEnded) return;
    settings.notice(`the stream of ${settings.table} has ended; going on with ${streamArn}`);
    this.#start = { streamArn };
    await checkpoints.saveStart(this.#start);
    // The next poll deletes the checkpoints of the old stream.
    this.#wake.abort();
  }

  #consume(listed: ListedShard): void {
    const { ShardId: shardId } = listed;
    const { client, settings, checkpoints } = this.#host;
    const state = { hasEnded: false };
    const shard = { streamArn: this.#start.streamArn, shardId };
    const position = this.#positions.get(shardId) ?? firstPosition(listed);
    const reader = new ShardReader(client, shard.streamArn, listed, position, (loss) =>
      this.#reportLoss(shardId, loss),
    );
    this.#reading.set(shardId, state);
    const task: Promise<void> = consumeShard(reader, {
      settings,
      shard,
      schedule: new PollSchedule(checkpoints.isInTable === true),
      signal: this.#ending.signal,
      assertHeld: () => checkpoints.assertHeld(),
      save: async (reached) => {
        await this.#save(shardId, reached);
        // A shard that is written to steadily has no run of empty pages.
        if (this.#isExact || JSON.stringify(reached) !== JSON.stringify(reader.position)) return;
        this.#catchUps.get(shardId)?.estimated(reader.reachedAt);
        this.#report();
      },
      onEmptied: (at) => {
        if (this.#isExact) this.#catchUps.get(shardId)?.emptied(at);
        else this.#catchUps.get(shardId)?.estimated(reader.reachedAt);
        this.#report();
      },
    })
      .then(
        () => {
          state.hasEnded = true;
          this.#wake.abort();
        },
        (error: unknown) => this.#end(error),
      )
      .finally(() => this.#tasks.delete(task));
    this.#tasks.add(task);
  }

  async #save(shardId: string, position: Position | undefined): Promise<void> {
    await this.#host.checkpoints.save(shardId, position);
    if (position) this.#positions.set(shardId, position);
    else this.#positions.delete(shardId);
    this.#report();
  }

  #reportLoss(shardId: string, loss: Loss): void {
    const { onLoss, settings } = this.#host;
    const { streamArn } = this.#start;
    onLoss?.();
    if (loss === 'trimmed') {
      settings.notice(
        `records of ${shardId} may be lost: the stream was trimmed before they were read`,
      );
    } else if (this.#goneArn !== streamArn) {
      this.#goneArn = streamArn;
      settings.notice(
        `records of ${settings.table} may be lost: shards of its stream have expired or were reset before their ends were read`,
      );
    }
  }
}
