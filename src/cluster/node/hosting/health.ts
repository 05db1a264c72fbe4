import { ELECTION_TIMEOUT_MS, PROBATION_MS } from '../../../base/timing/index.ts';
import type { WriteAheadLog } from '../../../storage/log/index.ts';
import { TURNS_PER_TRIP } from '../../wire/index.ts';
import { OwnLoad } from './own-load.ts';

/**
 * How long one write to the log may take, or the engine may keep entries from being applied. Anything longer delays everything that this
 * node leads.
 */
const DISK_STALL_MS = 500;
/** How long writes to the log may take on average, over a window in which there was always one in flight. */
const SLOW_WRITE_MS = 100;
const WINDOW_MS = 2_000;
/** An event loop that was blocked for this long was most likely noticed by the followers. */
const LOOP_STALL_MS = ELECTION_TIMEOUT_MS;
/** Shorter stalls count if there are several within `PROBATION_MS`, because together they delay clients as much. */
const SHORT_STALL_MS = 300;
const SHORT_STALLS_MAX = 3;
/** Those of a busy node must also add up to this. With thousands of connections, each full garbage collection is one, on every node alike. */
const BUSY_STALLS_MS = PROBATION_MS / 10;
/** The links are compared at most this often, in milliseconds. That is every other tick, and each tick on a starved node. */
const LINKS_INTERVAL_MS = 130;
/** A fault is persistent if it has recurred for `LASTING_MS`, with no gap as long as `EPISODE_GAP_MS`. */
const LASTING_MS = 6_000;
const EPISODE_GAP_MS = 4_000;
/** A fault that has lasted or recurred for this long is more than an incident that all nodes may have had, in milliseconds. */
const ACUTE_MS = DISK_STALL_MS;

export interface NodeTrouble {
  /**
   * - `slow`: the round trips have grown, because of the network or for lack of a processor. `distant`: they have always been long.
   * - `cut-off`: most links have failed.
   * - `stalled`: the process has not run. `busy`: it has more work than its processor or its engine can take.
   * - `disk`: writes to the log are slow or hang. `full`: the disk has no free space.
   */
  readonly kind: 'slow' | 'distant' | 'cut-off' | 'stalled' | 'busy' | 'disk' | 'full';
  readonly reason: string;
}

export interface NodeHealth extends NodeTrouble {
  readonly isLasting: boolean;
  /** Whether clients are better served by other nodes. */
  readonly isSick: boolean;
}

/** With any other fault, a node either forwards requests as well as its peers would, or is still the closest to its clients. */
const SICKNESSES: ReadonlySet<NodeTrouble['kind']> = new Set([
  'slow',
  'cut-off',
  'stalled',
  'disk',
]);
const OF_LINKS: ReadonlySet<NodeTrouble['kind']> = new Set(['slow', 'cut-off']);
const DISK_FULL: NodeTrouble = { kind: 'full', reason: 'the disk is full' };

/** A fault that has not ended, and for how long it has lasted or recurred. */
interface Episode {
  readonly kind: NodeTrouble['kind'];
  readonly ms: number;
}

export interface HealthSensors {
  /** See `LinkHealth`. */
  readonly links?:
    | {
        readonly isIsolated: boolean;
        trouble(now: number, workMs: number): NodeTrouble | undefined;
      }
    | undefined;
  /** See `NodeOptions`. */
  readonly processorMs?: (() => number) | undefined;
  /** See `DirectoryGuard`. */
  readonly loss?: () => string | undefined;
}

/** The part of `ReplicaStates` that is needed here. */
export interface StatesView {
  readonly isDiskFull: boolean;
  /** While `isFull`, nothing is applied until a flush has freed space. */
  readonly budget: { readonly isFull: boolean };
}

/**
 * Decides whether this node can keep up as a leader (R8): its disk has free space and writes fast enough, its engine keeps up, its
 * event loop is responsive, and its links are as good as those of the others. A slow follower delays no request, since the others
 * are a majority. A slow leader delays every request, and one with a full disk refuses requests that others could serve (L4).
 *
 * The engine matters because a node that comes back has all entries in its log long before it has applied them. By its log alone it
 * would be made a leader, which could not respond while its engine frees space.
 *
 * The node calls `tick`, which observes the log from outside, so that a write that never returns is noticed, too.
 */
export class Health {
  readonly #log: Pick<WriteAheadLog, 'inFlight' | 'writes' | 'isFull'>;
  readonly #states: StatesView;
  readonly #links: HealthSensors['links'];
  readonly #load: OwnLoad;
  readonly #loss: () => string | undefined;
  /** The number of the write that was in flight at the last tick. -1: there was none. */
  #writing = -1;
  #writingSince = 0;
  /** Since when the memtables have been full. Undefined if they are not, or may have had free space during a stall of the event loop. */
  #fullSince: number | undefined;
  /** Undefined before the first tick, because the clock has an arbitrary origin. */
  #windowFrom: number | undefined;
  #windowWrites = 0;
  /** The time by which each tick of the window was late. */
  readonly #windowLateMs: number[] = [];
  #shortStalls: { readonly at: number; readonly ms: number }[] = [];
  #tickedAt = 0;
  #troubleAt = -Infinity;
  #verdict: NodeHealth | undefined;
  #verdictAt = 0;
  #linksAt = -Infinity;
  /** When the last episode of each kind of fault began, and when it was last seen. */
  readonly #episodes = new Map<
    NodeTrouble['kind'],
    { readonly since: number; readonly at: number }
  >();
  /** The last fault other than a disk on which only the reserve is left. */
  #unfitAt = -Infinity;
  #inReserveSince: number | undefined;
  #lacksRoomMs: number | undefined = 0;

  constructor(
    log: Pick<WriteAheadLog, 'inFlight' | 'writes' | 'isFull'>,
    states: StatesView,
    { links, processorMs, loss = () => undefined }: HealthSensors = {},
  ) {
    this.#loss = loss;
    this.#links = links;
    this.#load = new OwnLoad(processorMs);
    this.#log = log;
    this.#states = states;
  }

  /** Whether the node has lost its data directory. It never becomes fit again (L6). */
  get isLost(): boolean {
    return this.#loss() !== undefined;
  }

  /** The result of the last tick. */
  get isWell(): boolean {
    return this.#verdict === undefined;
  }

  /**
   * For how long only the reserve of the disk has been left, or 0. Undefined if the node has had any other fault recently. This is the
   * result of the last tick.
   */
  get lacksRoomMs(): number | undefined {
    return this.#lacksRoomMs;
  }

  /** Why the node is unfit to lead, as of the last tick. Undefined if it is healthy. */
  get verdict(): NodeHealth | undefined {
    return this.#verdict;
  }

  /**
   * Whether a fault of this node goes on, so that even a node on probation is a better leader. Stalls must be persistent for that, since
   * they hit the nodes of a crowded machine in turn. This is the result of the last tick.
   */
  get isFailing(): boolean {
    return this.#present().some(
      ({ kind, ms }) =>
        (SICKNESSES.has(kind) || kind === 'full') &&
        ms >= (kind === 'stalled' ? LASTING_MS : ACUTE_MS),
    );
  }

  /** Whether the node is on probation for faults that are over. A single stall is over as soon as it is noticed. */
  get isRecovering(): boolean {
    const isOver = ({ kind, ms }: Episode) => ms === 0 && (kind === 'stalled' || kind === 'busy');
    return !this.isWell && this.#present().every(isOver);
  }

  #present(): Episode[] {
    if (this.isWell) return [];
    return [...this.#episodes]
      .filter(([, { at }]) => this.#tickedAt - at < EPISODE_GAP_MS)
      .map(([kind, { since, at }]) => ({ kind, ms: at - since }));
  }

  /** `lateMs` says how much later the tick came than it should have. Returns the reason if the node has just become unfit to lead. */
  tick(now: number, lateMs: number): string | undefined {
    this.#tickedAt = now;
    const unfit = this.#trouble(now, lateMs);
    if (unfit) this.#unfitAt = now;
    const { isDiskFull } = this.#states;
    this.#inReserveSince = isDiskFull ? (this.#inReserveSince ?? now) : undefined;
    this.#lacksRoomMs =
      now - this.#unfitAt < PROBATION_MS ? undefined : now - (this.#inReserveSince ?? now);
    const trouble = unfit ?? (isDiskFull ? DISK_FULL : undefined);
    const wasWell = this.isWell;
    if (trouble) this.#note(trouble, now, lateMs);
    // Failed links are soon closed, and the probation begins only when they are back.
    else if (this.#verdict?.kind === 'cut-off' && this.#links?.isIsolated) this.#troubleAt = now;
    else if (now - this.#troubleAt >= PROBATION_MS) this.#verdict = undefined;
    return wasWell ? trouble?.reason : undefined;
  }

  #trouble(now: number, lateMs: number): NodeTrouble | undefined {
    if (this.isLost) return { kind: 'disk', reason: `its data directory is lost: ${this.#loss()}` };
    this.#load.tick(now, lateMs);
    const ofLinks = this.#linkTrouble(now);
    const stall = this.#loopTrouble(now, lateMs);
    // These must see a stall, too, or they would count its time.
    const [ofDisk, ofEngine] = [this.#diskTrouble(now, lateMs), this.#engineTrouble(now, lateMs)];
    if (stall !== undefined)
      return { kind: this.#load.delayMs > 0 ? 'busy' : 'stalled', reason: stall };
    if (this.#log.isFull) return DISK_FULL;
    if (ofDisk !== undefined) return { kind: 'disk', reason: ofDisk };
    return ofEngine === undefined ? ofLinks : { kind: 'busy', reason: ofEngine };
  }

  #note(trouble: NodeTrouble, now: number, lateMs: number): void {
    this.#troubleAt = now;
    const last = this.#episodes.get(trouble.kind);
    // A long stall continues an episode, but adds no more than a gap to it, so that a single one is not lasting.
    const excessMs = last ? Math.max(0, now - last.at - EPISODE_GAP_MS) : 0;
    const since = last && excessMs <= Math.max(0, lateMs) ? last.since + excessMs : now;
    this.#episodes.set(trouble.kind, { since, at: now });
    const isLasting = now - since >= LASTING_MS || this.isLost;
    const verdict = { ...trouble, isLasting, isSick: isLasting && SICKNESSES.has(trouble.kind) };
    // A lossy network shows now as slow links and now as failed ones, with gaps between them. All of that is one fault.
    if (this.#verdict && OF_LINKS.has(this.#verdict.kind) && OF_LINKS.has(trouble.kind))
      this.#verdictAt = now;
    // A persistent fault stays the verdict through its probation, unless a worse one follows.
    if (
      this.#verdict &&
      severityOf(verdict) < severityOf(this.#verdict) &&
      now - this.#verdictAt < PROBATION_MS
    )
      return;
    this.#verdict = verdict;
    this.#verdictAt = now;
  }

  #linkTrouble(now: number): NodeTrouble | undefined {
    if (now - this.#linksAt < LINKS_INTERVAL_MS) return undefined;
    this.#linksAt = now;
    return this.#links?.trouble(now, this.#load.delayMs);
  }

  #loopTrouble(now: number, lateMs: number): string | undefined {
    if (lateMs < SHORT_STALL_MS) return undefined;
    const stall = `the event loop was blocked for ${Math.round(lateMs)} ms`;
    if (lateMs >= LOOP_STALL_MS) return stall;
    this.#shortStalls = this.#shortStalls.filter(({ at }) => now - at < PROBATION_MS);
    this.#shortStalls.push({ at: now, ms: lateMs });
    const stalledMs = this.#shortStalls.reduce((sum, { ms }) => sum + ms, 0);
    if (this.#load.delayMs > 0 && stalledMs < BUSY_STALLS_MS) return undefined;
    const { length } = this.#shortStalls;
    return length >= SHORT_STALLS_MAX
      ? `${stall}, ${length} times within half a minute`
      : undefined;
  }

  #diskTrouble(now: number, lateMs: number): string | undefined {
    const { inFlight, writes } = this.#log;
    // A write may have ended during a stall of the event loop without being noticed, so that its time starts again. Stalls that are
    // frequent enough to hide a slow disk in this way are a fault by themselves.
    if (!inFlight || writes !== this.#writing || lateMs >= SHORT_STALL_MS) {
      this.#writing = inFlight ? writes : -1;
      this.#writingSince = now;
    } else if (now - this.#writingSince >= DISK_STALL_MS) {
      return `the log has been writing for ${Math.round(now - this.#writingSince)} ms`;
    }
    if (!inFlight || lateMs >= SHORT_STALL_MS || this.#windowFrom === undefined) {
      this.#windowFrom = now;
      this.#windowWrites = writes;
      this.#windowLateMs.length = 0;
      return undefined;
    }
    this.#windowLateMs.push(Math.max(0, lateMs));
    const elapsed = now - this.#windowFrom;
    if (elapsed < WINDOW_MS) return undefined;
    const perWrite = elapsed / Math.max(1, writes - this.#windowWrites);
    this.#windowFrom = now;
    this.#windowWrites = writes;
    // Several turns of a busy event loop pass between two writes, however fast the disk is. The median tick is late by half a turn.
    const late = this.#windowLateMs.splice(0).sort((a, b) => a - b);
    const turnMs = this.#load.delayMs > 0 ? 2 * (late[late.length >> 1] ?? 0) : 0;
    if (perWrite < SLOW_WRITE_MS + TURNS_PER_TRIP * turnMs) return undefined;
    return `a write to the log takes ${Math.round(perWrite)} ms`;
  }

  #engineTrouble(now: number, lateMs: number): string | undefined {
    // The end of a flush may also have waited for the event loop.
    if (!this.#states.budget.isFull || lateMs >= SHORT_STALL_MS) {
      this.#fullSince = undefined;
      return undefined;
    }
    this.#fullSince ??= now;
    const pausedMs = now - this.#fullSince;
    if (pausedMs < DISK_STALL_MS) return undefined;
    return `nothing could be applied for ${Math.round(pausedMs)} ms, since the engine writes too slowly`;
  }
}

function severityOf({ isLasting, isSick }: NodeHealth): number {
  return Number(isLasting) + Number(isSick);
}
