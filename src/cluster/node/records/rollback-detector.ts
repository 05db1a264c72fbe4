import type { Clock, Disk } from '../../../base/ports/index.ts';
import type { Hello, PeerRejection, Progress, Witnessed } from '../../wire/index.ts';
import { readIfWhole, writeRecord } from './small-file.ts';

const FILE = 'witness';
/** The interval at which the record is written, if it has changed, in milliseconds. */
const WRITE_MS = 10_000;

/** The largest number of nodes that a hello reports on. */
const REPORTED_MAX = 200;

type Seen = { -readonly [Key in keyof Witnessed]: Witnessed[Key] };

/**
 * Remembers how many writes the log of each other node had made durable (F28). A node that was restored from an older copy of its
 * directory, or that runs on a copy beside the original, does not know what it has promised to others. It cannot detect that by
 * itself. The other nodes can, because its log is shorter than the one that they remember.
 */
export class RollbackDetector {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #seen = new Map<string, Seen>();
  #isNew = false;
  #writing = false;
  #nextAt = 0;

  private constructor(disk: Disk, clock: Clock, seen: readonly Seen[]) {
    this.#disk = disk;
    this.#clock = clock;
    for (const one of seen) this.#seen.set(one.incarnation, { ...one });
  }

  static async open(disk: Disk, clock: Clock): Promise<RollbackDetector> {
    return new RollbackDetector(
      disk,
      clock,
      ((await readIfWhole(disk, FILE)) as Seen[] | undefined) ?? [],
    );
  }

  /** Refuses a node whose log is shorter than it was. The refusal carries the remembered position, so that the other can recover. */
  judge({ name, incarnation, run, progress }: Hello): PeerRejection | undefined {
    const seen = this.#seen.get(incarnation);
    if (!progress || !seen || !isBefore(progress, seen)) return undefined;
    // One process may have two connections, and a hello on one of them can be older than a position sent on the other.
    if (run === seen.run) return undefined;
    const reason = olderCopyText(name, progress, seen);
    const { lineage, position, replica } = seen;
    return { reason, isFinal: false, forgot: { lineage, position, replica } };
  }

  /** The positions that the hello of this node reports. */
  get witnessed(): readonly Witnessed[] {
    return [...this.#seen.values()].slice(-REPORTED_MAX);
  }

  /** Records how far the log of a node is durable. The default is what its hello said. */
  note(
    { incarnation, run, progress }: Hello,
    position = progress?.position ?? 0,
    replica = progress?.replica ?? 0,
  ): void {
    if (run === undefined || !progress) return;
    this.#take({ incarnation, run, lineage: progress.lineage, position, replica });
  }

  /** Merges the positions that another node has witnessed, where they are newer. */
  learn(witnessed: readonly Witnessed[]): void {
    for (const one of witnessed) this.#take(one);
  }

  #take({ incarnation, run, lineage, position, replica }: Witnessed): void {
    const seen = this.#seen.get(incarnation);
    if (!seen) this.#seen.set(incarnation, { incarnation, run, lineage, position, replica });
    else if (isBefore(seen, { lineage, position })) {
      seen.run = run;
      seen.lineage = lineage;
      seen.position = position;
      seen.replica = Math.max(seen.replica, replica);
    } else return;
    this.#isNew = true;
  }

  /** Must be called regularly. Forgets all nodes except these. */
  tick(incarnations: () => readonly string[]): void {
    const now = this.#clock.monotonic();
    if (!this.#isNew || this.#writing || now < this.#nextAt) return;
    this.#nextAt = now + WRITE_MS;
    this.#writing = true;
    const known = new Set(incarnations());
    for (const incarnation of this.#seen.keys()) {
      if (!known.has(incarnation)) this.#seen.delete(incarnation);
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
