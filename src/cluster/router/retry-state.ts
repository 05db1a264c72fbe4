import { backoffMs } from '../../base/budgets/index.ts';
import type { Trace } from '../../base/monitor/index.ts';
import type { Random } from '../../base/ports/index.ts';
import { ATTEMPT_MS, REQUEST_TIMEOUT_MS, WRITE_STALL_PAUSE_MS } from '../../base/timing/index.ts';
import type { GroupId, NodeName } from '../../state/controller/index.ts';
import type { AttemptId } from '../../state/store/index.ts';
import type { RequestTime } from './request-time.ts';

/** The maximum number of consecutive retries without backoff. */
const IMMEDIATE_RETRIES_MAX = 3;

const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 200;

/**
 * The attempts of one request: which node is asked next, how long the pauses are, and when the
 * request times out.
 */
export class RetryState {
  /** The group of the last attempt. */
  group: GroupId | undefined;
  /** The client's command that the node which was asked last has not answered yet. */
  inFlight: AttemptId | undefined;
  /** A monotonic time. */
  readonly begunAt: number;
  /** Its branch of the client's trace. */
  trace: Trace | undefined;
  /** See `Origin`. */
  readonly hasLeft: (() => boolean) | undefined;
  readonly #time: RequestTime;
  readonly #random: Random;
  readonly #deadline: number;
  #pauses = 0;
  #turn = 0;
  #redirected: NodeName | undefined;
  #asked: NodeName | undefined;
  #immediateRetries = 0;
  #changes = false;
  #asksSuccessor = false;
  #awaitsRoom = false;

  /** `deadline` is a time of `RequestTime.now`. */
  constructor(
    time: RequestTime,
    random: Random,
    deadline = time.now() + REQUEST_TIMEOUT_MS,
    hasLeft?: () => boolean,
  ) {
    this.hasLeft = hasLeft;
    this.#time = time;
    this.#random = random;
    this.#deadline = deadline;
    this.begunAt = time.monotonic();
  }

  /** Milliseconds until the request times out; zero or less afterwards. */
  get remainingMs(): number {
    return this.#deadline - this.#time.now();
  }

  get isAbandoned(): boolean {
    return this.hasLeft?.() ?? false;
  }

  /** Milliseconds since the request began, by the clock of this process. */
  get ageMs(): number {
    return this.#time.monotonic() - this.begunAt;
  }

  get tryTimeoutMs(): number {
    return Math.min(ATTEMPT_MS, Math.max(1, this.remainingMs));
  }

  /** Chooses the node for the next attempt, because a reply has named it as the leader. */
  redirect(to: NodeName): void {
    this.#redirected = to;
  }

  /** Lets the next attempt go to the same node after a long pause, since early attempts would only take the time of a busy leader. */
  awaitRoom(): void {
    this.#redirected = this.#asked;
    this.#awaitsRoom = true;
  }

  /** Whether a reply has named the node for the next attempt. */
  get isRedirected(): boolean {
    return this.#redirected !== undefined;
  }

  /**
   * Whether the next attempt may follow at once. The limit is for two nodes that each name the
   * other one as the leader.
   */
  mayRetryAtOnce(): boolean {
    return this.#immediateRetries++ < IMMEDIATE_RETRIES_MAX;
  }

  /**
   * Records whether the shard of the request moves, splits or merges according to the map. The
   * change may already be done.
   */
  changes(itDoes: boolean): void {
    this.#changes = itDoes;
  }

  /**
   * Whether the next attempt goes to the shard's successor, because the group that served the shard
   * before has refused.
   */
  get asksSuccessor(): boolean {
    return this.#changes && this.#asksSuccessor;
  }

  /**
   * Records that a group does not serve the shard. Returns true if the successor is asked next,
   * which then happens at once. The shard and its successor are asked in turn.
   */
  refused(): boolean {
    this.#asksSuccessor = this.#changes && !this.#asksSuccessor;
    return this.#asksSuccessor;
  }

  /** The node that the last call of `next` returned. */
  get asked(): NodeName | undefined {
    return this.#asked;
  }

  /** Chooses the node to ask: first the preferred one, then it and the other candidates in turn. */
  next(preferred: NodeName | undefined, candidates: readonly NodeName[]): NodeName | undefined {
    this.#asked = this.#choose(preferred, candidates);
    return this.#asked;
  }

  #choose(preferred: NodeName | undefined, candidates: readonly NodeName[]): NodeName | undefined {
    const redirected = this.#redirected;
    this.#redirected = undefined;
    if (redirected !== undefined) return redirected;
    const turn = this.#turn++;
    if (preferred !== undefined && turn % 2 === 0) return preferred;
    if (candidates.length === 0) return preferred;
    const start = preferred === undefined ? 0 : candidates.indexOf(preferred) + 1;
    return candidates[(start + (turn >>> 1)) % candidates.length];
  }

  /**
   * Waits before the next attempt. The pauses grow exponentially and have jitter, so that many
   * routers do not send at the same moment. Meanwhile `sleepers` has a function that ends the pause.
   */
  pause(sleepers?: Set<() => void>): Promise<void> {
    this.#immediateRetries = 0;
    const ceiling = this.#awaitsRoom
      ? WRITE_STALL_PAUSE_MS
      : backoffMs(this.#pauses++, PAUSE_MIN_MS, PAUSE_MAX_MS);
    this.#awaitsRoom = false;
    const delay = ceiling / 2 + (ceiling / 2) * (this.#random.uint32() / 0x1_0000_0000);
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel();
        sleepers?.delete(wake);
        resolve();
      };
      const timer = this.#time.after(Math.min(delay, Math.max(0, this.remainingMs)), wake);
      sleepers?.add(wake);
    });
  }

  /** Begins again with the preferred node and the shortest pause, since the group has a new leader. */
  restart(): void {
    this.#turn = 0;
    this.#pauses = 0;
    this.#redirected = undefined;
  }
}
