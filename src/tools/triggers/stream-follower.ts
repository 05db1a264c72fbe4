import { setMaxListeners } from 'node:events';
import { performance } from '../../platform/timers/index.ts';
import { type ApiClient, forEach, ignoring, pause } from '../client/index.ts';
import { CatchUp } from './catch-up.ts';
import {
  CHECKPOINTS_IN_FLIGHT,
  type Checkpoints,
  END,
  type Position,
  type Start,
} from './checkpoints.ts';
import { generationsOf, Lineage } from './lineage.ts';
import { PollSchedule } from './poll-schedule.ts';
import type { Settings } from './settings.ts';
import { consumeShard } from './shard-consumer.ts';
import { firstPosition, isExactStream, newestSequence, ShardReader } from './shard-reader.ts';
import {
  type DescribedStream,
  describeStream,
  isLater,
  type ListedShard,
  listStreamArns,
} from './streams.ts';

/** The stream is described again this often, and whenever a shard has ended. */
const DESCRIBE_MS = 10_000;
/** The interval while no shard is read, or shards are missing. */
const IDLE_DESCRIBE_MS = 250;
/** DynamoDB may list the children of a closed shard some seconds late. They are expected for this long. */
const CHILDREN_MS = 30_000;
/** A large stream may lose shards during every description, and must be read nevertheless. */
const DESCRIPTIONS_MAX = 5;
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
  /** See `DeliveryHost`. */
  readonly onStuck?: ((error: unknown, calledAt: number) => void) | undefined;
  /** A stream that a reset has deleted, whose end is no news. */
  readonly afterReset?: Start | undefined;
  readonly onLoss?: (() => void) | undefined;
  readonly onStreamEnd?: (() => void) | undefined;
}

/**
 * Reads all shards of a stream, each after all its ancestors (X5). When the stream has ended, it continues with the next stream of a table
 * of the same name. It lives as long as this process holds the checkpoints, and ends with the first error.
 */
export class StreamFollower {
  readonly #host: FollowerHost;
  readonly #positions: Map<string, Position>;
  readonly #ending = new AbortController();
  /** The shards that are being read. One that has ended stays until its children are here. */
  readonly #reading = new Map<string, { hasEnded: boolean; isGone: boolean }>();
  /** The last description. All its shards have checkpoints. */
  #lineage = new Lineage(undefined);
  /** For the shards that were listed last. */
  #catchUps = new Map<string, CatchUp>();
  /** The listed shards that were open. There are none to mark if the endpoint does not tell their newest records. */
  #toMark: readonly string[] = [];
  /** See {@link isExactStream}. */
  #isExact: boolean | undefined;
  /** Since when each closed shard has been listed without a child. */
  #childless = new Map<string, number>();
  #lacksShards = false;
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
    const awaiting = [...this.#positions].flatMap(([id, position]) =>
      'awaitsChildren' in position ? id : [],
    );
    const newest = await this.#newestRecords();
    const { stream, lineage } = await this.#describe();
    const { shards } = lineage;
    this.#isExact ??= await isExactStream(this.#host.client, this.#start.streamArn, shards);
    // A call for a shard that has expired must end before the loss is reported, and nothing says which shards descend from that one.
    if ([...this.#reading.keys()].some((id) => !lineage.has(id) && !ended.includes(id))) return;
    await this.#adopt(lineage, ended);
    // Nothing may be awaited between these steps, or the others would seem caught up without the children.
    this.#noteListed(shards, newest, at);
    this.#noteMissing(stream, at);
    for (const id of ended) this.#reading.delete(id);
    for (const shard of lineage.readable(this.#isDone))
      if (!this.#reading.has(shard.ShardId)) this.#consume(shard);
    this.#report();
    await this.#saveAll(
      awaiting.filter((id) => lineage.has(id) && !this.#expectsChildren(id, at)),
      END,
    );
    if (this.#reading.size === 0 && !this.#lacksShards) await this.#goOn(stream, at);
  }

  async #describe() {
    for (let before = this.#lineage, attempts = 1; ; attempts++) {
      const stream = await describeStream(this.#host.client, this.#start.streamArn);
      const lineage = new Lineage(stream);
      if (attempts === DESCRIPTIONS_MAX || !lineage.mayBeTorn(before, this.#isDone))
        return { stream, lineage };
      before = lineage;
    }
  }

  readonly #isDone = (id: string): boolean =>
    !this.#reading.has(id) && this.#positions.get(id)?.kind === 'end';

  /** Makes the checkpoints those of the listed shards. A loss is reported first, so that it is reported again after a crash. */
  async #adopt(lineage: Lineage, ended: readonly string[]): Promise<void> {
    const gone = ended.filter((id) => this.#reading.get(id)?.isGone);
    if (gone.length > 0 || lineage.hasLost(this.#positions))
      this.#reportLoss(
        `records of ${this.#host.settings.table} may be lost: shards of its stream have expired or were reset before their ends were read`,
      );
    // A shard that has a checkpoint is missed if it expires unread. That of a child would hide a parent without one.
    for (const shards of generationsOf(
      lineage.shards.filter(({ ShardId }) => !this.#positions.has(ShardId)),
    ))
      await forEach(shards, CHECKPOINTS_IN_FLIGHT, (shard) =>
        this.#save(shard.ShardId, firstPosition(shard)),
      );
    this.#lineage = lineage;
    await this.#saveAll(
      gone.filter((id) => lineage.has(id)),
      END,
    );
    await this.#saveAll(
      [...this.#positions.keys()].filter((id) => !lineage.has(id)),
      undefined,
    );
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
      const asked = newestSequence(this.#host.client, { streamArn, shardId });
      const sequence = await asked.catch(ignoring('ResourceNotFound'));
      if (sequence !== undefined) newest.set(shardId, sequence);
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
      [...this.#childless.keys()].some((id) => this.#expectsChildren(id, at));
  }

  #expectsChildren(id: string, at: number): boolean {
    return at - (this.#childless.get(id) ?? Number.NEGATIVE_INFINITY) < CHILDREN_MS;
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
    const arns = await listStreamArns(client, settings.table);
    const streamArn =
      arns.find((arn) => isLater(arn, this.#start.streamArn)) ?? (stream ? undefined : arns.at(-1));
    if (hasEnded) this.#host.onStreamEnd?.();
    if (streamArn === undefined) this.#host.onCaughtUp(at);
    if (streamArn === undefined || !hasEnded) return;
    if (this.#start !== this.#host.afterReset)
      settings.notice(`the stream of ${settings.table} has ended; going on with ${streamArn}`);
    this.#start = { streamArn };
    await checkpoints.saveStart(this.#start);
    // The next poll deletes the checkpoints of the old stream.
    this.#wake.abort();
  }

  #consume(listed: ListedShard): void {
    const { ShardId: shardId } = listed;
    const { client, settings, checkpoints } = this.#host;
    const state = { hasEnded: false, isGone: false };
    const shard = { streamArn: this.#start.streamArn, shardId };
    const position = this.#positions.get(shardId) ?? firstPosition(listed);
    const reader = new ShardReader(client, shard.streamArn, listed, position, (loss) => {
      if (loss === 'gone') state.isGone = true;
      else
        this.#reportLoss(
          `records of ${shardId} may be lost: the stream was trimmed before they were read`,
        );
    });
    this.#reading.set(shardId, state);
    const task: Promise<void> = consumeShard(reader, {
      settings,
      shard,
      health: checkpoints.health,
      schedule: new PollSchedule(checkpoints.isInTable === true),
      signal: this.#ending.signal,
      awaitedAt: this.#host.awaitedAt,
      onStuck: this.#host.onStuck,
      assertHeld: () => checkpoints.assertHeld(),
      save: async (reached) => {
        // The next poll reports all shards that are gone at once, and no checkpoint may pass their records before that.
        if (state.isGone) return;
        await this.#save(shardId, this.#lineage.checkpointOf(shardId, reached));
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

  async #saveAll(shardIds: readonly string[], position: Position | undefined): Promise<void> {
    await forEach(shardIds, CHECKPOINTS_IN_FLIGHT, (id) => this.#save(id, position));
  }

  #reportLoss(notice: string): void {
    this.#host.onLoss?.();
    this.#host.checkpoints.health?.noteFailure(notice);
    this.#host.settings.notice(notice);
  }
}
