import { invariant } from '../../base/invariant/index.ts';
import { DiskError, wait } from '../../base/ports/index.ts';
import type { Index, ReplicaId, Term } from '../../raft/index.ts';
import { type ReplicaState, SnapshotDamagedError, type Write } from '../../storage/engine/index.ts';
import type { ReplicaHost } from './options.ts';
import { SnapshotBackoff } from './snapshot-backoff.ts';
import { fetchPieces, SnapshotUnavailableError } from './snapshot-pieces.ts';
import { SnapshotStream } from './snapshot-stream.ts';
import { NEED, type SnapshotNeed } from './snapshot-work.ts';

/** A snapshot that its follower neither reads nor waits for is withdrawn after this time, in milliseconds. A lost connection may come back. */
const UNREAD_MS_MAX = 10_000;
/** After its last piece, the log is kept for the follower for this long, as if the snapshot were still being sent (L3). */
const CATCH_UP_MS = 60_000;
/** A follower without room waits this long before it refuses a snapshot, since the leader offers the next one at once. */
const REFUSAL_MS = 1_000;

interface Offer {
  readonly to: ReplicaId;
  readonly index: Index;
  readonly term: Term;
  readonly stream: SnapshotStream;
  /** The leader's term when it last made this offer. */
  offeredIn: Term;
  readAt: number;
  readonly need: () => SnapshotNeed;
  /** Its own need, or the higher one of a snapshot that is queued behind it. */
  inheritedNeed: number;
}

export interface OfferOptions {
  /** The leader's present term. */
  readonly term: Term;
  /** A follower can continue from the log after any snapshot at or above this index. */
  readonly storedIndex: Index;
  isWanted(): boolean;
  need(): SnapshotNeed;
}

/** The snapshots of one replica (E3): those that it sends to followers, and the one that it fetches from its leader. */
export class Snapshots {
  readonly #host: ReplicaHost;
  readonly #group: number;
  readonly #state: ReplicaState;
  /** Keyed by the name of the follower's node. */
  readonly #offers = new Map<string, Offer>();
  /** Set from a snapshot that did not fit on this disk until one is installed. */
  #backoff: SnapshotBackoff | undefined;
  #closed = false;

  constructor(host: ReplicaHost, group: number, state: ReplicaState) {
    this.#host = host;
    this.#group = group;
    this.#state = state;
  }

  /** Offers the follower a snapshot of the state as it is when its turn has come. Returns undefined if `isWanted` is false by then. */
  async offer(
    to: ReplicaId,
    caches: () => readonly Write[],
    { term: offeredIn, storedIndex, isWanted, need }: OfferOptions,
  ): Promise<{ index: Index; term: Term } | undefined> {
    const { clock, buggify, snapshotWork } = this.#host;
    const node = this.#host.nodeOf(this.#group, to);
    if (node === undefined) return undefined;
    const last = this.#offers.get(node);
    // A leader that is elected again has forgotten its offer, but the follower keeps reading.
    if (
      last?.to === to &&
      last.offeredIn < offeredIn &&
      last.index >= storedIndex &&
      last.stream.isBeingRead
    ) {
      last.offeredIn = offeredIn;
      return { index: last.index, term: last.term };
    }
    // The follower could not use the last one.
    this.#withdraw(node);
    const onEnd = await snapshotWork.turnToSend(this.#group, node, need);
    if (this.#closed || !isWanted()) {
      onEnd();
      return undefined;
    }
    this.#withdraw(node);
    this.#state.complete(caches());
    const view = this.#state.view();
    const { appliedIndex: index, appliedTerm: term } = view;
    invariant(index >= storedIndex, 'the log has been trimmed beyond the state of a new snapshot');
    const stream = new SnapshotStream(view, {
      pace: (bytes) => this.#host.paceSnapshot(bytes, () => offer.inheritedNeed === NEED.majority),
      buggify,
      onPiece: (bytes) => snapshotWork.offered(bytes),
      onEnd,
    });
    const readAt = clock.monotonic();
    const offer: Offer = {
      to,
      index,
      term,
      stream,
      offeredIn,
      readAt,
      need,
      inheritedNeed: NEED.move,
    };
    this.#offers.set(node, offer);
    this.#urge(node, offer);
    return { index, term };
  }

  /** Notifies the follower if the snapshot is urgent, since it would otherwise queue and throttle the install. */
  #urge(node: string, offer: Offer): void {
    const queued = offer.stream.isEnded ? NEED.move : this.#host.snapshotWork.queuedNeed(node);
    offer.inheritedNeed = Math.max(queued, offer.need());
    if (offer.inheritedNeed === NEED.majority) this.#host.urgeSnapshot(node, this.#group);
  }

  /** Calls `use` with a piece for this node, or with undefined if there is no such snapshot. The bytes are valid only within that call. */
  async read(
    node: string,
    index: Index,
    offset: number,
    use: (bytes: Uint8Array | undefined) => void,
  ): Promise<void> {
    const offer = this.#offers.get(node);
    if (offer?.index !== index) return use(undefined);
    offer.readAt = this.#host.clock.monotonic();
    await offer.stream.read(offset, use);
  }

  /** Whether there is a snapshot that a follower can fetch. */
  get isOffered(): boolean {
    return this.#offers.size > 0;
  }

  /** Finds the urgent snapshots, and withdraws those that are not needed any more. A follower may have to install others first. */
  tick(isAwaited: (to: ReplicaId, index: Index) => boolean): void {
    const now = this.#host.clock.monotonic();
    for (const [node, offer] of this.#offers) {
      const { to, index, stream, readAt } = offer;
      this.#urge(node, offer);
      if (isAwaited(to, index)) offer.readAt = now;
      else if (now - readAt >= (stream.isEnded ? CATCH_UP_MS : UNREAD_MS_MAX)) this.#withdraw(node);
    }
  }

  /** The follower's process has exited, and the next one begins again. Until the snapshot is withdrawn, the engine's file grows. */
  onExit(follower: ReplicaId): void {
    for (const [node, { to, stream }] of this.#offers) {
      if (to === follower && !stream.isEnded) this.#withdraw(node);
    }
  }

  /** Cancels the work in progress before it touches the state again. */
  close(): void {
    this.#closed = true;
    this.#host.snapshotWork.foundRoom(this.#group, true);
    for (const node of this.#offers.keys()) this.#withdraw(node);
  }

  #withdraw(node: string): void {
    const stream = this.#offers.get(node)?.stream;
    if (!stream) return;
    this.#offers.delete(node);
    stream.close();
    this.#host.snapshotWork.offered(-stream.bytes);
  }

  /** Fetches the snapshot from the replica that offers it, and replaces the state by it. Returns false if it was unavailable. */
  async install(from: ReplicaId, index: Index): Promise<boolean> {
    const host = this.#host;
    invariant(index >= this.#state.appliedIndex, 'a snapshot would take the state back');
    const node = host.nodeOf(this.#group, from);
    if (node === undefined) return false;
    // These offers date from when this replica led, and their views belong to the old state.
    for (const other of this.#offers.keys()) this.#withdraw(other);
    const freeBytes = await this.#state.freeSpace();
    if (this.#closed) return false;
    if (this.#backoff && !this.#backoff.isDue(freeBytes)) {
      host.snapshotWork.foundRoom(this.#group, false);
      await wait(host.clock, REFUSAL_MS);
      return false;
    }
    const urgedBy = () => host.snapshotWork.urgedBy(this.#group);
    const ask = async (offset: number) => {
      const reply = await host.askForPiece(node, { group: this.#group, index, offset });
      // A sender that is silent may come back, but a new leader that needs this replica cannot wait for that.
      return reply === 'unanswered' && (urgedBy() ?? node) !== node ? 'gone' : reply;
    };
    const pace = async (bytes: number) => {
      host.snapshotWork.received(this.#group, bytes);
      await host.paceSnapshot(bytes, () => urgedBy() !== undefined);
      if (this.#closed) throw new SnapshotUnavailableError();
    };
    try {
      await this.#state.installSnapshot(fetchPieces(ask, host.clock, pace));
      this.#backoff = undefined;
      host.snapshotWork.foundRoom(this.#group, true);
      return true;
    } catch (error) {
      // If the snapshot arrived damaged or the disk has no free space, the old state is kept, and the leader offers a snapshot again.
      if (error instanceof DiskError && error.code === 'full') this.#backOff(freeBytes, error);
      else if (
        !(error instanceof SnapshotDamagedError || error instanceof SnapshotUnavailableError)
      )
        throw error;
      return false;
    }
  }

  #backOff(freeBytes: number, { message }: DiskError): void {
    const host = this.#host;
    if (this.#closed) return;
    if (!this.#backoff) {
      host.warn(
        `no room for a snapshot of group ${this.#group} (${message}): enlarge the disk, or delete items or tables`,
      );
    }
    this.#backoff ??= new SnapshotBackoff(host.clock, host.random);
    this.#backoff.failed(freeBytes);
    host.snapshotWork.foundRoom(this.#group, false);
  }
}
