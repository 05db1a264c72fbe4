/** A put or a deletion of one key by a client. Times are virtual milliseconds. */
export interface RegionWrite {
  readonly key: string;
  readonly region: string;
  /** Undefined: a deletion. */
  readonly value: string | undefined;
  /** Whether the item has a time to live, which ends before the world does. */
  readonly expires: boolean;
  readonly began: number;
  /** When it was acknowledged. Undefined: it may have taken effect or not, at any time. */
  ended?: number;
  /** The value that it has replaced, if it has asked for it. */
  replaced?: string | undefined;
  /** Its region was removed or set back, so that it may have reached no other. */
  isLost?: true;
}

/** Clocks are read in whole milliseconds, through the network. */
const CLOCK_SLACK_MS = 100;

/** All writes of a world, which are compared with what the regions hold in the end (U1, U2). It knows nothing of timestamps. */
export class WriteLedger {
  readonly #byKey = new Map<string, RegionWrite[]>();
  readonly #offsets: ReadonlyMap<string, number>;

  /** `offsets` says how far the clock of each region is ahead, in milliseconds. */
  constructor(offsets: ReadonlyMap<string, number>) {
    this.#offsets = offsets;
  }

  get acknowledged(): number {
    return [...this.#byKey.values()].flat().filter(({ ended }) => ended !== undefined).length;
  }

  add(write: RegionWrite): RegionWrite {
    this.#byKey.set(write.key, [...this.writesOf(write.key), write]);
    return write;
  }

  writesOf(key: string): readonly RegionWrite[] {
    return this.#byKey.get(key) ?? [];
  }

  /** Marks the writes of a region that had not been acknowledged before this time as lost. */
  lose(region: string, since = 0): void {
    for (const write of [...this.#byKey.values()].flat())
      if (write.region === region && (write.ended ?? since) >= since) write.isLost = true;
  }

  /** `values` has the value of each item at rest. */
  faults(values: ReadonlyMap<string, string>): string[] {
    return [...this.#byKey].flatMap(([key, writes]) => {
      const value = values.get(key);
      const certain = writes.filter(({ ended, isLost }) => ended !== undefined && !isLost);
      const winners = writes.filter(
        (write) => !certain.some((other) => this.#beats(other, write, writes)),
      );
      const isPossible =
        winners.some((write) => (write.expires ? undefined : write.value) === value) ||
        (value === undefined && certain.length === 0);
      const wrong = isPossible
        ? []
        : [`[U2] ${key} is ${value ?? 'absent'} after ${JSON.stringify(writes)}`];
      return [...wrong, ...returns(certain, writes)];
    });
  }

  /** A write beats what its region has had, and whatever has ended before it by any clock. */
  #beats(winner: RegionWrite, loser: RegionWrite, all: readonly RegionWrite[]): boolean {
    if (winner === loser) return false;
    if (
      winner.replaced !== undefined &&
      winner.replaced === loser.value &&
      isUnique(loser.value, all)
    )
      return true;
    if (loser.ended === undefined) return false;
    if (winner.region === loser.region && !loser.isLost && loser.ended < winner.began) return true;
    const fastest = Math.max(...this.#offsets.values());
    return (
      loser.ended + fastest + CLOCK_SLACK_MS <
      winner.began + (this.#offsets.get(winner.region) ?? 0)
    );
  }
}

function isUnique(value: string, writes: readonly RegionWrite[]): boolean {
  return writes.filter((write) => write.value === value).length === 1;
}

/** A value that a write has replaced must never be found in that region again. */
function returns(certain: readonly RegionWrite[], all: readonly RegionWrite[]): string[] {
  return certain.flatMap((write) => {
    const { key, region, replaced } = write;
    const isAgain = certain.some(
      (other) => other !== write && other.region === region && other.replaced === replaced,
    );
    return replaced !== undefined && isAgain && isUnique(replaced, all)
      ? `[U5] ${replaced} has returned to ${key} in ${region}`
      : [];
  });
}
