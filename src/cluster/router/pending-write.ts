import { InvariantError } from '../../base/invariant/index.ts';
import type { GroupId } from '../../state/controller/index.ts';
import { type CommandResult, decodeResult, type SessionTag } from '../../state/store/index.ts';
import type { GroupSession, GroupSessions } from './group-session.ts';

/** `sessionTime` is when the write took effect. */
export type Done = Extract<CommandResult, { kind: 'done' }>;

/** The meaning of a group's result for the router. */
export type ResultDecision =
  | Done
  /**
   * `time-unknown`: the group did nothing, because the deadline was not in its session time. That
   * time is known now. `expired`: the command will never take effect, but an earlier attempt may
   * have.
   */
  | {
      readonly kind:
        | 'wrong-shard'
        | 'time-unknown'
        | 'expired'
        | 'sessions-full'
        | 'too-heavy'
        | 'superseded';
    };

/**
 * The state of one write (S1): its number in a session, its deadline in each group, and whether an
 * attempt may have taken effect.
 *
 * While an attempt may have taken effect, the number stays the same, even if the shard has moved to another group, because that
 * group took over the stored responses. If no attempt can have taken effect, the next group gets a number of its own session. So a
 * group that does not answer delays only its own session.
 *
 * A deadline is never extended. So whatever happens to the clock of this process, the client of an
 * `expired` command has given up.
 */
export class PendingWrite implements SessionTag {
  readonly #sessions: GroupSessions;
  /** The session that the number belongs to. */
  #session: GroupSession;
  #sequence: number;
  /** The session with the group that is asked now. */
  #asked: GroupSession;
  /** In the session time of the group that is asked now; 0 if it is not known yet. */
  #deadline = 0;
  /** The deadlines in groups that were asked before. Only a moving shard has them. */
  #deadlines: Map<GroupId, number> | undefined;
  #isUncertain = false;
  /** The time of the monotonic clock when the write began. */
  readonly #begunAt: number;

  constructor(sessions: GroupSessions, group: GroupId, now: number) {
    this.#begunAt = now;
    this.#sessions = sessions;
    this.#session = sessions.sessionOf(group);
    this.#sequence = this.#session.begin();
    this.#asked = this.#session;
  }

  /**
   * Whether an attempt may have taken effect, so that the client must not be told that nothing was
   * done.
   */
  get isUncertain(): boolean {
    return this.#isUncertain;
  }

  /** Records that the result of an attempt is not known. */
  isLost(): void {
    this.#isUncertain = true;
  }

  /** Prepares the session tag for the next attempt, which goes to this group. */
  turnTo(group: GroupId, remainingMs: number): void {
    if (group !== this.#asked.group) this.#change(this.#sessions.sessionOf(group));
    if (this.#deadline === 0) this.#deadline = this.#asked.deadline(remainingMs);
  }

  get session(): GroupSession {
    return this.#session;
  }

  get router(): number {
    return this.#session.id;
  }

  get sequence(): number {
    return this.#sequence;
  }

  get lowestUnanswered(): number {
    return this.#session.lowestUnanswered;
  }

  get deadline(): number {
    return this.#deadline;
  }

  /** Interprets the result of the group that was asked last. */
  interpretResult(encoded: Uint8Array): ResultDecision {
    const result = decodeResult(encoded);
    // A replayed response carries the time of the original.
    this.#asked.learn(result.sessionTime, this.#begunAt);
    switch (result.kind) {
      case 'done':
        return result;
      case 'expired': {
        const isOver = this.#deadline > 0 && result.sessionTime > this.#deadline;
        if (isOver) return { kind: 'expired' };
        // The group's time was not known, or it is far behind because the group stood still.
        this.#deadline = 0;
        return { kind: 'time-unknown' };
      }
      case 'wrong-shard':
      case 'sessions-full':
      case 'too-heavy':
      case 'superseded':
        return { kind: result.kind };
      case 'locked':
      case 'voted':
        throw new InvariantError(`a write was answered with ${result.kind}`);
      case 'answered':
        throw new InvariantError(
          `command ${this.#sequence} of router ${this.router} was never answered`,
        );
    }
  }

  /** Must be called when the write is never sent again. */
  end(): void {
    this.#session.end(this.#sequence);
  }

  #change(session: GroupSession): void {
    this.#deadlines ??= new Map();
    this.#deadlines.set(this.#asked.group, this.#deadline);
    this.#deadline = this.#deadlines.get(session.group) ?? 0;
    this.#asked = session;
    if (this.#isUncertain || this.#session === session) return;
    this.end();
    this.#session = session;
    this.#sequence = session.begin();
  }
}
