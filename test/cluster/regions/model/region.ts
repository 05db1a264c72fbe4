import { type Observer, Shard } from './shard.ts';
import { NONE } from './version.ts';

export const SHARDS = 2;

/** The states of a member, in the only order in which they can follow each other. */
export const CREATING = 0;
export const ACTIVE = 1;
export const REMOVED = 2;

export type Members = ReadonlyMap<number, number>;

export interface Report {
  readonly from: number;
  readonly addedBy: number | undefined;
  readonly members: Members;
  readonly delivered: number;
  readonly complete: number;
}

interface Peer {
  /** What the peer has reported. */
  delivered: number;
  complete: number;
  copy:
    | {
        readonly attempt: number;
        readonly left: Set<number>;
        closed?: number;
        needsNextPass?: boolean;
        delivered?: number;
      }
    | undefined;
}

/** What a round has found: no later change is dated up to `resolved`, and the earlier ones are before these positions of the feeds. */
interface Survey {
  readonly resolved: number;
  readonly ends: readonly ReadonlyMap<number, number>[];
}

/** One replica of the table: its record in the map, and its shards. Each method is one command of the controller. */
export class Region {
  readonly id: number;
  /** The member that has asked for this replica. */
  readonly addedBy: number | undefined;
  readonly shards: readonly Shard[];
  readonly members = new Map<number, number>();
  readonly peers = new Map<number, Peer>();
  /** How far the clock of the region is ahead. */
  offset = 0;
  /** The region has been lost or removed, or has given up its incomplete replica. */
  isGone = false;
  #closed = 0;
  #complete = NONE;
  #floor = NONE;
  #attempts = 0;
  #survey: Survey | undefined;
  readonly #holds: Observer['holds'];

  /** A new replica has the members of the region that adds it. It needs no copies for them, since its feeds miss nothing. */
  constructor(id: number, observer: Observer, addedBy?: Region) {
    this.id = id;
    this.addedBy = addedBy?.id;
    this.#holds = observer.holds;
    this.shards = Array.from({ length: SHARDS }, () => new Shard(observer));
    this.members.set(id, addedBy ? CREATING : ACTIVE);
    if (!addedBy) return;
    this.merge(addedBy.members);
    for (const peer of this.peers.values()) peer.copy = undefined;
    if (!this.#holds('a new replica has no floor')) this.#floor = 0;
  }

  get isActive(): boolean {
    return this.members.get(this.id) === ACTIVE;
  }

  configure(shard: Shard): void {
    if (this.members.size > 1)
      shard.settings = { peers: [...this.peers.keys()], closed: this.#closed, floor: this.#floor };
  }

  /** Whether a report of this region is answered with its removal. */
  rejects({ id, addedBy = id }: Region): boolean {
    return (this.members.get(id) ?? this.members.get(addedBy)) === REMOVED;
  }

  hasFeeds({ settings }: Shard): boolean {
    return settings?.peers.join() === [...this.peers.keys()].join();
  }

  beginCopy(id: number): void {
    const peer = this.peers.get(id);
    if (peer) peer.copy = { attempt: ++this.#attempts, left: new Set(this.shards.keys()) };
  }

  /** A gap at level 6. */
  addPass(id: number): void {
    const copy = this.peers.get(id)?.copy;
    if (copy) copy.needsNextPass = this.#holds('a gap during a copy adds a pass');
    else this.beginCopy(id);
  }

  copied(id: number, attempt: number, shard: number, closed: number): void {
    const peer = this.peers.get(id);
    if (!peer?.copy) return;
    if (peer.copy.attempt !== attempt && this.#holds('a copy counts only for its own attempt'))
      return;
    peer.copy.left.delete(shard);
    peer.copy.closed = Math.min(closed, peer.copy.closed ?? closed);
    if (peer.copy.left.size > 0) return;
    peer.copy = peer.copy.needsNextPass
      ? {
          attempt: ++this.#attempts,
          left: new Set(this.shards.keys()),
          delivered: peer.copy.closed,
        }
      : undefined;
  }

  merge(members: Members): void {
    const [view, before] = [viewOf(this.members), [...this.peers.keys()]];
    for (const [id, state] of members)
      this.members.set(id, Math.max(state, this.members.get(id) ?? CREATING));
    if (viewOf(this.members) === view) return;
    for (const [id, state] of this.members) {
      if (state === REMOVED) this.peers.delete(id);
      else if (id !== this.id && !this.peers.has(id)) {
        this.peers.set(id, { delivered: NONE, complete: NONE, copy: undefined });
        this.beginCopy(id);
      }
    }
    const hasLost = before.some((id) => !this.peers.has(id));
    for (const [id, peer] of this.peers) {
      if (this.#holds('a change of members takes delivered back')) peer.delivered = NONE;
      if (hasLost && this.#holds('the others copy to each other after a removal'))
        this.beginCopy(id);
    }
    const hasSource =
      [...this.members.values()].includes(ACTIVE) ||
      !this.#holds('a new replica needs an active member');
    if (this.members.get(this.id) === REMOVED || !hasSource) this.isGone = true;
  }

  hear({ from, addedBy, members, delivered, complete }: Report): void {
    if (this.members.get(from) === REMOVED) return;
    const isStranger = !this.members.has(from) && addedBy !== this.id;
    if (
      isStranger &&
      this.#holds('only the member that added an unknown replica accepts its reports')
    )
      return;
    this.merge(members);
    const peer = this.peers.get(from);
    if (!peer) return;
    peer.complete = Math.max(peer.complete, complete);
    if (
      viewOf(members) === viewOf(this.members) ||
      !this.#holds('a report for other members is ignored')
    )
      peer.delivered = Math.max(peer.delivered, delivered);
  }

  /** Asks the shards, advances the stamps in the map, and returns a report for each peer. */
  round(time: number): Map<number, Report> {
    const holds = this.#holds;
    const earlier = this.#survey;
    const resolved = Math.min(...this.shards.map(({ settings }) => settings?.closed ?? NONE));
    const ends = this.shards.map(
      (shard) => new Map([...this.peers.keys()].map((id) => [id, shard.feed(id).records.length])),
    );
    this.#survey = { resolved, ends };
    this.#advance(time, resolved);
    const reports = new Map<number, Report>();
    for (const [id, { copy }] of this.peers) {
      const isFed = this.shards.every(
        (shard, i) => shard.feed(id).confirmed >= (earlier?.ends[i]?.get(id) ?? 0),
      );
      const isDelivered =
        (isFed || !holds('delivered waits for the feed')) &&
        (!copy || !holds('delivered stands still during a copy'));
      const delivered = earlier && isDelivered ? earlier.resolved : (copy?.delivered ?? NONE);
      reports.set(id, {
        from: this.id,
        addedBy: this.addedBy,
        members: new Map(this.members),
        delivered,
        complete: this.#complete,
      });
    }
    return reports;
  }

  #advance(time: number, resolved: number): void {
    const holds = this.#holds;
    const peers = [...this.peers.values()];
    const completes = peers.map(({ complete }) => complete);
    const least = holds('a new replica closes a timestamp above every complete')
      ? Math.max(NONE, ...completes)
      : NONE;
    const delivered = Math.min(...peers.map((peer) => peer.delivered));
    this.#closed = Math.max(this.#closed, time, least);
    this.#complete = Math.max(this.#complete, Math.min(this.#closed, delivered));
    const others = holds('the floor is the lowest complete of all members') ? completes : [];
    this.#floor = Math.max(this.#floor, Math.min(this.#complete, ...others));
    if (delivered > NONE && resolved > NONE && resolved >= least) this.members.set(this.id, ACTIVE);
  }
}

/** Who is a member, and who has been one. */
function viewOf(members: Members): string {
  return [...members]
    .map(([id, state]) => (state === REMOVED ? `-${id}` : `+${id}`))
    .sort()
    .join('');
}
