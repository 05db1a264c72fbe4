import { Inflights } from './inflights.ts';
import type { Index, Member, ReplicaId, SnapshotMeta } from './types.ts';

/**
 * The three states of a follower (R4).
 *
 * - `probe`: the leader does not know yet up to which index the logs agree. It sends one append at a time.
 * - `replicate`: the leader knows it, and sends appends without waiting for responses.
 * - `snapshot`: the entries that the follower needs are compacted. Nothing is appended until it has installed a snapshot.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * A leader's knowledge of one follower (etcd `tracker/progress.go`).
 *
 *     match < next ≤ lastIndex + 1
 *     probe      next is a guess, at or below the last rejected index
 *     replicate  next follows the last entry that was sent
 *     snapshot   next stays at the first entry that could not be sent
 */
export class Progress {
  readonly id: ReplicaId;
  readonly inflights: Inflights;
  state: ProgressState = 'probe';
  /** The highest index up to which the follower's log is known to match and to be durable. It only falls if that log is damaged. */
  match: Index = 0;
  /** How often the follower's log has been damaged. If it is above 0, the follower gets all entries and counts in no quorum. */
  quarantine = 0;
  /** The index of the next entry to send. */
  next: Index;
  /** In `probe`: an append was sent, and the next one waits until it or a heartbeat is answered. */
  paused = false;
  /** In `replicate`: an empty append is to be sent, since the last append or its response may be lost. */
  poke = false;
  /** Whether an append was acknowledged since the last response to a heartbeat. */
  moved = false;
  /** The highest commit index that was sent to the follower. */
  commitSent: Index = 0;
  /** The highest read index that was sent to the follower. Its reads wait until it knows that this is committed. */
  readIndex: Index = 0;
  /** Ticks since the last message from the follower. */
  silentTicks = 0;
  /** The last read round that the follower has confirmed by a response to a heartbeat (R6). */
  round = 0;
  /** The snapshot that is offered to the follower; undefined until the host has made it. */
  snapshot: SnapshotMeta | undefined = undefined;
  /** Whether the host is reading entries from its log for this follower. */
  reading = false;
  /** Ticks since the snapshot was last offered. */
  offerTicks = 0;
  /** Whether this leader has promoted it to voter. It then has the entries, but may take a long time to apply them. */
  isPromoted = false;

  constructor(member: Member, next: Index, inflightBytesMax: number) {
    this.id = member.id;
    this.next = next;
    this.inflights = new Inflights(inflightBytesMax);
  }

  becomeProbe(next: Index): void {
    this.state = 'probe';
    this.next = Math.max(next, this.match + 1);
    this.#clear();
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.next = this.match + 1;
    this.#clear();
  }

  /** The host has been asked for a snapshot, which is offered when it is made. */
  becomeSnapshot(): void {
    this.state = 'snapshot';
    this.#clear();
  }

  /** Whether there is a snapshot that was last offered at least `ticks` ago. */
  offerDue(ticks: number): boolean {
    return this.snapshot !== undefined && this.offerTicks >= ticks;
  }

  /**
   * Records a message from the follower. Returns false if the message is stale because it was sent before the follower's log was
   * damaged.
   */
  heard(quarantine: number): boolean {
    this.silentTicks = 0;
    if (quarantine === this.quarantine) return true;
    if (quarantine < this.quarantine) return false;
    this.quarantine = quarantine;
    this.match = 0;
    this.round = 0;
    this.becomeProbe(this.next);
    return true;
  }

  #clear(): void {
    this.inflights.clear();
    this.paused = false;
    this.poke = false;
    this.snapshot = undefined;
    this.offerTicks = 0;
  }

  sent(lastIndex: Index, bytes: number): void {
    this.next = lastIndex + 1;
    this.inflights.add(lastIndex, bytes);
  }

  /** The follower has everything up to `index`. Returns false for an old acknowledgement. */
  acknowledged(index: Index): boolean {
    this.inflights.freeTo(index);
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.moved = true;
    return true;
  }

  /**
   * The follower rejected an append whose `prevIndex` was `rejected`. The logs may agree up to `hint`. Returns false for an old
   * rejection: one at or below the known match, or, in `probe`, one that does not answer the last append (G4).
   */
  rejected(rejected: Index, hint: Index): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
    } else if (this.next - 1 !== rejected) {
      return false;
    }
    this.becomeProbe(Math.min(rejected, hint + 1));
    return true;
  }
}

/** A leader has so few followers that a search is faster than a map. */
export function progressOf(
  { followers }: { readonly followers: readonly Progress[] },
  id: ReplicaId,
): Progress | undefined {
  for (const progress of followers) if (progress.id === id) return progress;
  return undefined;
}
