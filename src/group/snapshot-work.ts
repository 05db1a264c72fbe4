import { InvariantError } from '../invariant/index.ts';
import { type Clock, type Pace, type PaceLimits, paceOf } from '../ports/index.ts';

/** The rate of each step: making, fetching and installing. It is higher than the rate of a node's writes, so that replicas catch up. */
const BYTES_PER_SECOND = 16 * 1024 * 1024;
/** On a busy machine, the rate may fall to this part of BYTES_PER_SECOND. */
const SLOWEST = 1 / 5;
/** A step that has taken this long does not give way to clients any more, since their writes would outrun it. Milliseconds. */
const PATIENT_MS = 10_000;

/**
 * The part of the time that each step may work. Making a snapshot takes processor time from clients. An install mostly waits for
 * the disk.
 */
const MAKING_SHARE = 0.12;
const FETCHING_SHARE = 0.3;
const INSTALLING_SHARE = 0.3;

export interface InstallPaces {
  readonly fetching: Pace;
  readonly installing: Pace;
}

/**
 * Limits the work of a node for the snapshots of all its groups (E3). The node makes one snapshot and installs one at a time, at a
 * limited rate, so that clients are not delayed. One object lives as long as the node.
 */
export class SnapshotWork {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  #making: Promise<unknown> = Promise.resolve();
  #installing: Promise<unknown> = Promise.resolve();
  #offeredBytes = 0;

  /** `bytesPerSecond` limits each step. The default is 16 MiB. */
  constructor(clock: Clock, bytesPerSecond = BYTES_PER_SECOND) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Runs the work when all earlier snapshots have been made. */
  making<T>(work: (pace: Pace) => Promise<T>): Promise<T> {
    const made = this.#making.then(() => work(this.#paceOf(MAKING_SHARE)));
    this.#making = made.catch(() => {});
    return made;
  }

  /**
   * Runs the work when all earlier snapshots have been installed. It does not wait for making one, since two nodes might then wait
   * for each other.
   */
  installing<T>(work: (paces: InstallPaces) => Promise<T>): Promise<T> {
    const installed = this.#installing.then(() =>
      work({
        fetching: this.#paceOf(FETCHING_SHARE),
        installing: this.#paceOf(INSTALLING_SHARE),
      }),
    );
    this.#installing = installed.catch(() => {});
    return installed;
  }

  /** The size of the files that followers may fetch from this node at present, in bytes. */
  get offeredBytes(): number {
    return this.#offeredBytes;
  }

  /** Adds the size of a file that is now offered, or, as a negative number, that of one that is not offered any more. */
  offered(bytes: number): void {
    this.#offeredBytes += bytes;
    if (this.#offeredBytes < 0) {
      throw new InvariantError(
        `${this.#offeredBytes} bytes of snapshots are offered after ${bytes}`,
      );
    }
  }

  #paceOf(share: PaceLimits['share']): Pace {
    const bytesPerSecond = this.#bytesPerSecond;
    const clock = this.#clock;
    const beganAt = clock.monotonic();
    return paceOf(clock, {
      perSecond: bytesPerSecond,
      get share() {
        return clock.monotonic() - beganAt < PATIENT_MS ? share : 1;
      },
      slowestPerSecond: SLOWEST * bytesPerSecond,
    });
  }
}
