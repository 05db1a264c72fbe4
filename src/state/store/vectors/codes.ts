import type { DistanceFunction } from '../../item/index.ts';
import { STEP_DIMENSIONS } from './wasm-kernel.ts';

// A vector x is kept as 8-bit codes c, and the query q as 16-bit codes d:
//
//     x = offset + scale · c + e          q = unit · d + f
//     q·x = offset · Σq + scale · unit · (d·c) + f·(scale · c) + q·e
//
// The kernel computes d·c. By the Cauchy–Schwarz inequality, the last two terms are at most |f| |scale · c| + |q| |e| together.
//
// The **sketch** of a vector has the sum of each eight neighbouring dimensions, scaled so that it is an orthogonal projection (Keogh et al.,
// "Dimensionality reduction for fast similarity search in large time series databases"). It is coded likewise. The rests that the
// projection leaves of q and x add at most the product of their norms to q·x.

/** The positions of the numbers that belong to the codes of one vector. */
const [OFFSET, SCALE, CODE_NORM, ERROR_NORM, REST_NORM, SQUARED_NORM] = [0, 1, 2, 3, 4, 5];
const FACTS = 6;

const SKETCHED_DIMENSIONS = 8;
/** Shorter vectors have no sketches. */
const SKETCH_DIMENSIONS_MIN = 64;
/** Bounds are widened by this part of the norms. It exceeds what doubles lose in sums of 4,096 terms. */
const SLACK = 1e-9;
const FLOAT_MAX = (2 - 2 ** -23) * 2 ** 127;

/** The number of codes of a vector. Those after its last dimension are 0. */
export function strideOf(dimensions: number): number {
  return Math.ceil(dimensions / STEP_DIMENSIONS) * STEP_DIMENSIONS;
}

/** 0: such vectors have no sketch. */
export function sketchLengthOf(dimensions: number): number {
  return dimensions < SKETCH_DIMENSIONS_MIN ? 0 : Math.ceil(dimensions / SKETCHED_DIMENSIONS);
}

export function sketchOf(vector: Float64Array, sketch: Float64Array): Float64Array {
  for (let group = 0, start = 0; group < sketch.length; group++, start += SKETCHED_DIMENSIONS) {
    const end = Math.min(start + SKETCHED_DIMENSIONS, vector.length);
    let sum = 0;
    for (let i = start; i < end; i++) sum += vector[i] as number;
    sketch[group] = sum / Math.sqrt(end - start);
  }
  return sketch;
}

/** The norm of what a sketch leaves of a vector, from the squared norms of both. 0 for the vector itself. */
function restNorm(wholeSquares: number | undefined, squares: number): number {
  if (wholeSquares === undefined) return 0;
  return Math.sqrt(Math.max(0, wholeSquares - squares) + SLACK * wholeSquares);
}

/** The codes of some vectors, or of their sketches, with one row for each. */
export class CodeRows {
  readonly stride: number;
  readonly codes: Int8Array;
  readonly facts: Float64Array;

  constructor(dimensions: number, rows: number) {
    this.stride = strideOf(dimensions);
    this.codes = new Int8Array(rows * this.stride);
    this.facts = new Float64Array(rows * FACTS);
  }

  get bytes(): number {
    return this.codes.byteLength + this.facts.byteLength;
  }

  /** Returns the squared norm. A sketch needs that of its vector as `wholeSquares`. */
  set(row: number, vector: Float64Array, wholeSquares?: number): number {
    let low = Number.POSITIVE_INFINITY;
    let high = Number.NEGATIVE_INFINITY;
    for (let i = 0; i < vector.length; i++) {
      const value = vector[i] as number;
      if (value < low) low = value;
      if (value > high) high = value;
    }
    const { codes, facts } = this;
    const scale = (high - low) / 255;
    const inverse = scale > 0 ? 1 / scale : 0;
    const offset = low + 128 * scale;
    const start = row * this.stride;
    let codeSquares = 0;
    let errorSquares = 0;
    let squares = 0;
    for (let i = 0; i < vector.length; i++) {
      const value = vector[i] as number;
      const code = (((value - low) * inverse + 0.5) | 0) - 128;
      const error = value - (offset + scale * code);
      codes[start + i] = code;
      codeSquares += code * code;
      errorSquares += error * error;
      squares += value * value;
    }
    const at = row * FACTS;
    facts[at + OFFSET] = offset;
    facts[at + SCALE] = scale;
    facts[at + CODE_NORM] = scale * Math.sqrt(codeSquares);
    facts[at + ERROR_NORM] = Math.sqrt(errorSquares) + SLACK * Math.sqrt(squares);
    facts[at + REST_NORM] = restNorm(wholeSquares, squares);
    facts[at + SQUARED_NORM] = wholeSquares ?? squares;
    return squares;
  }

  /** Copies the rows from `first` to before `end` of others to this row and the following ones. */
  copy(row: number, { codes, facts }: CodeRows, first: number, end: number): this {
    this.codes.set(codes.subarray(first * this.stride, end * this.stride), row * this.stride);
    this.facts.set(facts.subarray(first * FACTS, end * FACTS), row * FACTS);
    return this;
  }

  /** The part of the squared norms of their vectors that the first rows keep. */
  shareKept(rows: number): number {
    let [rests, wholes] = [0, 0];
    for (let at = 0; at < rows * FACTS; at += FACTS) {
      rests += (this.facts[at + REST_NORM] as number) ** 2;
      wholes += this.facts[at + SQUARED_NORM] as number;
    }
    return wholes > 0 ? 1 - rests / wholes : 0;
  }
}

/**
 * The vector of a search, or its sketch. It measures others by their **cost**, which is lower for a better match: the score as a float32,
 * with the opposite sign for DOT_PRODUCT.
 */
export class Probe {
  readonly codes: Int16Array;
  readonly #vector: Float64Array;
  readonly #distance: DistanceFunction;
  readonly #unit: number;
  readonly #sum: number;
  readonly #norm: number;
  readonly #errorNorm: number;
  readonly #restNorm: number;
  /** That of the whole vector. */
  readonly #squares: number;

  constructor(vector: Float64Array, distance: DistanceFunction, wholeSquares?: number) {
    this.#vector = vector;
    this.#distance = distance;
    this.codes = new Int16Array(strideOf(vector.length));
    // No sum of products exceeds 32 bits. That leaves 13 bits for 4,096 dimensions.
    const codeMax = Math.min(0x7fff, Math.floor(0x7fff_ffff / (128 * vector.length)));
    let [largest, sum, squares, errorSquares] = [0, 0, 0, 0];
    for (const value of vector) largest = Math.max(largest, Math.abs(value));
    const unit = largest / codeMax;
    for (let i = 0; i < vector.length; i++) {
      const value = vector[i] as number;
      const code = unit > 0 ? Math.round(value / unit) : 0;
      const error = value - unit * code;
      this.codes[i] = code;
      sum += value;
      squares += value * value;
      errorSquares += error * error;
    }
    this.#unit = unit;
    this.#sum = sum;
    this.#norm = Math.sqrt(squares);
    this.#errorNorm = Math.sqrt(errorSquares);
    this.#restNorm = restNorm(wholeSquares, squares);
    this.#squares = wholeSquares ?? squares;
  }

  /** The probe for sketches, which has only bounds. */
  sketched(): Probe {
    const sketch = new Float64Array(sketchLengthOf(this.#vector.length));
    return new Probe(sketchOf(this.#vector, sketch), this.#distance, this.#squares);
  }

  /** The exact cost, which is computed in doubles and rounded once. */
  costOf(other: Float64Array): number {
    const vector = this.#vector;
    let sum = 0;
    let squares = 0;
    if (this.#distance === 'EUCLIDEAN') {
      for (let i = 0; i < vector.length; i++) {
        const difference = (vector[i] as number) - (other[i] as number);
        sum += difference * difference;
      }
      return rounded(Math.sqrt(sum));
    }
    for (let i = 0; i < vector.length; i++) {
      const value = other[i] as number;
      sum += (vector[i] as number) * value;
      squares += value * value;
    }
    return this.#costFrom(sum, squares, 0);
  }

  /** The lowest (-1) or the highest (1) cost that the vector in this row can have. `dot` is the kernel's result for it. */
  bound(side: -1 | 1, dot: number, { facts }: CodeRows, row: number): number {
    const at = row * FACTS;
    return this.#costFrom(
      this.#product(-side, dot, facts, at),
      facts[at + SQUARED_NORM] as number,
      side,
    );
  }

  /**
   * Those of the rows whose cost may be below `costMax`. This is the lower bound solved for the dot product, which spares most rows its
   * roots and roundings.
   */
  sift(rows: readonly number[], dots: Int32Array, { facts }: CodeRows, costMax: number): number[] {
    const isCosine = this.#distance === 'COSINE';
    const perNorm = (1 - costMax) * Math.sqrt(this.#squares);
    const perSquare = this.#distance === 'EUCLIDEAN' ? (1 - SLACK) / 2 : 0;
    const base = perSquare > 0 ? perSquare * this.#squares - costMax ** 2 / 2 : -costMax;
    const left: number[] = [];
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as number;
      const squares = facts[row * FACTS + SQUARED_NORM] as number;
      const needed = isCosine ? perNorm * Math.sqrt(squares) : base + perSquare * squares;
      // Without a limit, `needed` may be NaN.
      if (!(this.#product(1, dots[row] as number, facts, row * FACTS) < needed)) left.push(row);
    }
    return left;
  }

  /** The lowest (-1) or the highest (1) dot product with the vector whose facts begin at `at`. */
  #product(side: number, dot: number, facts: Float64Array, at: number): number {
    const estimate =
      (facts[at + OFFSET] as number) * this.#sum + (facts[at + SCALE] as number) * this.#unit * dot;
    const error =
      this.#errorNorm * (facts[at + CODE_NORM] as number) +
      this.#norm * (facts[at + ERROR_NORM] as number) +
      this.#restNorm * (facts[at + REST_NORM] as number);
    return estimate + side * error;
  }

  /** It never rises with the dot product. `squares` is the squared norm of the other vector. */
  #costFrom(dot: number, squares: number, side: number): number {
    if (this.#distance === 'EUCLIDEAN') {
      const both = (this.#squares + squares) * (1 + side * SLACK);
      return rounded(Math.sqrt(Math.max(0, both - 2 * dot)));
    }
    if (this.#distance === 'DOT_PRODUCT') return rounded(0 - dot);
    const norms = Math.sqrt(this.#squares * squares);
    // A vector of zeros has no direction, and counts as orthogonal to all.
    return norms === 0 ? 1 : rounded(1 - Math.max(-1, Math.min(1, dot / norms)));
  }
}

/** JSON has no infinity. */
function rounded(cost: number): number {
  return Math.fround(cost > FLOAT_MAX ? FLOAT_MAX : cost < -FLOAT_MAX ? -FLOAT_MAX : cost);
}

/** The score that clients see. */
export function scoreOf(cost: number, distance: DistanceFunction): number {
  return distance === 'DOT_PRODUCT' ? 0 - cost : cost;
}
