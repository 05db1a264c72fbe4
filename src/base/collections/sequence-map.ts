const SLOTS_MIN = 4;
/** The lowest key is looked for among this many successors of the one before, and then among all keys. */
const STEPS_MAX = 64;

/**
 * A map for whole numbers that mostly come and go in ascending order, such as those of requests in flight.
 *
 * A `Map` makes a new table after every few deletions, and each old table keeps its values and points to the next one. Once one of them has
 * reached the old generation of the heap, all later ones follow it there, with everything that was in flight.
 */
export class SequenceMap<Value extends NonNullable<unknown>> {
  /** The low bits of a key are its slot. */
  #keys = new Array<number>(SLOTS_MIN).fill(-1);
  #values = new Array<Value | undefined>(SLOTS_MIN).fill(undefined);
  /** The keys that have stayed so long that later ones took their slots. */
  #displaced: Map<number, Value> | undefined;
  #size = 0;
  /** No key is below this one. */
  #floor = 0;

  get size(): number {
    return this.#size;
  }

  /** Undefined if the map is empty. */
  get lowest(): number | undefined {
    if (this.#size === 0) return undefined;
    for (let steps = 0; !this.has(this.#floor); steps++) {
      this.#floor = steps < STEPS_MAX ? this.#floor + 1 : this.#lowestOfAll();
    }
    return this.#floor;
  }

  has(key: number): boolean {
    return this.get(key) !== undefined;
  }

  get(key: number): Value | undefined {
    const slot = key & (this.#keys.length - 1);
    return this.#keys[slot] === key ? this.#values[slot] : this.#displaced?.get(key);
  }

  set(key: number, value: Value): void {
    this.take(key);
    if (this.#size++ === 0 || key < this.#floor) this.#floor = key;
    if (2 * this.#size > this.#keys.length) this.#resize(2 * this.#keys.length);
    this.#place(key, value);
  }

  /** Deletes a key and returns its value. */
  take(key: number): Value | undefined {
    const value = this.get(key);
    if (value === undefined) return undefined;
    const slots = this.#keys.length;
    const slot = key & (slots - 1);
    if (this.#keys[slot] === key) {
      this.#keys[slot] = -1;
      this.#values[slot] = undefined;
    } else if (this.#displaced?.delete(key) && this.#displaced.size === 0) {
      this.#displaced = undefined;
    }
    // The memory of a burst is given back.
    if (--this.#size === 0 && slots > 64 * SLOTS_MIN) this.#resize(SLOTS_MIN);
    return value;
  }

  /** A copy, in the order of the keys. */
  entries(): [key: number, value: Value][] {
    return this.#size === 0 ? [] : this.#unordered().sort(([a], [b]) => a - b);
  }

  #unordered(): [key: number, value: Value][] {
    const entries = [...(this.#displaced ?? [])];
    this.#values.forEach((value, slot) => {
      if (value !== undefined) entries.push([this.#keys[slot] as number, value]);
    });
    return entries;
  }

  #lowestOfAll(): number {
    return this.#unordered().reduce((low, [key]) => Math.min(low, key), Number.POSITIVE_INFINITY);
  }

  #place(key: number, value: Value): void {
    const slot = key & (this.#keys.length - 1);
    const other = this.#values[slot];
    if (other !== undefined) {
      this.#displaced ??= new Map();
      this.#displaced.set(this.#keys[slot] as number, other);
    }
    this.#keys[slot] = key;
    this.#values[slot] = value;
  }

  #resize(slots: number): void {
    const entries = this.#unordered();
    this.#keys = new Array<number>(slots).fill(-1);
    this.#values = new Array<Value | undefined>(slots).fill(undefined);
    this.#displaced = undefined;
    for (const [key, value] of entries) this.#place(key, value);
  }
}
