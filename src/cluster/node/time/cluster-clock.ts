import { CLOCK_ERROR_MS, CLOCK_SKEW_MS, type Clock } from '../../../base/ports/index.ts';
import { LINK_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { ClockLag, HostName, NodeName } from '../../../state/controller/index.ts';

/** Each node reads the clocks of at most this many others, so that the number of messages grows only linearly with the cluster. */
const PEERS_MAX = 6;
/** How long a clock reading stays valid. */
const READING_LIFE_MS = 5_000;
/** If the median gains more than this on the monotonic clock between two readings, it has jumped. */
export const JUMP_MS = 2_000;
/** A forward jump is accepted only after it has persisted for this long. */
export const JUMP_HOLD_MS = 60_000;
/** Jobs notice a jump within two seconds, and need a moment to act on it. */
const SETTLE_MS = 4_000;
/** The maximum time after a start for which work that needs the time waits for the first clock readings. */
const FIRST_READINGS_MS = 2_000;

/** After a freeze, the time of the peer that has revealed it is used until the readings have caught up. */
const CATCH_UP_MS = 2 * READING_LIFE_MS;

/** A node's response, in milliseconds since the Unix epoch. */
export interface ShownTime {
  readonly wall: number;
  /** See {@link ClusterClock.remembered}. */
  readonly remembered?: number | undefined;
}

export interface ClusterClockOptions {
  readonly self: NodeName;
  readonly clock: Pick<Clock, 'monotonic' | 'wall'>;
  /** All nodes of the map, in its order. Empty while there is no map. */
  readonly members: () => readonly NodeName[];
  /** Returns a function that finds the host of a node. By default each node has a host of its own. */
  readonly hosts?: () => (node: NodeName) => HostName;
  /** Whether the node is connected and would answer. */
  readonly canAsk: (node: NodeName) => boolean;
  /** Asks a node for its time. `settle` is called once, with undefined if there is no response. */
  readonly ask: (node: NodeName, settle: (shown: ShownTime | undefined) => void) => void;
}

interface Reading {
  /** The wall time that the node reported. */
  readonly wall: number;
  /** The node's wall time minus the monotonic time here. */
  readonly offset: number;
  /** The offset of the cluster's time as the node remembers it. */
  readonly remembered?: number | undefined;
  /** The monotonic time of the response. */
  readonly at: number;
}

/**
 * The time of day in the cluster: the median of the hosts' wall clocks (X1). If the two middle clocks disagree, the one that is consistent
 * with the time that some node remembers wins. One wrong clock therefore never moves this time, even while a host is down. If no node
 * remembers a time, as after a restart of all, the time is uncertain until a further clock decides.
 *
 * A median cannot help a single host, or hosts that share a clock. For their sake a jump forwards is ignored until it has lasted for a
 * minute, and the time is uncertain meanwhile. A jump backwards is followed at once.
 */
export class ClusterClock {
  /** Called with the missed time when a peer reveals that this machine's clocks were paused. */
  onMissed: ((missedMs: number) => void) | undefined;
  readonly #options: ClusterClockOptions;
  readonly #readings = new Map<HostName, Reading>();
  readonly #asking = new Set<HostName>();
  /** The cluster's time minus the monotonic time. Undefined until it has been certain once. */
  #offset: number | undefined;
  /** The offset of the later of two clocks that disagree. It is the fallback until the cluster's time is set. */
  #guess: number | undefined;
  #isCertain = false;
  /** The monotonic time at which the jump was noticed that is being ignored. */
  #jumpedAt: number | undefined;
  #lag: ClockLag | undefined;
  /** The monotonic time at which the last jump was followed. */
  #followedAt = Number.NEGATIVE_INFINITY;
  /** The monotonic time since which some work has been waiting for the first readings. */
  #awaitedAt: number | undefined;
  /** The offset of the peer that last revealed a freeze, and the monotonic time of its hello. */
  #peerAhead: { readonly offset: number; readonly at: number } | undefined;

  constructor(options: ClusterClockOptions) {
    this.#options = options;
  }

  /**
   * The best estimate, in whole milliseconds since the Unix epoch. It may go back. Until another clock has been read, which takes a
   * moment after the start, it is the wall time of this node. It errs on the late side, so that nothing is dated too old.
   */
  now(): number {
    const { clock } = this.#options;
    const offset = this.#offset ?? this.#guess;
    return Math.floor(offset === undefined ? clock.wall() : offset + clock.monotonic());
  }

  /** Whether the clocks agree on {@link now}. Only then may it be stored in a value that never goes back. */
  get isCertain(): boolean {
    return this.#isCertain;
  }

  /** Whether the time is certain, and has not jumped so lately that the archives may not know yet. */
  get isSteady(): boolean {
    return this.#isCertain && this.#options.clock.monotonic() - this.#followedAt > SETTLE_MS;
  }

  /**
   * A time that most of the clocks have actually reached, which is safe for deleting old data. It is up to a second behind
   * {@link now}, and may be much more while the time is uncertain. Undefined if the cluster has other hosts, and none of them has
   * responded recently.
   */
  confirmed(): number | undefined {
    const walls = this.#current()?.map(({ wall }) => wall);
    return walls && Math.min(this.now(), middleOf(walls)[0]);
  }

  /** The last certain time, extrapolated with the monotonic clock. Undefined if the time has not been certain since startup. */
  get remembered(): number | undefined {
    return this.#offset === undefined ? undefined : this.now();
  }

  /** The time for this node's hellos. It is {@link remembered}, corrected by what a peer has just shown. */
  get announced(): number | undefined {
    if (this.#offset === undefined) return undefined;
    const now = this.#options.clock.monotonic();
    const peer = this.#peerAhead;
    const isRecent = peer !== undefined && now - peer.at < CATCH_UP_MS;
    return Math.floor(now + (isRecent ? Math.max(this.#offset, peer.offset) : this.#offset));
  }

  /**
   * Takes the time of a peer's hello, and returns whether it shows a freeze that the clocks of this machine have hidden (S9). Peers close
   * their connections to a frozen node, so that it learns this before it can have anything executed.
   */
  revealsFreeze(peerTime: number | undefined): boolean {
    const { clock } = this.#options;
    const own = this.announced;
    if (!this.onMissed || peerTime === undefined || own === undefined) return false;
    // Peers keep their connections through a shorter freeze.
    if (peerTime - own <= LINK_TIMEOUT_MS || isNear(clock.wall(), peerTime)) return false;
    const at = clock.monotonic();
    this.#peerAhead = { offset: peerTime - at, at };
    this.onMissed(peerTime - own);
    return true;
  }

  /** Whether work that stores the time should wait, since the node has just started and is about to know it. */
  isAwaited(): boolean {
    if (this.#offset !== undefined) return false;
    const at = this.#options.clock.monotonic();
    this.#awaitedAt ??= at;
    if (at - this.#awaitedAt >= FIRST_READINGS_MS) return false;
    this.tick();
    return this.#offset === undefined;
  }

  /** The jump forwards that is being ignored, or the last one that was followed. */
  get lag(): ClockLag | undefined {
    return this.#lag;
  }

  /** Whether the time has been certain once. */
  get isSet(): boolean {
    return this.#offset !== undefined;
  }

  /** Reads the clocks. Must be called about once a second, and more often until {@link isSet}. */
  tick(): void {
    const { self, members, canAsk } = this.#options;
    const all = members();
    const next = all.indexOf(self) + 1;
    const hostOf = this.#hosts();
    // The nodes of a host have one clock, which counts once.
    const peers = new Map<HostName, NodeName>();
    for (let i = 0; i < all.length && peers.size < PEERS_MAX; i++) {
      const node = all[(next + i) % all.length] as NodeName;
      const host = hostOf(node);
      if (host !== hostOf(self) && !peers.has(host) && canAsk(node)) peers.set(host, node);
    }
    this.#follow();
    for (const [host, node] of peers) if (!this.#asking.has(host)) this.#read(host, node);
  }

  #hosts(): (node: NodeName) => HostName {
    return this.#options.hosts?.() ?? ((node) => node);
  }

  #read(host: HostName, node: NodeName): void {
    const { clock, ask } = this.#options;
    const askedAt = clock.monotonic();
    this.#asking.add(host);
    ask(node, (shown) => {
      this.#asking.delete(host);
      if (shown) {
        const { wall } = shown;
        // The clock was read at some moment between request and response. A slow response does not disprove the offset known before.
        const at = clock.monotonic();
        const known = this.#readings.get(host)?.offset ?? Number.NEGATIVE_INFINITY;
        const offset = Math.min(Math.max(known, wall - at), wall - askedAt);
        const remembered = shown.remembered && shown.remembered - wall + offset;
        this.#readings.set(host, { wall, offset, remembered, at });
      }
      if (this.#asking.size === 0 || !this.isSet) this.#follow();
    });
  }

  #follow(): void {
    const readings = this.#current();
    if (!readings) return;
    const [early, late] = middleOf(readings.map(({ offset }) => offset));
    const isConfirmed = (offset: number) =>
      readings.some(({ remembered }) => isNear(remembered, offset));
    const median = this.#choose(early, late, isConfirmed);
    this.#guess = late;
    this.#isCertain = false;
    if (median === undefined) return;
    // If another node has had this time all along, it is the monotonic clock here that has stood still.
    if (this.#offset !== undefined && median - this.#offset > JUMP_MS && !isConfirmed(median)) {
      const now = this.#options.clock.monotonic();
      const byMs = Math.ceil(median - this.#offset);
      if (this.#jumpedAt === undefined || !isNear(this.#lag?.byMs, byMs)) {
        const at = Math.floor(median + now);
        this.#lag = { byMs, at, until: at + JUMP_HOLD_MS + SETTLE_MS };
      }
      this.#jumpedAt ??= now;
      if (now - this.#jumpedAt < JUMP_HOLD_MS) return;
    }
    // The jump has not lasted.
    if (this.#jumpedAt !== undefined && isNear(this.#offset, median)) this.#lag = undefined;
    if (Math.abs(median - (this.#offset ?? median)) > CLOCK_SKEW_MS)
      this.#followedAt = this.#options.clock.monotonic();
    this.#offset = median;
    this.#isCertain = true;
    this.#jumpedAt = undefined;
  }

  /** The median, given the offsets of the two clocks in the middle. Undefined: there is no telling which of them is right. */
  #choose(
    early: number,
    late: number,
    isConfirmed: (offset: number) => boolean,
  ): number | undefined {
    const own = this.#offset;
    if (late - early <= JUMP_MS) return early;
    const known = [early, late].find((one) => isNear(own, one)) ?? [early, late].find(isConfirmed);
    if (known !== undefined) return known;
    // The host whose clock was the median may have gone.
    const isBetween = own !== undefined && early < own && own < late;
    if (isBetween && late - early <= CLOCK_ERROR_MS) return own;
    return late - early <= CLOCK_SKEW_MS ? early : undefined;
  }

  /** The readings that count, with one of this node's clock. Undefined if they are too few. */
  #current(): readonly Reading[] | undefined {
    const { clock, members } = this.#options;
    const at = clock.monotonic();
    for (const [host, reading] of this.#readings) {
      if (at - reading.at > READING_LIFE_MS) this.#readings.delete(host);
    }
    if (this.#readings.size === 0 && !isOneHost(members(), this.#hosts())) return undefined;
    const wall = clock.wall();
    return [{ wall, offset: wall - at, at }, ...this.#readings.values()];
  }
}

function isOneHost(nodes: readonly NodeName[], hostOf: (node: NodeName) => HostName): boolean {
  const first = nodes[0];
  return first !== undefined && nodes.every((node) => hostOf(node) === hostOf(first));
}

/** The two middle values. They are equal if the count is odd. */
function middleOf(values: readonly number[]): readonly [number, number] {
  const sorted = values.toSorted((a, b) => a - b);
  return [sorted[(values.length - 1) >> 1] as number, sorted[values.length >> 1] as number];
}

function isNear(one: number | undefined, other: number): boolean {
  return one !== undefined && Math.abs(one - other) <= JUMP_MS;
}

/** The cluster's time as the parts of a node see it. */
export type TimeOfDay = Pick<ClusterClock, 'now' | 'isCertain' | 'confirmed' | 'isAwaited'>;

/** The local wall clock, for a component that runs without a cluster. */
export function ownTimeOfDay(clock: Pick<Clock, 'wall'>): TimeOfDay {
  const now = () => Math.floor(clock.wall());
  return { now, isCertain: true, confirmed: now, isAwaited: () => false };
}
