import { Semaphore } from '../../base/budgets/index.ts';
import type { Buggify } from '../../base/ports/index.ts';

/** A node is busy while more than this many of its replicas write to the log in an average turn. Fewer groups than this never make it so. */
const BUSY_WRITERS = 4;
/** The moving average covers about `TURNS` turns. The writers of one turn are capped, so that a single batch does not make the node busy. */
const TURNS = 16;
const WRITERS_MAX = 16;
/** Followers batch entries only while all replicas together have fewer bytes to apply. That is about one slice of work. */
const GATHERED_BYTES_MAX = 256 * 1024;
/** A node that returns is behind in hundreds of groups. Their leaders would stall their own node if all of them read its log at once. */
const READ_BACKS_MAX = 4;

/** A flush begins by reading the records of the shards that have changed. After this many in one tick, others wait unless they are urgent (E9). */
const FLUSHED_RECORDS_MAX = 1_000;

/**
 * Tells the replicas of a node which work may wait for that of the others. Clients wait for leaders, and rarely for followers.
 *
 * If writes are spread over many groups, each message and each turn of a replica carries a single entry, and finds none of the group's
 * state in the processor's caches. A busy node therefore sends no message for a commit index alone, and its followers apply their entries
 * once a tick. After a start, the followers' replay and the flushes wait until the leaders have replayed their logs.
 */
export class Priorities {
  readonly #budget: { readonly waitingBytes: number };
  readonly #buggify: Buggify;
  readonly #replayingLeaders = new Set<object>();
  readonly #readBacks = {
    urgent: new Semaphore(READ_BACKS_MAX),
    paced: new Semaphore(READ_BACKS_MAX),
  };
  #writers = 0;
  #flushedRecords = 0;

  constructor(budget: { readonly waitingBytes: number }, buggify: Buggify) {
    this.#budget = budget;
    this.#buggify = buggify;
  }

  /** Must be called after each turn, with the number of replicas that wrote to the log. */
  countTurn(writers: number): void {
    this.#writers += (Math.min(writers, WRITERS_MAX) - this.#writers) / TURNS;
    if (this.#buggify('group: the node is busy')) this.#writers = WRITERS_MAX;
  }

  /** Must be called with each tick of the node. */
  tick(): void {
    this.#flushedRecords = 0;
  }

  countFlushed(records: number): void {
    this.#flushedRecords += records;
  }

  /** Whether flushes should wait for a later tick. */
  get defersFlushes(): boolean {
    return this.#flushedRecords >= FLUSHED_RECORDS_MAX;
  }

  get isBusy(): boolean {
    return this.#writers > BUSY_WRITERS;
  }

  /** Whether followers should leave their entries for the next tick. */
  get gathersEntries(): boolean {
    return this.isBusy && this.#budget.waitingBytes < GATHERED_BYTES_MAX;
  }

  /**
   * Resolves when a leader may read entries from the log, with a function that must be called once when it has sent them. Urgent
   * reads have slots of their own, since the others keep theirs while they wait for the budget.
   */
  turnToReadBack(isUrgent: () => boolean): Promise<() => void> {
    const { urgent, paced } = this.#readBacks;
    return isUrgent() ? urgent.take() : paced.take(isUrgent);
  }

  get hasReplayingLeader(): boolean {
    return this.#replayingLeaders.size > 0;
  }

  setReplayingLeader(replica: object, isOne: boolean): void {
    if (isOne) this.#replayingLeaders.add(replica);
    else if (this.hasReplayingLeader) this.#replayingLeaders.delete(replica);
  }
}
