import { utf8 } from '../../base/bytes/index.ts';
import { InvariantError, invariant } from '../../base/invariant/index.ts';
import { wait } from '../../base/ports/index.ts';
import type { Index, Raft, ReplicaId, Term } from '../../raft/index.ts';
import type { ReplicaState, Write } from '../../storage/engine/index.ts';
import { flushPace } from './flush-pace.ts';
import type { ReplicaHost, ReplicaLimits } from './options.ts';
import { neededByFollowers } from './retention.ts';
import type { StateMachine } from './state-machine.ts';

/** A flush that found the disk full is tried again after this many ticks. */
const FLUSH_RETRY_TICKS = 20;
/** The delay of a flush that the simulator makes late, in milliseconds. */
const LATE_MS = 100;

/**
 * The entries that stay in memory although no follower lacks them, for the case that this replica is elected. More would outlive the young
 * generation of the heap, so that garbage collection would copy every entry twice.
 */
const TAIL_BYTES = 16 * 1024;
/** The size of the tail while writes are spread over many groups, each of which takes longer to fill its tail. */
const BUSY_TAIL_BYTES = 1024;
/**
 * A small entry retains its whole slab (`allocateBytes`), which the node fills with other data. At a few dozen writes a second, the
 * entries that are kept for a follower would retain fifty times their size. They are therefore packed this often, in milliseconds.
 */
const PACK_INTERVAL_MS = 500;

/** A flush is due when applying has taken this many times as long as the flush would. A restart would have to repeat that work. */
const REPLAY_PER_FLUSH = 10;
/** The estimated processor time of a flush, in milliseconds. */
const FLUSH_MS = { fixed: 10, perKey: 0.01, perByte: 2e-5 };

/** The key of the group's configuration, which is stored with the data of the state machine. */
export const CONFIG_KEY = Uint8Array.of(0x0f);

/** The options that the trimming of the log and catch-up have in common. */
export interface PartOptions {
  readonly host: ReplicaHost;
  readonly group: number;
  readonly id: ReplicaId;
  readonly raft: Raft;
  readonly state: ReplicaState;
  readonly machine: StateMachine;
  /** A follower is considered down after this many ticks without a message. */
  readonly silentTicksMax: number;
  readonly isClosed: () => boolean;
}

export interface LogTrimmingOptions extends PartOptions {
  readonly limits: ReplicaLimits;
  /** Whether the state must not be touched, since it is being replaced or the replica is closed. */
  readonly isStateBusy: () => boolean;
  /** Called when a flush failed for another reason than a full disk. */
  readonly onError: (error: unknown) => void;
  /** Called when a flush has ended or found the disk full, so that applying can continue. */
  readonly onFlushed: () => void;
}

/**
 * Frees the resources that applied entries take. It flushes the state to the engine, removes entries from memory, and trims the
 * log, as far as the engine and the followers do not need it (L3).
 */
export class LogTrimming {
  readonly #options: LogTrimmingOptions;
  #flushing: Promise<void> | undefined;
  /** Ticks until the next attempt after a flush that found the disk full. */
  #ticksToFlush = 0;
  #isStopping = false;
  /** The time that applying has taken since the last flush began, in milliseconds. */
  #replayMs = 0;
  /** If true, the next trim keeps nothing for followers, so that those that are behind need snapshots. */
  #keepsNothing = false;
  #packedAt = Number.NEGATIVE_INFINITY;

  constructor(options: LogTrimmingOptions) {
    this.#options = options;
  }

  /** The flush in progress. */
  get flushing(): Promise<void> | undefined {
    return this.#flushing;
  }

  /** Whether there is nothing to do that needs ticks, such as another attempt after a flush that found the disk full. */
  get isAtRest(): boolean {
    return this.#ticksToFlush === 0 && !this.#options.state.isDiskFull && !this.#keepsNothing;
  }

  tick(): void {
    const now = this.#options.host.clock.monotonic();
    this.#options.state.tick(now);
    if (now - this.#packedAt >= PACK_INTERVAL_MS) {
      this.#packedAt = now;
      this.#options.raft.pack();
    }
    if (this.#ticksToFlush > 0) this.#ticksToFlush--;
    if (this.#options.host.buggify('group: keep nothing for followers')) this.#keepsNothing = true;
    if (this.#canFlush && (this.#options.state.needsEarlyFlush || this.#hasLongReplay))
      void this.#flush();
    this.#flushIfNeeded();
    this.#unpin();
  }

  afterApply(tookMs: number): void {
    this.#replayMs += tookMs;
    this.#evict();
    this.#flushIfNeeded();
    if (this.#options.limits.storedLogBytesMax < Number.POSITIVE_INFINITY) this.#unpin();
  }

  /** Flushes what is applied now. Resolves with false if that is not possible at present. */
  async flushApplied(): Promise<boolean> {
    const { state } = this.#options;
    const { appliedIndex } = state;
    await this.#flushing;
    if (state.durableIndex < appliedIndex && this.#canFlush) await this.#flush();
    return state.durableIndex >= appliedIndex;
  }

  /** Flushes everything that is applied without pauses, since the node waits for it when it stops. */
  async flushAll(): Promise<void> {
    const { state, isStateBusy } = this.#options;
    // A slow disk could take a minute for memtables of this size, and the next start replays them in seconds.
    if (state.usesExtraMemory) return;
    this.#isStopping = true;
    await this.#flushing;
    // If a snapshot is being installed, it makes its own state durable, and the next start replays the log after the state that it
    // finds.
    if (!isStateBusy() && state.appliedIndex > state.durableIndex) await this.#flush();
  }

  /**
   * Releases the log and the memory of a replica that has stopped because of a broken invariant. The next start continues with the
   * engine's state and the log after it. Without this, the replica would keep the log of the whole node from being trimmed, and
   * take memory for which other replicas would have to flush (V7).
   */
  leave(): void {
    const { host, id, raft, state } = this.#options;
    const { durableIndex: index } = state;
    const term = raft.termAt(index);
    if (term !== undefined) host.log.trim(id, index, term);
    host.log.leave(id);
    state.leave();
  }

  /**
   * Returns the writes that store what the state machine keeps in memory and the group's configuration. They are part of every
   * flush and snapshot (G12).
   */
  caches(): Write[] {
    const { machine, state, raft } = this.#options;
    return [
      ...machine.cacheWrites(state),
      { key: CONFIG_KEY, value: utf8(JSON.stringify(raft.configAt(state.appliedIndex))) },
    ];
  }

  /**
   * Resolves when everything that was given to the log so far is durable. Entries may be applied before that, since a majority has
   * them. But the engine's durable state must not be ahead of the log, or a restart would find a gap.
   */
  logDurable(): Promise<void> {
    const { host, id } = this.#options;
    return new Promise((resolve) => {
      host.log.append(id, {}, resolve);
      host.log.flush();
    });
  }

  get #canFlush(): boolean {
    return !this.#flushing && this.#ticksToFlush === 0 && !this.#options.isStateBusy();
  }

  /**
   * After a start, clients wait for the replay of the leaders. A flush would take processor and disk from it, so only an urgent one begins.
   * The same holds when other flushes have made this tick long.
   */
  get #givesWay(): boolean {
    const { host, state } = this.#options;
    const { hasReplayingLeader, defersFlushes } = host.priorities;
    return (hasReplayingLeader || defersFlushes) && state.pressure < 1 && !host.log.cannotGrow;
  }

  /** Updates of a few large items take long and fill the memtable slowly, so that its size alone does not bound a replay. */
  get #hasLongReplay(): boolean {
    const { size, liveBytes } = this.#options.state.unflushed;
    const flushMs = FLUSH_MS.fixed + FLUSH_MS.perKey * size + FLUSH_MS.perByte * liveBytes;
    return this.#replayMs > REPLAY_PER_FLUSH * flushMs && !this.#givesWay;
  }

  /** Flushes if the memtable is large. */
  #flushIfNeeded(): void {
    if (!this.#canFlush || this.#givesWay) return;
    const { state, host } = this.#options;
    if (state.needsFlush || host.buggify('group: flush early')) void this.#flush();
  }

  #flush(): Promise<void> {
    const { host, group, state, isClosed, onError, onFlushed } = this.#options;
    invariant(!this.#flushing, 'a replica begins a flush during another one');
    const wasFull = state.isDiskFull;
    this.#replayMs = 0;
    const flushing = state
      .flush({
        extra: () => {
          const writes = this.caches();
          host.priorities.countFlushed(writes.length);
          return writes;
        },
        logDurable: async () => {
          if (host.buggify('group: a late flush')) await wait(host.clock, LATE_MS);
          await this.logDurable();
        },
        pace: this.#isStopping ? undefined : flushPace(host.clock, () => state.pressure),
      })
      .then(
        () => {
          this.#flushing = undefined;
          // A closed replica does not trim the log any more. The next start does.
          if (isClosed()) return;
          if (wasFull) host.notice(`group ${group}: the disk has room again`);
          this.#trim();
          onFlushed();
        },
        (error) => {
          this.#flushing = undefined;
          // The engine was closed during the flush. If the flush has written its commit marker, the next start completes it.
          if (isClosed()) return;
          if (!state.isDiskFull) {
            onError(error);
            return;
          }
          // Nothing is lost: the memtable is kept and written again (F7).
          this.#ticksToFlush = FLUSH_RETRY_TICKS;
          // A replica that sleeps needs ticks again.
          onFlushed();
          if (!wasFull) {
            host.notice(`group ${group}: no room to write its state: ${error.message}`);
          }
        },
      );
    this.#flushing = flushing;
    return flushing;
  }

  /** Limits the entries in memory. It removes entries that are applied and durable, since they can be read back from the log. */
  #evict(): void {
    const { raft, limits, host } = this.#options;
    const { logBytes, firstIndex, lastIndex, appliedIndex, durableIndex } = raft;
    const bytesMax = host.buggify('group: keep nothing in memory') ? 0 : limits.logBytesKept;
    const tailBytes = host.priorities.isBusy ? BUSY_TAIL_BYTES : TAIL_BYTES;
    if (logBytes <= Math.min(bytesMax, 2 * tailBytes)) return;
    const before = (bytes: number) =>
      lastIndex - Math.floor((bytes / logBytes) * (lastIndex - firstIndex + 1));
    const unneeded = Math.max(before(bytesMax), Math.min(before(tailBytes), raft.matchedByAll));
    const index = Math.min(unneeded, appliedIndex, durableIndex);
    if (index >= firstIndex) raft.evict(index);
  }

  /** Trims the log if it is too long. If the engine lacks some of the entries, the state is flushed first (L3). */
  #unpin(): void {
    const through = this.#pinnedThrough();
    if (through === 0 || !this.#canFlush || this.#givesWay) return;
    const { appliedIndex, durableIndex } = this.#options.state;
    if (durableIndex < through && durableIndex < appliedIndex) void this.#flush();
    else this.#trim();
  }

  /** The last index that the log should drop, or 0 if it is not too long. */
  #pinnedThrough(): Index {
    const { host, id, state, limits } = this.#options;
    const { storedLogBytesMax } = limits;
    if (this.#keepsNothing) return state.appliedIndex;
    const isLong =
      storedLogBytesMax < Number.POSITIVE_INFINITY && host.log.liveBytes(id) > storedLogBytesMax;
    return isLong ? state.appliedIndex : host.log.pinnedThrough(id);
  }

  /** Trims the log as far as the engine has the entries and neither followers nor snapshots need them. */
  #trim(): void {
    const { host, id, raft, state } = this.#options;
    const index = Math.min(this.#pinnedThrough(), state.durableIndex, this.#neededAfter());
    this.#keepsNothing = false;
    if (index <= raft.storedIndex) return;
    const term = this.#termAt(index);
    raft.compact(index);
    host.log.trim(id, index, term);
  }

  /** The log after this index is kept for the followers. */
  #neededAfter(): Index {
    const { host, raft, limits, silentTicksMax } = this.#options;
    if (this.#keepsNothing) return Number.POSITIVE_INFINITY;
    return neededByFollowers({
      followers: raft.status().followers,
      log: host.log,
      offeredBytes: host.snapshotWork.offeredBytes,
      silentTicksMax: Math.max(silentTicksMax, host.log.cannotGrow ? 0 : limits.awayTicksMax),
    });
  }

  #termAt(index: Index): Term {
    const { raft, id } = this.#options;
    const term = raft.termAt(index);
    if (term === undefined) throw new InvariantError(`no term at ${index} of replica ${id}`);
    return term;
  }
}
