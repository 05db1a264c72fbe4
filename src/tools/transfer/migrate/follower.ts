import { RealDate } from '../../../platform/timers/index.ts';
import type { StreamRecord, Trigger } from '../../../public-types.ts';
import { pause } from '../../client/index.ts';
import type { Members } from '../../formats/index.ts';
import { describeStream, isExactStream, startTriggerWith } from '../../triggers/index.ts';
import type { Table } from '../table.ts';
import type { Pair } from './pair.ts';
import type { State } from './state.ts';

const BATCH_SIZE = 1_000;
/** The disk may stall, and a call that is abandoned would keep running alongside its retry. */
const APPEND_MS_MAX = 86_400_000;
const PROBE_MS = 500;
/** `Saved.currentAt` is rounded down to this, so that an idle migration seldom writes its state. */
const SAVED_TIME_MS = 10_000;

/** A line of the spool. Without `item` and `isRemoved`, the stream has no images, and the item is read from the source. */
interface Change {
  readonly key: string;
  readonly isExpiry?: true | undefined;
  readonly item?: Members | undefined;
  readonly isRemoved?: true | undefined;
}

interface Host {
  readonly notice: (message: string) => void;
  /** Changes were lost, so that the tables must be compared again. */
  onGap(reason: string): void;
  onFailure(error: unknown): void;
}

/** Follows the stream of the source into the spool, and replays the spool on the target. */
export class Follower {
  /** Whether a mark proves that no change is missing. With another service than Flotilla, it is only an estimate. */
  isExact = false;
  /**
   * Whether the target was repaired by a scan and must not go back. A change may then be older than what the scan has seen, so that only its
   * key is used.
   */
  readsSource = false;
  /**
   * It rises with each sign of a write to the source: a change of an exact stream, or with `readsSource` a change of an item that differs.
   * Deletions of expired items do not count.
   */
  writes = 0;
  /** The number of changes that were replayed. */
  changes = 0;
  readonly #pair: Pair;
  readonly #state: State;
  readonly #host: Host;
  #trigger: Trigger | undefined;
  /** Each says that all changes before a time, in milliseconds since 1970, are before a position of the spool. */
  #marks: { readonly at: number; readonly position: number }[] = [];
  /** The target has all changes before this time. */
  #currentAt = 0;

  constructor(pair: Pair, state: State, host: Host) {
    this.#pair = pair;
    this.#state = state;
    this.#host = host;
  }

  /** Resolves when every later change of the source will reach the spool. */
  async start(streamArn: string, stopping: AbortSignal): Promise<void> {
    const { source } = this.#pair;
    const { saved } = this.#state;
    let stream = await describeStream(source.client, streamArn);
    for (; stream?.isEnabling; stream = await describeStream(source.client, streamArn)) {
      await pause(PROBE_MS, stopping);
      stopping.throwIfAborted();
    }
    this.isExact = (await isExactStream(source.client, streamArn, stream?.shards ?? [])) ?? false;
    this.#currentAt = (saved.start && saved.currentAt) || RealDate.now();
    saved.currentAt = this.#currentAt;
    const { notice, onFailure, onGap } = this.#host;
    const handler = ({ Records }: { Records: StreamRecord[] }) => {
      if (this.isExact) this.writes += Records.filter((record) => !record.userIdentity).length;
      const appended = this.#state.spool.append(Records.map((record) => lineOf(source, record)));
      appended.catch(onFailure);
      return appended;
    };
    const trigger = await startTriggerWith(
      {
        table: source.name,
        from: 'latest',
        handler,
        notice,
        batchSize: BATCH_SIZE,
        timeoutMs: APPEND_MS_MAX,
      },
      {
        client: source.client,
        checkpoints: this.#state.checkpoints(),
        onLoss: () => onGap('the stream was trimmed before it was read'),
        // The client has already exhausted its retries.
        onError: onFailure,
      },
    );
    this.#trigger = trigger;
    stopping.addEventListener('abort', () => void trigger.stop());
    stopping.throwIfAborted();
    const probe = async () => {
      for (; !stopping.aborted; await pause(PROBE_MS, stopping)) await this.mark();
    };
    // It ends with an error when the trigger stops.
    probe().catch(() => {});
  }

  /** Resolves with a position of the spool before which are all changes that the source has had at the call, if `isExact`. */
  async mark(): Promise<number> {
    const at = RealDate.now();
    await this.#trigger?.caughtUp();
    const position = this.#state.spool.end;
    // A scan may take days, during which no mark is passed.
    this.#marks = [
      ...this.#marks.slice(0, 1),
      ...this.#marks.slice(1).slice(-1_000),
      { at, position },
    ];
    this.#passMarks();
    return position;
  }

  /** By how many seconds the target is behind, once the scan is done. */
  get lagSeconds(): number {
    return Math.max(0, Math.floor((RealDate.now() - this.#currentAt) / 1000));
  }

  /** Replays the next part of the spool, which must not be empty. If an item has several changes, only the last is written. */
  async replay(): Promise<void> {
    const { saved, spool } = this.#state;
    const from = saved.replayed;
    const read = await spool
      .read(from)
      .then(({ lines, next }) => ({
        changes: lines.map((line) => JSON.parse(line) as Change),
        next,
      }))
      .catch((error: Error) => this.#host.onGap(`the spool is damaged (${error.name})`));
    if (!read) return;
    const last = [...new Map(read.changes.map((change) => [change.key, change])).values()];
    await (this.readsSource ? this.#repair(last) : this.#write(last));
    // A gap may have moved the position meanwhile.
    saved.replayed = Math.max(saved.replayed, read.next);
    this.changes += read.changes.length;
    this.#passMarks();
  }

  async stop(): Promise<void> {
    await this.#trigger?.stop();
  }

  async #write(changes: readonly Change[]): Promise<void> {
    const isKnown = ({ item, isRemoved }: Change) => item !== undefined || isRemoved === true;
    await this.#pair.write(new Map(changes.filter(isKnown).map(({ key, item }) => [key, item])));
    await this.#pair.refresh(changes.filter((change) => !isKnown(change)).map(({ key }) => key));
  }

  async #repair(changes: readonly Change[]): Promise<void> {
    const keys = changes.map(({ key }) => key);
    const repaired = new Set(await this.#pair.stillDiffering(keys, true));
    this.writes += changes.filter(({ key, isExpiry }) => repaired.has(key) && !isExpiry).length;
  }

  #passMarks(): void {
    const { saved } = this.#state;
    for (const { at, position } of this.#marks)
      if (position <= saved.replayed) this.#currentAt = Math.max(this.#currentAt, at);
    this.#marks = this.#marks.filter(({ position }) => position > saved.replayed);
    saved.currentAt = this.#currentAt - (this.#currentAt % SAVED_TIME_MS);
  }
}

function lineOf(source: Table, { eventName, dynamodb, userIdentity }: StreamRecord): string {
  const change: Change = {
    key: source.keyOf(dynamodb.Keys),
    isExpiry: userIdentity ? true : undefined,
    item: dynamodb.NewImage,
    isRemoved: eventName === 'REMOVE' || undefined,
  };
  return JSON.stringify(change);
}
