import { STEPS } from './work.ts';

/**
 * Searches in texts, in linear time. Texts are well-formed, so that a search of their UTF-16 units has the same result as one of their
 * characters.
 */

// V8 searches with the algorithm of Boyer and Moore, but builds its tables only for this many units. Longer parts can take quadratic time.
const NATIVE_LENGTH_MAX = 250;

export function includesText(text: string, part: string): boolean {
  return part.length <= NATIVE_LENGTH_MAX
    ? text.includes(part)
    : includesEach(text, [part])[0] === true;
}

/** The work of {@link includesText}. */
export function stepsOfSearch(text: string, part: string): number {
  if (part.length > text.length) return 0;
  return part.length <= NATIVE_LENGTH_MAX
    ? STEPS.searched * text.length
    : stepsOfSearches(text, [part]);
}

/** Returns for each part whether the text includes it. The text is read once. */
export function includesEach(text: string, parts: readonly string[]): boolean[] {
  const fitting = parts.filter(({ length }) => length <= text.length);
  if (fitting.length === 0) return parts.map(() => false);
  const found = new Matcher(fitting).find(text);
  let next = 0;
  return parts.map(({ length }) => length <= text.length && found[next++] === true);
}

/** The work of {@link includesEach}. */
export function stepsOfSearches(text: string, parts: readonly string[]): number {
  let units = text.length;
  for (const { length } of parts) if (length <= text.length) units += length;
  return STEPS.matched * units;
}

const UNITS_PER_CALL = 4096;

/** Returns a text with one unit for each byte, so that binaries can be searched like strings. */
export function textOfBytes(bytes: Uint8Array): string {
  const pieces: string[] = [];
  for (let at = 0; at < bytes.length; at += UNITS_PER_CALL) {
    const units = bytes.subarray(at, at + UNITS_PER_CALL);
    pieces.push(Reflect.apply(String.fromCharCode, undefined, units) as string);
  }
  return pieces.join('');
}

const ROOT = 0;

/**
 * The automaton of Aho and Corasick, "Efficient string matching" (1975). Each state is a prefix of a part, and shorter prefixes have lower
 * numbers. Nearly all states have one successor, which is kept in arrays. There are fewer other successors than parts.
 */
class Matcher {
  readonly #firstUnit: Uint16Array;
  /** ROOT: the state has no successor. */
  readonly #first: Int32Array;
  /** The position of a state's other successors in `#branches`. */
  readonly #branchAt: Int32Array;
  readonly #branches: (Map<number, number> | undefined)[] = [undefined];
  /** The state of the longest proper suffix. */
  readonly #fallback: Int32Array;
  /** The state of each whole part. */
  readonly #ends: Int32Array;
  #states = 1;

  constructor(parts: readonly string[]) {
    const statesMax = parts.reduce((sum, { length }) => sum + length, 1);
    this.#firstUnit = new Uint16Array(statesMax);
    this.#first = new Int32Array(statesMax);
    this.#branchAt = new Int32Array(statesMax);
    this.#fallback = new Int32Array(statesMax);
    this.#ends = new Int32Array(parts.length);
    const longestFirst = parts
      .map((part, position) => ({ part, position }))
      .sort((a, b) => b.part.length - a.part.length);
    for (let depth = 0; depth < (longestFirst[0]?.part.length ?? 0); depth++) {
      for (const { part, position } of longestFirst) {
        if (part.length <= depth) break;
        this.#ends[position] = this.#extend(this.#ends[position] as number, part.charCodeAt(depth));
      }
    }
  }

  find(text: string): boolean[] {
    const reached = new Uint8Array(this.#states);
    reached[ROOT] = 1;
    let state = ROOT;
    for (let i = 0; i < text.length; i++) {
      state = this.#advance(state, text.charCodeAt(i));
      reached[state] = 1;
    }
    // Wherever a prefix was found, its suffixes were found, too.
    for (state = this.#states - 1; state > ROOT; state--) {
      if (reached[state] === 1) reached[this.#fallback[state] as number] = 1;
    }
    return Array.from(this.#ends, (end) => reached[end] === 1);
  }

  /** Returns the successor of a state, which is added if it is new. All states of shorter prefixes must exist. */
  #extend(state: number, unit: number): number {
    const known = this.#successor(state, unit);
    if (known !== ROOT) return known;
    const added = this.#states++;
    if (state !== ROOT)
      this.#fallback[added] = this.#advance(this.#fallback[state] as number, unit);
    if (this.#first[state] === ROOT) {
      this.#first[state] = added;
      this.#firstUnit[state] = unit;
    } else {
      this.#branchAt[state] ||= this.#branches.push(new Map()) - 1;
      this.#branches[this.#branchAt[state] as number]?.set(unit, added);
    }
    return added;
  }

  #advance(from: number, unit: number): number {
    for (let state = from; ; state = this.#fallback[state] as number) {
      const next = this.#successor(state, unit);
      if (next !== ROOT || state === ROOT) return next;
    }
  }

  #successor(state: number, unit: number): number {
    if (this.#firstUnit[state] === unit) return this.#first[state] as number;
    return this.#branches[this.#branchAt[state] as number]?.get(unit) ?? ROOT;
  }
}
