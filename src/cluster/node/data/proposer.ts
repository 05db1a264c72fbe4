import { readU32 } from '../../../base/bytes/index.ts';
import { SPAN_MIN_MS, type Trace } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import type { GroupId, NodeName } from '../../../state/controller/index.ts';
import {
  type DataCommand,
  encodeResult,
  type GroupReply,
  isBulk,
  setIndexesAtOnce,
  setSessionTime,
  usesReserve,
  WorkEstimator,
  type WrittenItem,
  withWallTime,
} from '../../../state/store/index.ts';
import type { ProposalResult, Replica } from '../../group/index.ts';
import type { DiskSpaceMonitor } from '../hosting/disk-space-monitor.ts';
import type { DataReplica } from '../hosting/replicas.ts';
import type { TimeOfDay } from '../time/cluster-clock.ts';
import type { Backlogs } from './backlogs.ts';
import { CutGate } from './cut-gate.ts';
import type { Reply } from './lock-queue.ts';
import { ShardBackpressure } from './shard-backpressure.ts';
import { WithdrawnCommands } from './withdrawals.ts';
import { type WaitingBudget, WriteScheduler } from './write-scheduler.ts';

/**
 * From this size of a group's locks and outcomes on, transactions of more than the given work are refused. The state machine refuses all
 * transactions at twice the size.
 */
const TRANSACTION_BYTES_SOFT = 16 * 1024 * 1024;
const SMALL_TRANSACTION_WORK = 128 * 1024;

/**
 * The session time of a group on its leader. It continues from the last session time that was applied, with the leader's monotonic
 * clock (S1).
 */
interface SessionClock {
  readonly term: number;
  readonly time: number;
  readonly at: number;
}

export type DiskSpace = Pick<
  DiskSpaceMonitor,
  'fullNode' | 'isStreamFull' | 'isNewlyFull' | 'hasMemberLowOnSpace' | 'spareBytes'
>;

export interface ProposerOptions {
  readonly clock: Clock;
  readonly timeOfDay: TimeOfDay;
  readonly backlogs: Pick<Backlogs, 'refusal'>;
  /** The memory for the writes that wait in all groups. */
  readonly waitingBytes: number;
  readonly diskSpace: DiskSpace | undefined;
  /** Whether a write that is proposed now should also change the global indexes in its own group (I13). */
  readonly indexesAtOnce: () => boolean;
  /** See `WriteTimes.stalledMs`. */
  readonly stalledMs: (since: number) => number;
  readonly notLeader: (replica: Replica) => GroupReply;
}

/** Admits commands to the logs of the groups that this node leads, by the work, memory and disk space that they cause (Q1). */
export class Proposer {
  readonly resharding: ShardBackpressure;
  readonly withdrawals: WithdrawnCommands;
  readonly #options: ProposerOptions;
  readonly #budget: WaitingBudget;
  readonly #estimator = new WorkEstimator();
  readonly #gate: CutGate;
  readonly #schedulers = new WeakMap<Replica, WriteScheduler>();
  readonly #clocks = new Map<GroupId, SessionClock>();

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.resharding = new ShardBackpressure(options.clock);
    this.withdrawals = new WithdrawnCommands(options.clock);
    this.#gate = new CutGate(options.clock);
    this.#budget = { freeBytes: options.waitingBytes };
  }

  /** Proposes a command that is applicable and waits for no lock. `bytes` is its encoded form, which the caller must not reuse. */
  propose(
    held: DataReplica,
    bytes: Uint8Array,
    command: DataCommand,
    reply: Reply,
    trace?: Trace,
  ): void {
    const items = held.machine.writtenItems(command);
    const queue = queueOf(command, items);
    if (queue === undefined) {
      if (command.kind === 'split-shard') this.resharding.onStep(held.machine, command.shard);
      const refusal = this.#refusal(held, command, items);
      if (refusal) reply(refusal);
      else this.#append(held, this.#timed(held, bytes, command, items), command, reply);
      return;
    }
    const estimator = this.#estimator;
    let work = 0;
    const refuseQueued: Reply = (refusal) => {
      trace?.endSpan('write-queue');
      reply(refusal);
    };
    this.#schedulerOf(held.replica).submit(queue, {
      bytes: bytes.length,
      isRefused: () => {
        const refusal = this.#refusal(held, command, items);
        if (refusal) refuseQueued(refusal);
        return refusal !== undefined;
      },
      estimate: () => {
        work = estimator.estimate(items, bytes.length, held.replica.state);
        return work;
      },
      propose: (done) => {
        trace?.endSpan('write-queue');
        estimator.count(items, bytes.length, 1);
        const settle: Reply = (result) => {
          if (trace) this.#lapLog(trace);
          estimator.count(items, bytes.length, -1);
          done();
          reply(result);
        };
        const refuse = (refusal: GroupReply) =>
          this.#options.clock.endOfTurn(() => settle(refusal));
        if (crowdsOutTransactions(held, command, work)) refuse(TRANSACTIONS_FULL);
        else if (!this.resharding.admits(held.machine, command)) refuse(RESHARDING);
        else this.#append(held, this.#timed(held, bytes, command, items), command, settle);
      },
      divide:
        command.kind === 'write-batch'
          ? () =>
              refuseQueued({
                kind: 'result',
                result: encodeResult({ kind: 'too-heavy', sessionTime: this.sessionTime(held) }),
              })
          : undefined,
      throttle: (awaitsFlush) =>
        refuseQueued(awaitsFlush && mayAwaitFlush(command, items) ? JOURNAL_FLUSH : TABLE_WRITES),
    });
  }

  /** The work that the group may have in flight. */
  windowOf(replica: Replica): number {
    return this.#schedulerOf(replica).window.size;
  }

  /** The session time that an entry would get now. */
  sessionTime({ replica, machine }: DataReplica): number {
    const now = this.#options.clock.monotonic();
    let clock = this.#clocks.get(replica.group);
    if (clock?.term !== replica.term) {
      // The last session time is not known before all entries of earlier terms are applied. An older one does no harm, since session time
      // never goes back.
      if (!replica.isCurrent) return machine.sessionTime;
      clock = { term: replica.term, time: machine.sessionTime, at: now };
      this.#clocks.set(replica.group, clock);
    }
    return Math.floor(clock.time + now - clock.at);
  }

  #lapLog(trace: Trace): void {
    const ms = this.#options.clock.monotonic() - trace.since;
    const diskMs = ms < SPAN_MIN_MS ? 0 : this.#options.stalledMs(trace.since);
    trace.add('disk-write', diskMs);
    trace.add('log', ms - diskMs);
  }

  #refusal(
    held: DataReplica,
    command: DataCommand,
    items: readonly WrittenItem[],
  ): GroupReply | undefined {
    const { diskSpace, notLeader, backlogs, timeOfDay } = this.#options;
    const { replica } = held;
    if (!replica.isLeader || replica.isClosed) return notLeader(replica);
    if (this.withdrawals.has(command)) return WITHDRAWN;
    if (!timeOfDay.isCertain && items.some(isJournaled) && timeOfDay.isAwaited()) return TOO_EARLY;
    if (this.#writesFullStream(held, command, items)) return STREAM_FULL;
    const full = diskSpace?.fullNode(replica.group);
    if (full !== undefined && !usesReserve(command)) {
      const mayPass = diskSpace?.isNewlyFull && mayAwaitFlush(command, items);
      return mayPass ? JOURNAL_FLUSH : overloadReply(full);
    }
    if (isBulk(command) && replica.state.isNearlyFull) return overloadReply(full);
    return backlogs.refusal(held, items);
  }

  #writesFullStream(
    { replica, machine }: DataReplica,
    command: DataCommand,
    items: readonly WrittenItem[],
  ): boolean {
    const { diskSpace } = this.#options;
    if (!diskSpace) return false;
    if (command.kind === 'expire-items') {
      const [shard] = machine.shards(command.table);
      const stream = shard?.settings.stream;
      return stream !== undefined && diskSpace.isStreamFull(replica.group, stream, true);
    }
    for (const { stream, action } of items) {
      if (stream === undefined || action.kind === 'check' || action.kind === 'get') continue;
      if (diskSpace.isStreamFull(replica.group, stream, action.kind === 'delete')) return true;
    }
    return false;
  }

  /**
   * The command with the time of day, unless it is known to write no record to the journal. A write that is proposed just before its shard
   * gets a stream has the time of the command that brings the settings.
   */
  #timed(
    { replica }: DataReplica,
    bytes: Uint8Array,
    { kind }: DataCommand,
    items: readonly WrittenItem[],
  ): Uint8Array {
    if (kind === 'update-entries' || kind === 'raise-level') return bytes;
    const hasNoRecord = items.length > 0 && replica.isCurrent && !items.some(isJournaled);
    if (hasNoRecord) return bytes;
    const { timeOfDay } = this.#options;
    return withWallTime(bytes, timeOfDay.now(), timeOfDay.isCertain);
  }

  #append(held: DataReplica, bytes: Uint8Array, command: DataCommand, reply: Reply): void {
    if (this.#gate.isClosed && this.#isHeld(held, bytes, command, reply)) return;
    const { replica } = held;
    const full = this.#options.diskSpace?.fullNode(replica.group);
    setSessionTime(bytes, this.sessionTime(held));
    if (changesItems(command) && this.#options.indexesAtOnce()) setIndexesAtOnce(bytes);
    const settle = (result: ProposalResult) => {
      switch (result.kind) {
        case 'applied':
          return reply({ kind: 'result', result: result.result });
        case 'not-leader':
          return reply(this.#options.notLeader(replica));
        case 'overloaded':
          return reply(overloadReply(full));
        case 'unknown':
          return reply({ kind: 'unknown' });
      }
    };
    // A command that frees locks is not refused for load (T8).
    replica.propose(bytes, settle, command.kind === 'settle' || full !== undefined);
    if (command.kind === 'cut-shards' && replica.isLeader) this.#gate.appended(replica, command);
  }

  #isHeld(held: DataReplica, bytes: Uint8Array, command: DataCommand, reply: Reply): boolean {
    const { replica } = held;
    return this.#gate.holds(replica, command, () => {
      if (replica.isClosed || !replica.isLeader) reply(this.#options.notLeader(replica));
      else if (this.withdrawals.has(command)) reply(WITHDRAWN);
      else this.#append(held, bytes, command, reply);
    });
  }

  #schedulerOf(replica: Replica): WriteScheduler {
    let scheduler = this.#schedulers.get(replica);
    if (!scheduler) {
      const { clock, diskSpace } = this.#options;
      const hasMemberLowOnSpace = () => diskSpace?.hasMemberLowOnSpace(replica.group) ?? false;
      scheduler = new WriteScheduler(clock, replica, this.#budget, hasMemberLowOnSpace);
      this.#schedulers.set(replica, scheduler);
    }
    return scheduler;
  }
}

/**
 * The queue in which a command waits: that of its table or index. Transactions over several tables have queues of their own, so that they do
 * not hold up the single writes of a quiet one. Undefined for the cluster's own commands, which their jobs pace.
 */
function queueOf(command: DataCommand, items: readonly WrittenItem[]): number | undefined {
  const entry = command.kind === 'update-entries' ? command.entries[0] : undefined;
  if (entry) return readU32(entry.key, 0);
  const table = items[0]?.table;
  if (table === undefined || items.length === 1) return table;
  return items.every((item) => item.table === table) ? table : -table;
}

/** Whether the command changes items for a client. */
function changesItems({ kind }: DataCommand): boolean {
  return kind === 'write' || kind === 'write-batch' || kind === 'prepare' || kind === 'settle';
}

function isJournaled(item: WrittenItem): boolean {
  return item.isJournaled;
}

/** The router tries again after a short pause. */
const TOO_EARLY: GroupReply = { kind: 'not-leader', leader: '' };
/**
 * Records fill the memtables, and so claim the disk, even if the writes keep replacing the same items. That passes with the next flush,
 * so that the router sends such a write again (Y5).
 */
function mayAwaitFlush({ kind }: DataCommand, items: readonly WrittenItem[]): boolean {
  return kind !== 'prepare' && items.some(isJournaled);
}

/** It needs no reason, since the router knows why. */
const WITHDRAWN: GroupReply = { kind: 'overloaded' };
const JOURNAL_FLUSH: GroupReply = { kind: 'overloaded', reason: 'journal-flush' };
const STREAM_FULL: GroupReply = { kind: 'overloaded', reason: 'stream-full' };
const TABLE_WRITES: GroupReply = { kind: 'overloaded', reason: 'table-writes' };
const TRANSACTIONS_FULL: GroupReply = { kind: 'overloaded', reason: 'transactions' };
const RESHARDING: GroupReply = { kind: 'overloaded', reason: 'resharding' };

function crowdsOutTransactions(
  { machine }: DataReplica,
  { kind }: DataCommand,
  work: number,
): boolean {
  if (kind !== 'prepare' || work <= SMALL_TRANSACTION_WORK) return false;
  return machine.responses.transactionBytes >= TRANSACTION_BYTES_SOFT;
}

/** The reply to a proposal that the replica cannot take. `full` is the node whose full disk is the reason. */
function overloadReply(full: NodeName | undefined): GroupReply {
  if (full !== undefined) return { kind: 'disk-full', node: full };
  return { kind: 'overloaded', reason: 'replication' };
}
