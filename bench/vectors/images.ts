import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { giveUp } from '../harness/processes.ts';

const DIRECTORY = '/usr/share/datasets/fashion-mnist';
const HEADER_BYTES = 16;
const SIDE = 28;
export const DIMENSIONS = SIDE * SIDE;
export const TOP_K = 10;

/** Fashion-MNIST, with one dimension for each pixel. */
export class Images {
  readonly count: number;
  readonly #pixels: Uint8Array;

  constructor(part: 'train' | 't10k') {
    const path = join(DIRECTORY, `${part}-images-idx3-ubyte.gz`);
    if (!existsSync(path))
      giveUp(`${path} is missing. It comes with: apt-get install dataset-fashion-mnist`);
    this.#pixels = gunzipSync(readFileSync(path)).subarray(HEADER_BYTES);
    this.count = this.#pixels.length / DIMENSIONS;
  }

  /** Ids beyond the data set are further copies of it, each shifted by other pixels. */
  at(id: number): Uint8Array {
    const start = (id % this.count) * DIMENSIONS;
    const image = this.#pixels.subarray(start, start + DIMENSIONS);
    const copy = Math.floor(id / this.count);
    if (copy === 0) return image;
    const shift = (copy % 3) + SIDE * Math.floor(copy / 3);
    const shifted = new Uint8Array(DIMENSIONS);
    shifted.set(image.subarray(0, DIMENSIONS - shift), shift);
    return shifted;
  }
}

/** Stops counting above `limit`. */
function squaredDistance(a: Uint8Array, b: Uint8Array, limit = Number.POSITIVE_INFINITY): number {
  let sum = 0;
  for (let row = 0; row < DIMENSIONS && sum <= limit; row += SIDE) {
    for (let i = row; i < row + SIDE; i++) {
      const difference = (a[i] as number) - (b[i] as number);
      sum += difference * difference;
    }
  }
  return sum;
}

const BLACK = new Uint8Array(DIMENSIONS);
const normOf = (image: Uint8Array) => Math.sqrt(squaredDistance(image, BLACK));

/** The nearest of the first `count` images to each query, by brute force. */
export class Truth {
  readonly queries: readonly Uint8Array[];
  readonly #images: Images;
  /** The squared distances of the best, in order. */
  readonly #best: readonly number[][];

  constructor(images: Images, count: number, queries: readonly Uint8Array[]) {
    this.queries = queries;
    this.#images = images;
    this.#best = queries.map(() => Array.from({ length: TOP_K }, () => Number.POSITIVE_INFINITY));
    const norms = queries.map(normOf);
    for (let id = 0; id < count; id++) {
      const image = images.at(id);
      const norm = normOf(image);
      for (const [i, best] of this.#best.entries()) {
        const limit = best[TOP_K - 1] as number;
        // The triangle inequality saves most of the time.
        if ((norm - (norms[i] as number)) ** 2 > limit + 1) continue;
        const distance = squaredDistance(queries[i] as Uint8Array, image, limit);
        if (distance >= limit) continue;
        best[TOP_K - 1] = distance;
        best.sort((a, b) => (a < b ? -1 : 1));
      }
    }
  }

  /** `found` has the ids for each of the first queries. */
  recall(found: readonly (readonly number[])[]): number {
    const right = found.flatMap((ids, i) => {
      const [query, limit] = [this.queries[i] as Uint8Array, this.#best[i]?.at(-1) as number];
      return [...new Set(ids)].filter((id) => squaredDistance(query, this.#images.at(id)) <= limit);
    });
    return right.length / (TOP_K * found.length);
  }
}

/** The results of some searches, and their latencies in milliseconds. */
export interface Searched {
  readonly found: number[][];
  readonly ms: number[];
}
