import { Semaphore } from '../../base/budgets/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Clock } from '../../base/ports/index.ts';

/** Snapshots from several nodes keep a node's disk busy while one of the senders pauses. Each takes about 2 MiB of memory. */
const INSTALLS_MAX = 4;

/** The rate at which snapshots arrive is an average over about this time, in milliseconds. */
const RATE_MS = 5_000;

/** A refusal expires after this long: by then the group is no longer offered a snapshot, or has begun another attempt. */
const REFUSED_MS = 60_000;

/** A leader renews the urgency of a snapshot at each tick. The urgency expires after this long. */
const URGENCY_MS = 1_000;

/** The priority of a snapshot depends on its purpose. Snapshots with a higher number are sent first. */
export const NEED = { move: 0, redundancy: 1, majority: 2 } as const;
export type SnapshotNeed = (typeof NEED)[keyof typeof NEED];

const NO_TURN = Promise.resolve(() => {});

/**
 * Schedules the snapshots of all groups of a node (E3). A snapshot that is offered takes memory, and may keep old pages of the engine
 * from being reused, so each other node is offered one at a time. One object lives as long as the node.
 */
export class SnapshotWork {
  /** The bytes that have arrived of the snapshots that are being installed, by group. */
  readonly arriving = new Map<number, number>();
  readonly #sending = new Map<string, Semaphore>();
  readonly #installing = new Semaphore(INSTALLS_MAX);
  /** When a snapshot was last refused for lack of free space, by group. */
  readonly #refusedAt = new Map<number, number>();
  /** For each group, the node that last marked its snapshot as urgent, and when. */
  readonly #urged = new Map<number, { readonly node: string; readonly at: number }>();
  #offeredBytes = 0;
  #receivedBytes = 0;
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** Decaying sums of the bytes and the duration of the current transfers. */
  #recent = { bytes: 0, ms: 0, at: Number.NEGATIVE_INFINITY };

  readonly #smallGroup: number | undefined;

  /** The snapshots of `smallGroup` wait for no others, which may take minutes. */
  constructor(clock: Pick<Clock, 'monotonic'>, smallGroup?: number) {
    this.#smallGroup = smallGroup;
    this.#clock = clock;
  }

  /** Resolves when a snapshot may be offered to the node, with a function that must be called once when it is sent or withdrawn. */
  turnToSend(group: number, node: string, need: () => SnapshotNeed): Promise<() => void> {
    if (group === this.#smallGroup) return NO_TURN;
    const turns = this.#sending.getOrInsertComputed(node, () => new Semaphore(1));
    return turns.take(need);
  }

  /** The highest need of the snapshots that wait for the one that is being sent to the node. */
  queuedNeed(node: string): number {
    return this.#sending.get(node)?.urgency ?? NEED.move;
  }

  /**
   * Called when a node reports that writes are blocked on the snapshot that it offers. Each node sends one at a time, so the
   * installs stay bounded.
   */
  onUrged(group: number, node: string): void {
    this.#urged.set(group, { node, at: this.#clock.monotonic() });
    this.#installing.admitUrgent();
  }

  /** The node that offers this one an urgent snapshot of the group, if any does. */
  urgedBy(group: number): string | undefined {
    const urged = this.#urged.get(group);
    return urged && this.#clock.monotonic() - urged.at < URGENCY_MS ? urged.node : undefined;
  }

  /** Runs the work when its turn has come. It does not wait for snapshots that are sent, since two nodes might then wait for each other. */
  async installing(group: number, work: () => Promise<void>): Promise<void> {
    const isUrgent = () => this.urgedBy(group) !== undefined;
    const end = await (group === this.#smallGroup ? NO_TURN : this.#installing.take(isUrgent));
    try {
      await work();
    } finally {
      this.arriving.delete(group);
      end();
    }
  }

  received(group: number, bytes: number): void {
    const now = this.#clock.monotonic();
    const { ms, at, bytes: before } = this.#recent;
    const kept = Math.exp((at - now) / RATE_MS);
    this.#recent =
      now - at > RATE_MS
        ? { bytes: 0, ms: 0, at: now }
        : { bytes: kept * before + bytes, ms: kept * ms + now - at, at: now };
    this.#receivedBytes += bytes;
    this.arriving.set(group, bytes + (this.arriving.get(group) ?? 0));
  }

  foundRoom(group: number, hasRoom: boolean): void {
    if (hasRoom) this.#refusedAt.delete(group);
    else this.#refusedAt.set(group, this.#clock.monotonic());
  }

  /** The groups whose snapshots do not fit on this node's disk. */
  get withoutRoom(): number[] {
    const since = this.#clock.monotonic() - REFUSED_MS;
    return [...this.#refusedAt].filter(([, at]) => at > since).map(([group]) => group);
  }

  /** The rate of the last seconds; 0 if nothing arrives. */
  get receivedPerSecond(): number {
    const { bytes, ms, at } = this.#recent;
    const idleMs = this.#clock.monotonic() - at;
    return idleMs > RATE_MS || ms === 0 ? 0 : (1000 * bytes) / (ms + idleMs);
  }

  /** The total number of bytes received since startup. */
  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  /** The number of bytes that followers have fetched of the snapshots currently on offer. */
  get offeredBytes(): number {
    return this.#offeredBytes;
  }

  /** Adds the size of a piece, or, as a negative number, that of a snapshot that is not offered any more. */
  offered(bytes: number): void {
    this.#offeredBytes += bytes;
    if (this.#offeredBytes < 0) {
      throw new InvariantError(
        `${this.#offeredBytes} bytes of snapshots are offered after ${bytes}`,
      );
    }
  }
}
