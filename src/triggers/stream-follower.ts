import { setMaxListeners } from 'node:events';
import { type ApiClient, pause } from '../client/index.ts';
import { performance } from '../timers/index.ts';
import type { Checkpoints, Position, Start } from './checkpoints.ts';
import type { Settings } from './settings.ts';
import { consumeShard } from './shard-consumer.ts';
import { firstPosition, ShardReader } from './shard-reader.ts';
import { type DescribedStream, describeStream, type ListedShard, streamsOf } from './streams.ts';

/** The stream is described again this often, and whenever a shard has ended. In milliseconds. */
const DESCRIBE_MS = 10_000;
/** The same while no shard is read. */
const IDLE_DESCRIBE_MS = 250;
const RENEW_MS = 1_500;

export interface FollowerHost {
  readonly client: ApiClient;
  readonly settings: Settings;
  readonly checkpoints: Checkpoints;
  /** Every record is done that the table had at this monotonic time. */
  onCaughtUp(at: number): void;
  readonly onLoss?: (() => void) | undefined;
}

/**
 * Reads all shards of a stream, each after its parent (X5). When the stream has ended, it goes on with the next stream of a table of the same
 * name. It lives as long as this process holds the checkpoints, and ends with the first error.
 */
export class StreamFollower {
  readonly #host: FollowerHost;
  readonly #positions: Map<string, Position>;
  readonly #ending = new AbortController();
  /** The shards that are being read, each with the time at which it was last caught up. One that has ended stays until its children are here. */
  readonly #reading = new Map<string, { caughtUpAt: number; hasEnded: boolean }>();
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
      await this.#look().catch((error: unknown) => this.#end(error));
      await pause(this.#reading.size > 0 ? DESCRIBE_MS : IDLE_DESCRIBE_MS, this.#wake.signal);
    }
    await Promise.all(this.#tasks);
    ended.abort();
    await renewing;
    stopping.removeEventListener('abort', stop);
    throw signal.reason;
  }

  #end(reason: unknown): void {
    this.#ending.abort(reason);
    this.#wake.abort();
  }

  async #renew(signal: AbortSignal): Promise<void> {
    for (await pause(RENEW_MS, signal); !signal.aborted; await pause(RENEW_MS, signal))
      await this.#host.checkpoints.renew();
  }

  async #look(): Promise<void> {
    const at = performance.now();
    // Only a description that is asked for after a shard's end is sure to have its children.
    const ended = [...this.#reading].flatMap(([id, { hasEnded }]) => (hasEnded ? id : []));
    const stream = await describeStream(this.#host.client, this.#start.streamArn);
    const shards = stream?.shards ?? [];
    for (const id of ended) this.#reading.delete(id);
    const listed = new Set(shards.map(({ ShardId }) => ShardId));
    const isOpen = (id: string) =>
      this.#reading.has(id) || (listed.has(id) && this.#positions.get(id)?.kind !== 'end');
    // A shard that has a checkpoint is missed if it expires unread.
    for (const shard of shards)
      if (!this.#positions.has(shard.ShardId))
        await this.#save(shard.ShardId, firstPosition(shard));
    for (const shard of shards) {
      const { ShardId: id, ParentShardId: parent } = shard;
      const mustWait = parent !== undefined && isOpen(parent);
      if (isOpen(id) && !this.#reading.has(id) && !mustWait) this.#consume(shard);
    }
    for (const [id, { kind }] of this.#positions) {
      if (listed.has(id) || this.#reading.has(id)) continue;
      if (kind !== 'end') this.#tellLoss(id);
      await this.#save(id, undefined);
    }
    if (this.#reading.size === 0) await this.#goOn(stream, at);
  }

  /** No shard is left to read. */
  async #goOn(stream: DescribedStream | undefined, at: number): Promise<void> {
    const { client, settings, checkpoints } = this.#host;
    const hasEnded = !stream || stream.isDisabled;
    const arns = await streamsOf(client, settings.table);
    const streamArn =
      arns.find((arn) => arn > this.#start.streamArn) ?? (stream ? undefined : arns.at(-1));
    if (streamArn === undefined) this.#host.onCaughtUp(at);
    if (streamArn === undefined || !hasEnded) return;
    settings.notice(`the stream of ${settings.table} has ended; going on with ${streamArn}`);
    this.#start = { streamArn };
    await checkpoints.saveStart(this.#start);
    // The next look deletes the checkpoints of the old stream.
    this.#wake.abort();
  }

  #consume(listed: ListedShard): void {
    const { ShardId: shardId } = listed;
    const { client, settings, checkpoints } = this.#host;
    const state = { caughtUpAt: Number.NEGATIVE_INFINITY, hasEnded: false };
    const shard = { streamArn: this.#start.streamArn, shardId };
    const position = this.#positions.get(shardId) ?? firstPosition(listed);
    const reader = new ShardReader(client, shard.streamArn, listed, position, () =>
      this.#tellLoss(shardId),
    );
    this.#reading.set(shardId, state);
    const task: Promise<void> = consumeShard(reader, {
      settings,
      shard,
      signal: this.#ending.signal,
      assertHeld: () => checkpoints.assertHeld(),
      save: (reached) => this.#save(shardId, reached),
      onCaughtUp: (at) => {
        state.caughtUpAt = at;
        const times = [...this.#reading.values()].map(({ caughtUpAt }) => caughtUpAt);
        this.#host.onCaughtUp(Math.min(...times));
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
  }

  #tellLoss(shardId: string): void {
    this.#host.onLoss?.();
    this.#host.settings.notice(
      `records of ${shardId} may be lost: the stream was trimmed before they were read`,
    );
  }
}
