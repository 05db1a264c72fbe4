import { compareBytes } from '../../../base/bytes/index.ts';
import type { StoredItem } from '../../item/index.ts';

/** The items of one response may have this size together (DynamoDB's limit). It counts their JSON, which must fit into a frame. */
export const SEARCH_BYTES_MAX = 16 * 1024 * 1024;

/** An entry that a search has found. */
export interface Hit {
  /** See `QuantizedQuery`. */
  readonly cost: number;
  /** The key of the entry, which orders hits of equal cost. */
  readonly key: Uint8Array;
  /** The attributes that were asked for, with the size of the whole entry. Undefined: together with those of the better hits, they exceed the bytes of a ranking. */
  readonly item: StoredItem | undefined;
  /** The length of their JSON. */
  readonly bytes: number;
}

/** The best hits so far, best first. */
export class Ranking {
  readonly #limit: number;
  readonly #bytesMax: number;
  readonly #hits: Hit[] = [];

  constructor(limit: number, bytesMax = SEARCH_BYTES_MAX) {
    this.#limit = limit;
    this.#bytesMax = bytesMax;
  }

  get hits(): readonly Hit[] {
    return this.#hits;
  }

  /** No hit with a higher cost is taken. */
  get costMax(): number {
    return this.#hits[this.#limit - 1]?.cost ?? Number.POSITIVE_INFINITY;
  }

  takes(cost: number, key: Uint8Array): boolean {
    const last = this.#hits[this.#limit - 1];
    return !last || precedes(cost, key, last);
  }

  /** No key may be added twice. */
  add(hit: Hit): void {
    const hits = this.#hits;
    const position = hits.findLastIndex((other) => !precedes(hit.cost, hit.key, other)) + 1;
    hits.splice(position, 0, hit);
    if (hits.length > this.#limit) hits.pop();
    let bytes = 0;
    for (const [i, one] of hits.entries()) {
      bytes += one.bytes;
      if (one.item && bytes > this.#bytesMax) hits[i] = { ...one, item: undefined };
    }
  }
}

function precedes(cost: number, key: Uint8Array, other: Hit): boolean {
  return cost === other.cost ? compareBytes(key, other.key) < 0 : cost < other.cost;
}

/** The lowest numbers so far. */
export class LowestScores {
  /** The highest of them; infinite until there are as many as the limit. */
  last = Number.POSITIVE_INFINITY;
  readonly #numbers: Float64Array;

  constructor(limit: number) {
    this.#numbers = new Float64Array(limit).fill(Number.POSITIVE_INFINITY);
  }

  add(number: number): void {
    if (number >= this.last) return;
    const numbers = this.#numbers;
    let at = numbers.length - 1;
    for (; at > 0 && (numbers[at - 1] as number) > number; at--)
      numbers[at] = numbers[at - 1] as number;
    numbers[at] = number;
    this.last = numbers[numbers.length - 1] as number;
  }
}
