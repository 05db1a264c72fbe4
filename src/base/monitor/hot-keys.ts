import type { Hash64 } from '../bytes/index.ts';
import type { Clock } from '../ports/index.ts';
import { RollingWindow } from './rolling-window.ts';

/** On average, one in this many accesses is sampled. */
const SAMPLE = 64;
/** A key stays among the counted ones if it has more than one in this many uses. */
const COUNTED_MAX = 64;
/** Fewer samples of a key may be chance. */
const SAMPLES_MIN = 4;
const REPORTED_MAX = 10;
const PERIOD_MS = 30_000;

/** The use of one partition key through one node. */
export interface KeyRate {
  readonly table: number;
  readonly hash: Hash64;
  readonly perSecond: number;
}

interface KeyCounter extends Pick<KeyRate, 'table' | 'hash'> {
  readonly key: Uint8Array;
  samples: number;
}

/** Finds the most used partition keys in a sample of the uses (Misra and Gries, "Finding repeated elements", 1982). */
export class HotKeys {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #counted: RollingWindow<KeyCounter[]>;
  #untilSample = SAMPLE;
  #state = 1;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
    this.#counted = new RollingWindow<KeyCounter[]>(PERIOD_MS, clock.monotonic(), () => []);
  }

  use(table: number, hash: Hash64, key: Uint8Array): void {
    if (--this.#untilSample === 0) this.#sample(table, hash, key);
  }

  /** The rates of the last 30 to 60 s, highest first. The method underestimates each by up to 1/65 of all uses. */
  rates(): readonly KeyRate[] {
    return this.keys().map(({ key: _, ...rate }) => rate);
  }

  /** The same with the encoded keys. */
  keys(): readonly (KeyRate & Pick<KeyCounter, 'key'>)[] {
    const now = this.#clock.monotonic();
    const seconds = Math.max(1, this.#counted.spanMs(now) / 1000);
    const sums: KeyCounter[] = [];
    for (const key of this.#counted.at(now).flat()) {
      const sum = find(sums, key.table, key.hash);
      if (sum) sum.samples += key.samples;
      else sums.push({ ...key });
    }
    return sums
      .filter(({ samples }) => samples >= SAMPLES_MIN)
      .sort((a, b) => b.samples - a.samples)
      .slice(0, REPORTED_MAX)
      .map(({ table, hash, key, samples }) => ({
        key,
        table,
        hash,
        perSecond: (samples * SAMPLE) / seconds,
      }));
  }

  #sample(table: number, hash: Hash64, key: Uint8Array): void {
    // With equal gaps, a client that uses some keys in turn would seem to use only one. The constants are from "Numerical Recipes".
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) | 0;
    this.#untilSample = 1 + ((this.#state >>> 16) % (2 * SAMPLE - 1));
    const [counted] = this.#counted.at(this.#clock.monotonic());
    const known = find(counted, table, hash);
    if (known) known.samples++;
    else if (counted.length < COUNTED_MAX)
      counted.push({ table, hash, key: Uint8Array.from(key), samples: 1 });
    else {
      let kept = 0;
      for (const one of counted) if (--one.samples > 0) counted[kept++] = one;
      counted.length = kept;
    }
  }
}

function find(
  keys: readonly KeyCounter[],
  table: number,
  { high, low }: Hash64,
): KeyCounter | undefined {
  return keys.find((key) => key.hash.low === low && key.hash.high === high && key.table === table);
}
