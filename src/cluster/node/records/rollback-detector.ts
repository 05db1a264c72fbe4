import type { Clock, Disk } from '../../../base/ports/index.ts';
import {
  type Hello,
  type ObservedProgress,
  type PeerRejection,
  type Progress,
  SMALL_CLUSTER_NODES,
} from '../../wire/index.ts';
import { readIfWhole, writeRecord } from './small-file.ts';

// Raft assumes that a disk never forgets what it has made durable. A node that was restored from an older copy of its directory, or
// that runs on a copy beside the original, breaks this assumption (F28). Suppose that A and B have committed an entry that C lacks, and
// B is then restored from yesterday's copy. B and C can now elect a leader without the entry, and an acknowledged write is lost. B
// cannot detect this by itself, since an old directory is perfectly consistent and looks like that of a node which was down for a day.
//
// The other nodes can. Each node tells its peers how many writes of its log are durable, a number that no crash can lower. The peers
// remember it, pass it on to each other in their hellos, and save it in a file from time to time. A node that connects with a lower
// number than was witnessed is refused, and told why. This needs a witness: in the example, A or C must have heard from B since the
// copy was made, and still know it.
//
// The refused node puts its replicas into quarantine, where they count for no majority, and begins a new lineage (lineage.ts).
// Positions are compared by their lineage first, so that it is then accepted again despite its shorter log.

const FILE = 'witness';
/** The interval at which the record is written, if it has changed, in milliseconds. */
const WRITE_MS = 10_000;

/** The largest number of nodes that a hello reports on. In a larger cluster the hellos take turns, so that each node is in this many. */
const REPORTED_MAX = SMALL_CLUSTER_NODES;

type PeerProgress = { -readonly [Key in keyof ObservedProgress]: ObservedProgress[Key] };

/** Remembers how many writes the log of each other node had made durable, and refuses a node that comes back with fewer. */
export class RollbackDetector {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #seen = new Map<string, PeerProgress>();
  /** The process of each incarnation that was connected last. */
  readonly #runs = new Map<string, string>();
  #unreported = this.#seen.values();
  #isNew = false;
  #writing = false;
  #nextAt = 0;

  private constructor(disk: Disk, clock: Clock, seen: readonly PeerProgress[]) {
    this.#disk = disk;
    this.#clock = clock;
    for (const one of seen) this.#seen.set(one.incarnation, { ...one });
  }

  static async open(disk: Disk, clock: Clock): Promise<RollbackDetector> {
    return new RollbackDetector(
      disk,
      clock,
      ((await readIfWhole(disk, FILE)) as PeerProgress[] | undefined) ?? [],
    );
  }

  /** Refuses a node whose log is shorter than it was. The refusal carries the remembered position, so that the other can recover. */
  checkPeer({ name, incarnation, run, progress }: Hello): PeerRejection | undefined {
    const seen = this.#seen.get(incarnation);
    if (!progress || !seen || !isBefore(progress, seen)) return undefined;
    // One process may have two connections, and a hello on one of them can be older than a position sent on the other.
    if (run === seen.run) return undefined;
    const reason = olderCopyText(name, progress, seen);
    const { lineage, position, replica } = seen;
    return { reason, isFinal: false, forgot: { lineage, position, replica } };
  }

  /** The positions that the next hello of this node reports. */
  nextWitnessed(): readonly ObservedProgress[] {
    if (this.#seen.size <= REPORTED_MAX) return [...this.#seen.values()];
    const reported: ObservedProgress[] = [];
    while (reported.length < REPORTED_MAX) {
      const next = this.#unreported.next();
      if (next.done) this.#unreported = this.#seen.values();
      else reported.push(next.value);
    }
    return reported;
  }

  /** Records how far the log of a node is durable. The default is what its hello said. */
  note(
    { incarnation, run, progress }: Hello,
    position = progress?.position ?? 0,
    replica = progress?.replica ?? 0,
  ): void {
    if (run === undefined || !progress) return;
    this.#runs.set(incarnation, run);
    this.#take({ incarnation, run, lineage: progress.lineage, position, replica });
  }

  /** Merges the positions that another node has witnessed, where they are newer. Returns whether a connected node may be refused now. */
  learn(witnessed: readonly ObservedProgress[]): boolean {
    let isSuspicious = false;
    for (const one of witnessed) {
      const run = this.#runs.get(one.incarnation) ?? one.run;
      if (this.#take(one) && run !== one.run) isSuspicious = true;
    }
    return isSuspicious;
  }

  #take({ incarnation, run, lineage, position, replica }: ObservedProgress): boolean {
    const seen = this.#seen.get(incarnation);
    if (!seen) this.#seen.set(incarnation, { incarnation, run, lineage, position, replica });
    else if (isBefore(seen, { lineage, position })) {
      seen.run = run;
      seen.lineage = lineage;
      seen.position = position;
      seen.replica = Math.max(seen.replica, replica);
    } else return false;
    this.#isNew = true;
    return true;
  }

  /** Must be called regularly. Forgets all nodes except these. */
  tick(incarnations: () => readonly string[]): void {
    const now = this.#clock.monotonic();
    if (!this.#isNew || this.#writing || now < this.#nextAt) return;
    this.#nextAt = now + WRITE_MS;
    this.#writing = true;
    const known = new Set(incarnations());
    for (const incarnation of this.#seen.keys()) {
      if (known.has(incarnation)) continue;
      this.#seen.delete(incarnation);
      this.#runs.delete(incarnation);
    }
    // If the disk is full, the next change is written later.
    this.write()
      .catch(() => {})
      .finally(() => {
        this.#writing = false;
      });
  }

  write(): Promise<void> {
    this.#isNew = false;
    return writeRecord(this.#disk, FILE, [...this.#seen.values()]);
  }
}

export function isBefore(a: Omit<Progress, 'replica'>, b: Omit<Progress, 'replica'>): boolean {
  return a.lineage < b.lineage || (a.lineage === b.lineage && a.position < b.position);
}

export function olderCopyText(name: string, found: Progress, before: Progress): string {
  return (
    `the data directory of node ${name} is an older copy of itself: its log ends at write ${found.position}, ` +
    `and ${before.position} was there before`
  );
}
