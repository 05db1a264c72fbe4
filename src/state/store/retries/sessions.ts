import { ByteReader, ByteWriter, type Hash64, ownedBytes } from '../../../base/bytes/index.ts';
import { SequenceMap } from '../../../base/collections/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import { CachedRecords } from '../cached-records.ts';
import { SESSION_RANGE, SESSION_TIME_KEY, sessionKey } from '../keys.ts';
import { pairsIn } from '../pairs.ts';

// A router that gets no response cannot know whether its command was applied: the leader may have died just after the commit. It has to
// send the command again, and an increment would then count twice. A leader cannot filter such repeats in its own memory, since the
// repeat goes to its successor. The replicated state therefore has the response to each command, under the router's session and the
// command's sequence number. A repeat gets this response, and is not evaluated (S1; Raft thesis §6.3).
//
// The hard part is to forget safely, because a late copy of a forgotten command would look new. There are two ways:
//
// - Each command acknowledges the responses that its router no longer needs. If command 9 has 7 as its `lowestUnanswered`, the
//   responses up to 6 are dropped. The session keeps the number 7, and so refuses a late copy of command 5.
// - A router that has died acknowledges nothing. Each command therefore has a deadline, after which it is refused. A session is dropped
//   only well after its last deadline, when no copy of its commands can be accepted any more.
//
// Replicas that read their own clocks would disagree on whether a command has expired. Deadlines are therefore in session time, which
// the leader writes into the entries. All replicas thus refuse the same commands, and forget the same sessions at the same entry (G20).

/** A deadline may lie at most this far ahead, and a session is kept this long after its last deadline, in milliseconds. */
export const DEADLINE_AHEAD_MAX_MS = 60_000;
invariant(
  REQUEST_TIMEOUT_MS < DEADLINE_AHEAD_MAX_MS,
  'a group must accept the deadline of a new request',
);

/**
 * The size of all remembered responses, by session and by retry token together, in bytes. A command that finds no room is refused, and no
 * response is forgotten for it (S1).
 */
const ANSWER_BYTES_MAX = 64 * 1024 * 1024;
/** The size of a response in memory besides its bytes, roughly: the map's entry and the objects' headers. */
const ANSWER_OVERHEAD_BYTES = 220;
/** From this size on, a response is counted for its table, and its router asks for its release. */
export const LARGE_RESPONSE_BYTES = 1024;

/** Identifies a command of a router until the router has its response, so that the command takes effect once (S1). */
export interface SessionTag {
  /** The name of the session: a random number below 2^53. A router has one session for each group. */
  readonly router: number;
  /** Counts the session's commands. */
  readonly sequence: number;
  /** The router has the responses of all commands below this one, and never sends them again. */
  readonly lowestUnanswered: number;
  /** In the group's session time, milliseconds. The command is refused if it is applied later. */
  readonly deadline: number;
}

/** A response that comes with a shard from another group. Its router may ask for it again. */
export interface MovedAnswer {
  readonly router: number;
  readonly sequence: number;
  readonly table: number;
  readonly hash: Hash64;
  readonly result: Uint8Array;
}

/** A response, with the place of its item, by which the responses of a shard are found. */
interface Answer extends StoragePlace {
  readonly result: Uint8Array;
  /** Counts the session's responses. They are stored in this order, as older builds store them (V3). */
  readonly rank: number;
}

interface Session {
  lowestUnanswered: number;
  deadlineMax: number;
  nextRank: number;
  /** See `CachedRecord`. Each change clears it, and the next flush makes another one. */
  version: object | undefined;
  /** The responses by sequence, from `lowestUnanswered` on. There are few, one for each command that is in flight. */
  readonly answers: SequenceMap<Answer>;
}

export type RepeatCheck =
  | { readonly kind: 'new' }
  | { readonly kind: 'repeated'; readonly answer: Uint8Array }
  | { readonly kind: 'expired' | 'answered' | 'sessions-full' };

/** Remembers the responses of commands that a router may send again, so that each command takes effect once (S1). */
export class Sessions {
  readonly #sessions = new Map<number, Session>();
  readonly #cached = new CachedRecords(SESSION_RANGE);
  readonly #answerBytesMax: number;
  #time = 0;
  #bytes = 0;
  /** The size of the large responses, by table. */
  readonly #largeBytes = new Map<number, number>();

  /** The limit must be the same on every replica. */
  constructor(answerBytesMax = ANSWER_BYTES_MAX) {
    this.#answerBytesMax = answerBytesMax;
  }

  /** The group's session time in milliseconds. It never goes back. */
  get time(): number {
    return this.#time;
  }

  /** The number of sessions, and the size of their responses in memory in bytes. */
  get size(): { readonly sessions: number; readonly bytes: number } {
    return { sessions: this.#sessions.size, bytes: this.#bytes };
  }

  largeBytesOf(table: number): number {
    return this.#largeBytes.get(table) ?? 0;
  }

  /** The size of the responses that {@link dropExpired} would drop at this session time. */
  expiredBytes(time: number): number {
    let bytes = 0;
    for (const session of this.#sessions.values()) {
      if (isExpired(session, time))
        for (const [, one] of session.answers.entries()) bytes += costOf(one);
    }
    return bytes;
  }

  restore(state: Reader): void {
    this.#sessions.clear();
    this.#largeBytes.clear();
    this.#bytes = 0;
    const time = state.get(SESSION_TIME_KEY);
    this.#time = time ? new ByteReader(time).u64() : 0;
    for (const pair of pairsIn(state, SESSION_RANGE)) {
      const router = new ByteReader(pair.key, 1).u64();
      const session = decodeSession(pair.value);
      session.version = {};
      this.#cached.restored(session.version);
      this.#sessions.set(router, session);
      for (const [, answer] of session.answers.entries()) this.#count(answer, 1);
    }
  }

  advanceTime(proposed: number): void {
    if (proposed > this.#time) this.#time = proposed;
  }

  /**
   * Decides whether a command may be evaluated. If it is `new`, the caller evaluates it and calls `remember`. `otherBytes` is the size of
   * the responses that are remembered elsewhere and count towards the same limit.
   */
  admit(tag: SessionTag, otherBytes = 0): RepeatCheck {
    const session = this.#sessions.get(tag.router);
    // This precedes the deadline check, because a command that took effect must never be reported as expired.
    const answer = session?.answers.get(tag.sequence);
    if (answer) return { kind: 'repeated', answer: answer.result };
    if (!this.isInTime(tag.deadline)) return { kind: 'expired' };
    if (session) {
      if (tag.sequence < session.lowestUnanswered) return { kind: 'answered' };
      this.#forgetAnswered(session, tag.lowestUnanswered);
    }
    return { kind: this.makeRoom(otherBytes) ? 'new' : 'sessions-full' };
  }

  /** Whether a deadline is neither past nor too far ahead. */
  isInTime(deadline: number): boolean {
    return this.#time <= deadline && deadline <= this.#time + DEADLINE_AHEAD_MAX_MS;
  }

  /** Returns whether there is room for one more response. The sessions of routers that are gone must not keep others out. */
  makeRoom(otherBytes: number): boolean {
    if (this.#bytes + otherBytes > this.#answerBytesMax) this.dropExpired();
    return this.#bytes + otherBytes <= this.#answerBytesMax;
  }

  remember(tag: SessionTag, { table, hash }: StoragePlace, result: Uint8Array): void {
    let session = this.#sessions.get(tag.router);
    if (!session) {
      this.dropExpired();
      session = {
        lowestUnanswered: 0,
        deadlineMax: 0,
        nextRank: 0,
        version: undefined,
        answers: new SequenceMap(),
      };
      this.#sessions.set(tag.router, session);
    }
    this.#forgetAnswered(session, tag.lowestUnanswered);
    session.deadlineMax = Math.max(session.deadlineMax, tag.deadline);
    // The last response of a router stays until its next command for this group (E8).
    const answer = { table, hash, result: ownedBytes(result), rank: session.nextRank++ };
    invariant(tag.sequence >= session.lowestUnanswered, 'an answer comes after its release');
    invariant(!session.answers.has(tag.sequence), 'a command was evaluated twice');
    session.answers.set(tag.sequence, answer);
    session.version = undefined;
    this.#count(answer, 1);
  }

  /** Forgets the responses that a router has received. */
  release(router: number, lowestUnanswered: number): void {
    const session = this.#sessions.get(router);
    if (session) this.#forgetAnswered(session, lowestUnanswered);
  }

  /** The responses whose places are wanted, in the order of router and sequence, after the given one. The results are views. */
  answersFor(
    isWanted: (place: StoragePlace) => boolean,
    after: { readonly router: number; readonly sequence: number },
  ): MovedAnswer[] {
    const found: MovedAnswer[] = [];
    for (const [router, { answers }] of this.#sessions) {
      if (router < after.router) continue;
      for (const [sequence, answer] of answers.entries()) {
        const isPast = router === after.router && sequence <= after.sequence;
        const { table, hash, result } = answer;
        if (!isPast && isWanted(answer)) found.push({ router, sequence, table, hash, result });
      }
    }
    return found.sort((a, b) => a.router - b.router || a.sequence - b.sequence);
  }

  /** Remembers a response that another group gave, for as long as its router may still ask. `result` has this group's session time. */
  adopt({ router, sequence, table, hash }: MovedAnswer, result: Uint8Array): void {
    const { lowestUnanswered, answers } = this.#sessions.get(router) ?? {};
    if (sequence < (lowestUnanswered ?? 0) || answers?.has(sequence)) return;
    const deadline = this.#time + DEADLINE_AHEAD_MAX_MS;
    const tag = { router, sequence, lowestUnanswered: lowestUnanswered ?? 0, deadline };
    this.remember(tag, { table, hash }, result);
  }

  /** The writes that bring the sessions in `persisted` up to date. */
  cacheWrites(persisted: Reader): Write[] {
    const records = Array.from(this.#sessions, ([router, session]) => {
      session.version ??= {};
      const { version } = session;
      return { key: sessionKey(router), version, encode: () => encodeSession(session) };
    });
    const writes = this.#cached.writes(persisted, this.#time, records);
    writes.push({ key: SESSION_TIME_KEY, value: new ByteWriter(8).u64(this.#time).take() });
    return writes;
  }

  #forgetAnswered(session: Session, lowestUnanswered: number): void {
    if (lowestUnanswered <= session.lowestUnanswered) return;
    const { answers } = session;
    session.lowestUnanswered = lowestUnanswered;
    session.version = undefined;
    for (let at = answers.lowest; at !== undefined && at < lowestUnanswered; at = answers.lowest) {
      this.#count(answers.take(at) as Answer, -1);
    }
  }

  #count(answer: Answer, sign: 1 | -1): void {
    this.#bytes += sign * costOf(answer);
    invariant(this.#bytes >= 0, 'more answers were forgotten than remembered');
    const { table, result } = answer;
    if (result.length < LARGE_RESPONSE_BYTES) return;
    const bytes = this.largeBytesOf(table) + sign * result.length;
    if (bytes > 0) this.#largeBytes.set(table, bytes);
    else this.#largeBytes.delete(table);
  }

  /** Drops the sessions of routers that are gone: all their commands have expired. It scans every session, so it is called rarely. */
  dropExpired(): void {
    for (const [router, session] of this.#sessions) {
      if (!isExpired(session, this.#time)) continue;
      this.#sessions.delete(router);
      for (const [, answer] of session.answers.entries()) this.#count(answer, -1);
    }
  }
}

function isExpired({ deadlineMax }: Session, time: number): boolean {
  return deadlineMax + DEADLINE_AHEAD_MAX_MS < time;
}

function costOf({ result }: Answer): number {
  return result.length + ANSWER_OVERHEAD_BYTES;
}

function encodeSession(session: Session): Uint8Array {
  const writer = new ByteWriter()
    .varint(session.lowestUnanswered)
    .varint(session.deadlineMax)
    .varint(session.answers.size);
  const answers = session.answers.entries().sort(([, a], [, b]) => a.rank - b.rank);
  for (const [sequence, { table, hash, result }] of answers) {
    writer.varint(sequence).varint(table).u32(hash.high).u32(hash.low).bytes(result);
  }
  return writer.take();
}

function decodeSession(bytes: Uint8Array): Session {
  const reader = new ByteReader(bytes);
  const session: Session = {
    lowestUnanswered: reader.varint(),
    deadlineMax: reader.varint(),
    nextRank: 0,
    version: undefined,
    answers: new SequenceMap(),
  };
  const count = reader.varint();
  for (let i = 0; i < count; i++) {
    session.answers.set(reader.varint(), {
      table: reader.varint(),
      hash: { high: reader.u32(), low: reader.u32() },
      result: reader.bytes().slice(),
      rank: session.nextRank++,
    });
  }
  reader.end();
  return session;
}
