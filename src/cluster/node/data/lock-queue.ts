import { toLatin1 } from '../../../base/bytes/index.ts';
import type { Trace } from '../../../base/monitor/index.ts';
import type { Buggify, Clock, Timer } from '../../../base/ports/index.ts';
import { LOCK_QUEUE_MS } from '../../../base/timing/index.ts';
import type { StoragePlace } from '../../../state/item/index.ts';
import {
  type Attempt,
  compareAges,
  type DataCommand,
  type GroupReply,
  type ItemRecord,
  isLockedResult,
  isSameAttempt,
  type LedgerView,
  type PrepareCommand,
  type PreparedRecord,
  type SettleCommand,
  type WriteCommand,
} from '../../../state/store/index.ts';
import type { Replica } from '../../group/index.ts';

/**
 * A transaction that blocks a request for this long is pushed, which means that its outcome is forced. The first time is for one that an
 * older transaction waits for: every deadlock has such a pair. The second one is for a router that may be gone.
 */
const YOUNGER_MS = 10;
const PUSH_DELAY_MS = 500;
/** The interval at which a follower asks its leader for new entries while reads wait. */
const ASK_MS = 5;
/** A waiting request counts as at least this large. */
const WAITER_BYTES = 16 * 1024;

export type Reply = (reply: GroupReply) => void;

/** The counts of one node since its start. */
export interface LockCounts {
  /** Requests that had to wait for a transaction. */
  waits: number;
  /** The number of times that a transaction was resolved by force because it blocked a request for too long. */
  conflicts: number;
}

export interface LockQueueOptions {
  readonly ledger: LedgerView;
  readonly answersFor: (place: StoragePlace) => boolean;
  readonly replica: Pick<Replica, 'isLeader' | 'isClosed' | 'confirmRead'>;
  readonly clock: Clock;
  readonly buggify: Buggify;
  readonly counts: LockCounts;
  /** The bound for the requests that wait (S4). */
  readonly bytesMax: number;
  /** Proposes a command, and takes ownership of its bytes. */
  readonly propose: (bytes: Uint8Array, command: DataCommand, reply: Reply, trace?: Trace) => void;
  /** Asks for the recovery of an attempt. May be called repeatedly. */
  readonly onObstacle: (attempt: Attempt) => void;
}

interface Waiter {
  readonly since: number;
  readonly bytes: number;
  readonly reply: Reply;
  readonly trace: Trace | undefined;
}

interface WaitingRead extends Waiter {
  readonly locks: readonly PreparedRecord[];
  readonly read: () => void;
}

interface WaitingWrite extends Waiter {
  readonly command: Uint8Array;
  readonly decoded: WriteCommand | PrepareCommand;
  /** The lock names of its items. */
  readonly names: readonly string[];
  /** Undefined for a single write. */
  readonly prepare: PrepareCommand | undefined;
}

/**
 * The requests that wait at one replica for items that transactions have locked (T4, T6). Single writes go first, since they hold nothing,
 * and then transactions by age. For writes this only decides the order: the state machine looks for locks itself.
 */
export class LockQueue {
  readonly #options: LockQueueOptions;
  #reads: WaitingRead[] = [];
  #writes: WaitingWrite[] = [];
  #bytes = 0;
  /** The items that proposed entries are about to lock, and the locks that such entries are about to free. */
  readonly #claimed = new Set<string>();
  readonly #freed = new Set<ItemRecord>();
  /** When each lock began to block a request. */
  readonly #obstacles = new WeakMap<ItemRecord, number>();
  /** The highest age of a transaction that came here. */
  #age = 0;
  /**
   * The routers whose locks have just timed out. Their waiting attempts are answered with `locked`, so that only a router that is alive asks
   * again. The attempts of a dead router would get the lock one after the other, and each would hold it until its own timeout.
   */
  readonly #overdueRouters = new Set<number>();
  #isDue = false;
  #isAsking = false;
  #timer: Timer | undefined;
  #timerAt = Number.POSITIVE_INFINITY;

  constructor(options: LockQueueOptions) {
    this.#options = options;
    options.ledger.onChange = () => this.#wake();
  }

  /**
   * Reads when these locks are gone. Later locks do not matter: their transactions commit after the read began, so that it may come before
   * them.
   */
  read(locks: readonly PreparedRecord[], read: () => void, reply: Reply, trace?: Trace): void {
    const since = this.#options.clock.monotonic();
    const waiter = { since, bytes: WAITER_BYTES, reply, trace, locks, read };
    if (this.#admit(waiter)) this.#reads.push(waiter);
  }

  /** Queues a single write that is blocked by a lock. The command's bytes belong to the log. */
  write(command: Uint8Array, write: WriteCommand, reply: Reply, trace?: Trace): void {
    this.#enqueue(this.#waiter(command, [toLatin1(write.key)], write, reply, trace));
  }

  /** Proposes the command when its items are free and no older transaction waits for them. Takes ownership of its bytes. */
  prepare(command: Uint8Array, prepare: PrepareCommand, reply: Reply, trace?: Trace): void {
    this.#age = Math.max(this.#age, prepare.attempt.age);
    const names = prepare.items.map(({ key }) => toLatin1(key));
    const waiter = this.#waiter(command, names, prepare, reply, trace);
    if (prepare.givesUp || (!this.#isWanted(names) && this.#isFree(waiter)))
      this.#propose(waiter, command);
    else this.#enqueue(waiter);
  }

  /** Proposes the command. The next holders of its locks follow it into the log at once. Takes ownership of its bytes. */
  settle(command: Uint8Array, settle: SettleCommand, reply: Reply): void {
    const { ledger, propose } = this.#options;
    const freed: ItemRecord[] = [];
    for (const { kind, id } of settle.steps) {
      const record =
        kind === 'commit' || kind === 'abort' ? ledger.find(id, id.position) : undefined;
      if (record) freed.push(record);
    }
    for (const record of freed) this.#freed.add(record);
    const settled: Reply = (answer) => {
      for (const record of freed) this.#freed.delete(record);
      reply(answer);
    };
    propose(command, settle, settled);
    this.#wake();
  }

  #isWanted(names: readonly string[]): boolean {
    if (this.#writes.length === 0) return false;
    const own = new Set(names);
    return this.#writes.some((other) => other.names.some((name) => own.has(name)));
  }

  #waiter(
    command: Uint8Array,
    names: readonly string[],
    decoded: WriteCommand | PrepareCommand,
    reply: Reply,
    trace: Trace | undefined,
  ): WaitingWrite {
    const bytes = Math.max(WAITER_BYTES, command.length);
    const prepare = decoded.kind === 'prepare' ? decoded : undefined;
    return {
      since: this.#options.clock.monotonic(),
      bytes,
      reply,
      trace,
      command,
      decoded,
      names,
      prepare,
    };
  }

  #admit({ bytes, reply }: Waiter): boolean {
    if (this.#bytes + bytes > this.#options.bytesMax) {
      reply({ kind: 'overloaded', reason: 'lock-queue' });
      return false;
    }
    this.#bytes += bytes;
    this.#options.counts.waits++;
    this.#wake();
    return true;
  }

  #enqueue(waiter: WaitingWrite): void {
    if (!this.#admit(waiter)) return;
    const own = waiter.prepare?.attempt;
    const before = this.#writes.findLastIndex(
      ({ prepare }) => !prepare || (own && compareAges(prepare.attempt, own) <= 0),
    );
    this.#writes.splice(before + 1, 0, waiter);
  }

  #propose(waiter: WaitingWrite, command: Uint8Array): void {
    const { names, prepare, reply } = waiter;
    const claims = prepare && names.length < prepare.attempt.places.length ? names : [];
    for (const name of claims) this.#claimed.add(name);
    const settle: Reply = (answer) => {
      for (const name of claims) this.#claimed.delete(name);
      this.#wake();
      if (answer.kind !== 'result') reply(answer);
      else if (isLockedResult(answer.result)) this.#enqueue(waiter);
      else reply(prepare ? { kind: 'votes', result: answer.result, age: this.#age } : answer);
    };
    this.#options.propose(command, waiter.decoded, settle, waiter.trace);
  }

  #wake(): void {
    if (this.#isDue || this.#bytes === 0) return;
    this.#isDue = true;
    this.#options.clock.endOfTurn(() => {
      this.#isDue = false;
      this.#serve();
    });
  }

  #wakeAt(time: number): void {
    if (time >= this.#timerAt) return;
    const { clock } = this.#options;
    this.#timer?.cancel();
    this.#timerAt = time;
    this.#timer = clock.after(Math.max(1, time - clock.monotonic()), () => {
      this.#timerAt = Number.POSITIVE_INFINITY;
      this.#wake();
    });
  }

  #serve(): void {
    const { replica } = this.#options;
    if (this.#overdueRouters.size > 0) this.#refuseOverdue();
    for (const waiter of this.#reads.splice(0)) {
      const holders = waiter.locks.flatMap(({ id, lock }) => {
        const holder = this.#holder(lock.name);
        return holder && isSameAttempt(holder.id, id) ? holder : [];
      });
      for (const holder of holders) this.#press(holder, undefined);
      if (this.#stays(waiter, holders.length === 0, waiter.read)) this.#reads.push(waiter);
    }
    if (this.#reads.length > 0 && !replica.isLeader) this.#askLeader();
    const wanted = new Set<string>();
    for (const waiter of this.#writes.splice(0)) {
      const isNext = this.#isFree(waiter) && !waiter.names.some((name) => wanted.has(name));
      const mayGo = isNext || !replica.isLeader || this.#hasVotes(waiter);
      if (!this.#stays(waiter, mayGo, () => this.#propose(waiter, waiter.command.slice())))
        continue;
      this.#writes.push(waiter);
      for (const name of waiter.names) wanted.add(name);
    }
  }

  #refuseOverdue(): void {
    for (const waiter of this.#writes.splice(0)) {
      if (waiter.prepare && this.#overdueRouters.has(waiter.prepare.attempt.router)) {
        this.#bytes -= waiter.bytes;
        waiter.trace?.endSpan('lock');
        waiter.reply({ kind: 'locked' });
      } else this.#writes.push(waiter);
    }
    this.#overdueRouters.clear();
  }

  /** On a busy node, only a read index makes a follower apply the entry that frees a lock at once (`Priorities`). */
  #askLeader(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const { clock, replica } = this.#options;
    const done = () => {
      this.#isAsking = false;
      this.#wake();
    };
    clock.after(ASK_MS, () => (this.#reads.length > 0 ? replica.confirmRead(done) : done()));
  }

  /** Releases or rejects a waiter. Returns true if it must keep waiting instead. */
  #stays({ since, bytes, reply, trace }: Waiter, mayGo: boolean, go: () => void): boolean {
    const { clock, replica } = this.#options;
    const isLate = clock.monotonic() >= since + LOCK_QUEUE_MS;
    if (!replica.isClosed && !isLate && !mayGo) {
      this.#wakeAt(since + LOCK_QUEUE_MS);
      return true;
    }
    trace?.endSpan('lock');
    if (replica.isClosed) reply({ kind: 'not-leader', leader: '' });
    else if (isLate) reply({ kind: 'locked' });
    else go();
    this.#bytes -= bytes;
    return false;
  }

  /** Whether the attempt need not wait, because it has its votes here already or can no longer get any. */
  #hasVotes({ prepare }: WaitingWrite): boolean {
    if (!prepare) return false;
    const { ledger } = this.#options;
    const { attempt, items } = prepare;
    return ledger.isOver(attempt) || items.every(({ position }) => ledger.find(attempt, position));
  }

  /** Whether no other transaction holds or is about to acquire a lock that the waiter needs. Pushes the current holders. */
  #isFree({ names, prepare }: WaitingWrite): boolean {
    let isFree = true;
    for (const name of names) {
      if (this.#claimed.has(name)) isFree = false;
      const holder = this.#holder(name);
      if (!holder || this.#freed.has(holder)) continue;
      if (prepare && isSameAttempt(holder.id, prepare.attempt)) continue;
      this.#press(holder, prepare?.attempt);
      isFree = false;
    }
    return isFree;
  }

  /** The locks of a shard that has left are never freed here. They hold nothing up, since the group refuses the request anyway. */
  #holder(name: string): PreparedRecord | undefined {
    const { ledger, answersFor } = this.#options;
    const holder = ledger.holder(name);
    return holder && answersFor(holder.place) ? holder : undefined;
  }

  /**
   * Pushes the lock holder's attempt if it has blocked a request for too long. It commits if all its items are prepared, and begins again
   * otherwise.
   */
  #press(holder: PreparedRecord, waiting: Attempt | undefined): void {
    const { clock, counts, buggify, onObstacle } = this.#options;
    const now = clock.monotonic();
    const since = this.#obstacles.get(holder) ?? now;
    const isYounger = waiting && compareAges(waiting, holder.attempt) < 0;
    const dueAt = since + (isYounger ? YOUNGER_MS : PUSH_DELAY_MS);
    if (now < dueAt && !buggify('node: a transaction is recovered early')) {
      this.#obstacles.set(holder, since);
      this.#wakeAt(dueAt);
      return;
    }
    // The recovery takes a while, and is asked for again if it fails.
    this.#obstacles.set(holder, now + PUSH_DELAY_MS);
    if (!isYounger) this.#overdueRouters.add(holder.attempt.router);
    counts.conflicts++;
    onObstacle(holder.attempt);
  }
}
