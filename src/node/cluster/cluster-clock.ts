import type { HostName, NodeName } from '../../controller/index.ts';
import type { Clock } from '../../ports/index.ts';

/** Each node reads the clocks of at most so many others, so that the number of messages grows only linearly with the cluster. */
const PEERS_MAX = 6;
/** A reading counts for so long, in milliseconds. */
const READING_LIFE_MS = 5_000;
/** If the median gains more than this on the monotonic clock between two readings, it has jumped. In milliseconds. */
export const JUMP_MS = 2_000;
/** A jump forwards is followed only when it has lasted so long, in milliseconds. */
export const JUMP_HOLD_MS = 60_000;

export interface ClusterClockOptions {
  readonly self: NodeName;
  readonly clock: Pick<Clock, 'monotonic' | 'wall'>;
  /** All nodes of the map, in its order. Empty while there is no map. */
  readonly members: () => readonly NodeName[];
  /** Returns a function that finds the host of a node. By default each node has a host of its own. */
  readonly hosts?: () => (node: NodeName) => HostName;
  /** Whether the node is connected and would answer. */
  readonly canAsk: (node: NodeName) => boolean;
  /** Asks a node for its wall time. `settle` is called once, with undefined if there is no response. */
  readonly ask: (node: NodeName, settle: (wall: number | undefined) => void) => void;
}

interface Reading {
  /** The wall time that the node has shown. */
  readonly wall: number;
  /** The node's wall time minus the monotonic time here. */
  readonly offset: number;
  /** The monotonic time of the response. */
  readonly at: number;
}

/**
 * The time of day in the cluster: the median of the hosts' wall clocks (X1). Of two clocks in the middle, the one that is behind counts.
 * One wrong clock therefore never moves this time ahead, even in a cluster of two nodes.
 *
 * A median cannot help a single host, or hosts that share a clock. For their sake a jump forwards is ignored until it has lasted for a
 * minute. A jump backwards is followed at once.
 */
export class ClusterClock {
  readonly #options: ClusterClockOptions;
  readonly #readings = new Map<HostName, Reading>();
  readonly #asking = new Set<HostName>();
  /** The cluster's time minus the monotonic time. Undefined until enough clocks were read for the first time. */
  #offset: number | undefined;
  /** The monotonic time at which the jump was noticed that is being ignored. */
  #jumpedAt: number | undefined;

  constructor(options: ClusterClockOptions) {
    this.#options = options;
  }

  /**
   * The best estimate, in whole milliseconds since the Unix epoch. It may go back. Until another clock has been read, which takes a
   * moment after the start, it is the wall time of this node.
   */
  now(): number {
    const { clock } = this.#options;
    return Math.floor(this.#offset === undefined ? clock.wall() : this.#offset + clock.monotonic());
  }

  /**
   * A time that most of the clocks have really shown, for decisions that cannot be undone. It is up to a second behind {@link now}.
   * Undefined if the cluster has other hosts, and none of them has answered lately.
   */
  confirmed(): number | undefined {
    const readings = this.#current();
    if (!readings || this.#offset === undefined) return undefined;
    return Math.min(this.now(), lowerMedian(readings.map(({ wall }) => wall)));
  }

  /** Whether enough clocks have been read once. */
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
    for (const node of [...all.slice(next), ...all.slice(0, next)]) {
      if (peers.size === PEERS_MAX) break;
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
    ask(node, (wall) => {
      this.#asking.delete(host);
      if (wall !== undefined) {
        // The clock was read at some moment between request and response. A slow response does not disprove the offset known before.
        const at = clock.monotonic();
        const known = this.#readings.get(host)?.offset ?? Number.NEGATIVE_INFINITY;
        const offset = Math.min(Math.max(known, wall - at), wall - askedAt);
        this.#readings.set(host, { wall, offset, at });
      }
      if (this.#asking.size === 0) this.#follow();
    });
  }

  #follow(): void {
    const readings = this.#current();
    if (!readings) return;
    const median = lowerMedian(readings.map(({ offset }) => offset));
    if (this.#offset !== undefined && median - this.#offset > JUMP_MS) {
      const now = this.#options.clock.monotonic();
      this.#jumpedAt ??= now;
      if (now - this.#jumpedAt < JUMP_HOLD_MS) return;
    }
    this.#offset = median;
    this.#jumpedAt = undefined;
  }

  /** The readings that count, with one of this node's clock. Undefined if they are too few. */
  #current(): readonly Reading[] | undefined {
    const { clock, members } = this.#options;
    const at = clock.monotonic();
    for (const [host, reading] of this.#readings) {
      if (at - reading.at > READING_LIFE_MS) this.#readings.delete(host);
    }
    if (this.#readings.size === 0 && new Set(members().map(this.#hosts())).size !== 1)
      return undefined;
    const wall = clock.wall();
    return [{ wall, offset: wall - at, at }, ...this.#readings.values()];
  }
}

function lowerMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] as number;
}
