import { SequenceMap } from '../../base/collections/index.ts';
import type { Clock, Random } from '../../base/ports/index.ts';
import type { GroupId } from '../../state/controller/index.ts';
import type { RequestTime } from './request-time.ts';

/** Two clocks may drift apart by this fraction of the elapsed time. Deadlines are extended accordingly. */
const DRIFT = 1 / 100;

/** The bounds that the latest responses give for a group's session time. */
interface Heard {
  /** The lowest session time that the group can have had at `at`, in milliseconds. */
  readonly time: number;
  /** The highest one, unless the clock of this process stood still. */
  readonly timeMax: number;
  /** The time of the monotonic clock when the response was read. */
  readonly at: number;
  /** See {@link RequestTime.missedMs}. */
  readonly missedMs: number;
}

/**
 * The session of a router with one group (S1). It numbers the commands for this group and knows the
 * group's session time, which deadlines refer to.
 *
 * Each group has its own session, because a session keeps every response from the oldest unanswered
 * command on. If all groups shared one session, a command to a group without a majority would make
 * the other groups keep all of their responses.
 */
export class GroupSession {
  readonly group: GroupId;
  /** A random number below 2^53. */
  readonly id: number;
  readonly #clock: Clock;
  readonly #time: RequestTime;
  #heard: Heard | undefined;
  #next = 1;
  readonly #inFlight = new SequenceMap<true>();

  constructor(group: GroupId, id: number, clock: Clock, time: RequestTime) {
    this.group = group;
    this.id = id;
    this.#clock = clock;
    this.#time = time;
  }

  begin(): number {
    const sequence = this.#next++;
    this.#inFlight.set(sequence, true);
    return sequence;
  }

  /** Must be called when the command has its response or is abandoned, and is never sent again. */
  end(sequence: number): void {
    this.#inFlight.take(sequence);
  }

  /** All commands with lower numbers have ended. */
  get lowestUnanswered(): number {
    return this.#inFlight.lowest ?? this.#next;
  }

  /**
   * The group's session time in `remainingMs` milliseconds; 0 if the session time is not known. The group refuses a command with
   * deadline 0 and returns its time. It also refuses a deadline that is too far ahead, which happens after the group has stalled.
   */
  deadline(remainingMs: number): number {
    const heard = this.#heard;
    if (heard?.missedMs !== this.#time.missedMs) return 0;
    const passedMs = (this.#clock.monotonic() - heard.at) * (1 + DRIFT);
    return Math.ceil(heard.time + passedMs + remainingMs);
  }

  /** Records the session time of a response. `askedAt` is the monotonic time at which the request was first sent. */
  learn(time: number, askedAt: number): void {
    const at = this.#clock.monotonic();
    // The response may have waited in the socket while this process did not run.
    const timeMax = time + at - askedAt;
    let estimated = time;
    if (this.#heard) {
      const knownMs = this.#time.missedMs - this.#heard.missedMs;
      const passedMs = at - this.#heard.at + knownMs;
      this.#time.compare(passedMs, time - this.#heard.timeMax);
      estimated = Math.min(timeMax, Math.max(time, this.#heard.time + passedMs));
    }
    this.#heard = { time: estimated, timeMax, at, missedMs: this.#time.missedMs };
  }
}

/** A random number below 2^53. */
export function randomRouterId(random: Random): number {
  return (random.uint32() >>> 11) * 0x1_0000_0000 + random.uint32();
}

/** The sessions of one router, one for each group that it has written to. */
export class GroupSessions {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #time: RequestTime;
  readonly #byGroup = new Map<GroupId, GroupSession>();

  constructor(clock: Clock, random: Random, time: RequestTime) {
    this.#clock = clock;
    this.#random = random;
    this.#time = time;
  }

  sessionOf(group: GroupId): GroupSession {
    let session = this.#byGroup.get(group);
    if (!session) {
      const id = randomRouterId(this.#random);
      session = new GroupSession(group, id, this.#clock, this.#time);
      this.#byGroup.set(group, session);
    }
    return session;
  }
}
