import { equalValues } from './compare.ts';
import type { AttributeValue } from './value.ts';

/**
 * Interns the values of an expression, so that results can be memoized by identity. Whether they were one object before depends on
 * how the expression arrived, and must not change the work that is counted.
 */
export class Constants {
  readonly #byHash = new Map<number, AttributeValue>();
  /** Undefined: another value has the same hash. */
  readonly #shared = new Map<AttributeValue, AttributeValue | undefined>();

  shared(value: AttributeValue): AttributeValue {
    if (!this.#shared.has(value)) {
      const hash = hashOf(value, 0);
      const first = this.#byHash.getOrInsert(hash, value);
      this.#shared.set(value, equalValues(first, value) ? first : undefined);
    }
    // Comparing all values with one hash could take quadratic time. These get a new identity each time instead.
    return this.#shared.get(value) ?? { ...value };
  }
}

function hashOf(value: AttributeValue, seed: number): number {
  let hash = hashOfUnits(value.type, seed);
  switch (value.type) {
    case 'S':
    case 'N':
    case 'B':
      return hashOfUnits(value.value, hash);
    case 'BOOL':
      return mixWord(hash, Number(value.value));
    case 'NULL':
      return hash;
    case 'SS':
    case 'NS':
    case 'BS':
      for (const member of value.value) hash = hashOfUnits(member, hash);
      return hash;
    case 'L':
      for (const element of value.value) hash = hashOf(element, hash);
      return mixWord(hash, value.value.length);
    case 'M':
      for (const [name, element] of value.value) hash = hashOf(element, hashOfUnits(name, hash));
      return mixWord(hash, value.value.size);
  }
}

function hashOfUnits(units: string | Uint8Array, seed: number): number {
  let hash = mixWord(seed, units.length);
  if (typeof units === 'string') {
    for (let i = 0; i < units.length; i++) hash = mixWord(hash, units.charCodeAt(i));
  } else {
    for (let i = 0; i < units.length; i++) hash = mixWord(hash, units[i] as number);
  }
  return hash;
}

function mixWord(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}
