import { hash32, utf8 } from '../base/bytes/index.ts';
import type { Random } from '../base/ports/index.ts';

/**
 * A stream of random bits from a seed: sfc32 (Chris Doty-Humphrey, PractRand). Each node and subsystem of a world has a stream of
 * its own, so that an additional random number in the network does not change the disks.
 */
export class SimRandom implements Random {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** Streams of the same seed with different names are independent. */
  constructor(seed: number, name: string) {
    const bytes = utf8(name);
    this.#a = hash32(bytes, seed >>> 0);
    this.#b = hash32(bytes, (seed / 0x1_0000_0000) >>> 0);
    this.#c = seed | 0;
    for (let i = 0; i < 12; i++) this.uint32();
  }

  uint32(): number {
    const sum = (this.#a + this.#b + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  fill(target: Uint8Array): void {
    for (let i = 0; i < target.length; i++) target[i] = this.uint32() >>> 24;
  }

  /** Returns a random integer in [0, end) with equal probabilities. */
  below(end: number): number {
    return Math.floor((this.uint32() / 0x1_0000_0000) * end);
  }

  /** Returns a random number in [min, max) with equal probabilities. */
  between(min: number, max: number): number {
    return min + (this.uint32() / 0x1_0000_0000) * (max - min);
  }

  /** Returns true once in `times` calls on the average. */
  once(times: number): boolean {
    return this.below(times) === 0;
  }

  pick<T>(choices: readonly T[]): T {
    const choice = choices[this.below(choices.length)];
    if (choice === undefined) throw new RangeError('nothing to pick from');
    return choice;
  }
}

/** Draws `count` distinct members, or all. */
export function drawSome<T>(all: readonly T[], count: number, random: SimRandom): T[] {
  const rest = [...all];
  return all.slice(0, count).flatMap(() => rest.splice(random.below(rest.length), 1));
}
