import type { DistanceFunction } from '../../item/index.ts';
import { STEP_DIMENSIONS } from './wasm-kernel.ts';

// The embeddings of one model mostly point in one direction, and often have a few large dimensions. Codes of whole vectors would spend their
// 8 bits on what all have in common. Each block therefore has a **centre** m, which is one more row of 8-bit integers. A vector x is kept as
// a multiple of it and 8-bit codes c for the residual, and the query q as 16-bit codes d:
//
//     x = weight · m + offset + scale · c + e          q = unit · d + f
//     q·x = offset · Σq + unit · (weight · d·m + scale · d·c) + f·(weight · m + scale · c) + q·e
//
// The kernel computes d·m and d·c, and the Cauchy–Schwarz inequality bounds the last two terms. The weight makes e orthogonal to m, so that
// only the part of q that is orthogonal to m counts in q·e. This holds for any centre; a good one makes the bounds tight.

/** The positions of the numbers that belong to the codes of one vector. */
const OFFSET = 0;
const SCALE = 1;
const WEIGHT = 2;
const CODE_NORM = 3;
const ERROR_NORM = 4;
const SQUARED_NORM = 5;
const ROW_STATS = 6;

/** Bounds are widened by this fraction of the norms. It exceeds the rounding error of doubles in sums of 4,096 terms. */
const SLACK = 1e-9;
/** Each of the two norms whose product bounds q·e is widened by this fraction. */
const NORM_SLACK = Math.sqrt(SLACK);
const FLOAT_MAX = (2 - 2 ** -23) * 2 ** 127;

/** The number of codes of a vector. The codes after its last dimension are 0. */
export function strideOf(dimensions: number): number {
  return Math.ceil(dimensions / STEP_DIMENSIONS) * STEP_DIMENSIONS;
}

function dotOf(a: Float64Array, b: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += (a[i] as number) * (b[i] as number);
  return sum;
}

/** The mean direction of the vectors. Their lengths do not count, so that a single huge one cannot take the centre for itself. */
export function centreOf(vectors: readonly Float64Array[], dimensions: number): Int8Array {
  const sums = new Float64Array(dimensions);
  for (const vector of vectors) {
    const factor = 1 / (Math.sqrt(dotOf(vector, vector)) || 1);
    for (let i = 0; i < dimensions; i++)
      sums[i] = (sums[i] as number) + factor * (vector[i] as number);
  }
  let largest = 0;
  for (let i = 0; i < dimensions; i++) largest = Math.max(largest, Math.abs(sums[i] as number));
  const centre = new Int8Array(dimensions);
  for (let i = 0; largest > 0 && i < dimensions; i++)
    centre[i] = Math.round((127 * (sums[i] as number)) / largest);
  return centre;
}

/** The statistics that the bounds need in addition to the kernel's results. */
export interface CodeStats {
  /** The number of vectors, which is also the row of their centre. */
  readonly rows: number;
  readonly rowStats: Float64Array;
  readonly centreNorm: number;
}

/** Encodes some vectors, with one row for each and a last one for their centre. */
export class CodeRows implements CodeStats {
  readonly rows: number;
  readonly codes: Int8Array;
  readonly rowStats: Float64Array;
  readonly centreNorm: number;
  readonly #stride: number;
  readonly #centre: Float64Array;

  constructor(centre: Int8Array, rows: number) {
    this.rows = rows;
    this.#stride = strideOf(centre.length);
    this.codes = new Int8Array((rows + 1) * this.#stride);
    this.codes.set(centre, rows * this.#stride);
    this.rowStats = new Float64Array(rows * ROW_STATS);
    this.#centre = new Float64Array(centre);
    this.centreNorm = Math.sqrt(dotOf(this.#centre, this.#centre));
  }

  set(row: number, vector: Float64Array): void {
    const { codes, rowStats, centreNorm } = this;
    const centre = this.#centre;
    const centreSquares = centreNorm ** 2 || 1;
    const projection = dotOf(vector, centre) / centreSquares;
    let low = Number.POSITIVE_INFINITY;
    let high = Number.NEGATIVE_INFINITY;
    let squares = 0;
    for (let i = 0; i < vector.length; i++) {
      const value = vector[i] as number;
      const residual = value - projection * (centre[i] as number);
      if (residual < low) low = residual;
      if (residual > high) high = residual;
      squares += value * value;
    }
    const scale = (high - low) / 255;
    const inverse = scale > 0 ? 1 / scale : 0;
    const offset = low + 128 * scale;
    const start = row * this.#stride;
    let codeSquares = 0;
    let errorSquares = 0;
    let errorAlongCentre = 0;
    for (let i = 0; i < vector.length; i++) {
      const residual = (vector[i] as number) - projection * (centre[i] as number);
      const code = (((residual - low) * inverse + 0.5) | 0) - 128;
      const error = residual - (offset + scale * code);
      codes[start + i] = code;
      codeSquares += code * code;
      errorSquares += error * error;
      errorAlongCentre += error * (centre[i] as number);
    }
    const weight = projection + errorAlongCentre / centreSquares;
    const at = row * ROW_STATS;
    rowStats[at + OFFSET] = offset;
    rowStats[at + SCALE] = scale;
    rowStats[at + WEIGHT] = weight;
    rowStats[at + CODE_NORM] = Math.abs(weight) * centreNorm + scale * Math.sqrt(codeSquares);
    rowStats[at + ERROR_NORM] = Math.sqrt(errorSquares) + NORM_SLACK * Math.sqrt(squares);
    rowStats[at + SQUARED_NORM] = squares;
  }

  /** Copies the row `from` of other codes, which must have the same centre. */
  copy(row: number, codes: Int8Array, { rowStats }: CodeStats, from: number): void {
    const stride = this.#stride;
    this.codes.set(codes.subarray(from * stride, (from + 1) * stride), row * stride);
    this.rowStats.set(rowStats.subarray(from * ROW_STATS, (from + 1) * ROW_STATS), row * ROW_STATS);
  }
}

/**
 * The vector of a search. It measures others by their **cost**, which is lower for a better match: the score as a float32, with the
 * opposite sign for DOT_PRODUCT.
 */
export class QuantizedQuery {
  readonly codes: Int16Array;
  readonly #vector: Float64Array;
  readonly #distance: DistanceFunction;
  readonly #unit: number;
  readonly #sum: number;
  readonly #errorNorm: number;
  readonly #squares: number;

  constructor(vector: Float64Array, distance: DistanceFunction) {
    this.#vector = vector;
    this.#distance = distance;
    this.codes = new Int16Array(strideOf(vector.length));
    let [largest, magnitudes, sum, errorSquares] = [0, 0, 0, 0];
    for (let i = 0; i < vector.length; i++) {
      const magnitude = Math.abs(vector[i] as number);
      largest = Math.max(largest, magnitude);
      magnitudes += magnitude;
    }
    // The magnitudes of the codes add up to less than 2 ** 24, so that no sum of products with 8-bit codes exceeds 32 bits.
    const unit = Math.max(largest / 0x7fff, magnitudes / (2 ** 24 - vector.length));
    for (let i = 0; i < vector.length; i++) {
      const value = vector[i] as number;
      const code = unit > 0 ? Math.round(value / unit) : 0;
      const error = value - unit * code;
      this.codes[i] = code;
      sum += value;
      errorSquares += error * error;
    }
    this.#unit = unit;
    this.#sum = sum;
    this.#errorNorm = Math.sqrt(errorSquares);
    this.#squares = dotOf(vector, vector);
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

  /** The lowest (-1) or the highest (1) cost that the vector in this row can have. `dots` has the kernel's results for it and the centre. */
  bound(side: -1 | 1, dots: Int32Array, stats: CodeStats, row: number): number {
    const product = this.#product(-side, dots, stats, row);
    return this.#costFrom(product, stats.rowStats[row * ROW_STATS + SQUARED_NORM] as number, side);
  }

  /**
   * Returns the rows whose cost may be below `costMax`. This is the lower bound solved for the dot product, which spares most rows its
   * roots and roundings. The last of the rows must be the centre.
   */
  prune(rows: readonly number[], dots: Int32Array, stats: CodeStats, costMax: number): number[] {
    const orthogonalNorm = this.#orthogonalNorm(dots, stats);
    const isCosine = this.#distance === 'COSINE';
    const perNorm = (1 - costMax) * Math.sqrt(this.#squares);
    const perSquare = this.#distance === 'EUCLIDEAN' ? (1 - SLACK) / 2 : 0;
    const base = perSquare > 0 ? perSquare * this.#squares - costMax ** 2 / 2 : -costMax;
    const { rowStats } = stats;
    const sum = this.#sum;
    const unit = this.#unit;
    const errorNorm = this.#errorNorm;
    const centreDot = dots[stats.rows] as number;
    const left: number[] = [];
    for (let i = 0; i < rows.length - 1; i++) {
      const row = rows[i] as number;
      const at = row * ROW_STATS;
      const squares = rowStats[at + SQUARED_NORM] as number;
      const needed = isCosine ? perNorm * Math.sqrt(squares) : base + perSquare * squares;
      // This is `#product`, with what all rows share taken out of the loop.
      const highest =
        (rowStats[at + OFFSET] as number) * sum +
        unit *
          ((rowStats[at + WEIGHT] as number) * centreDot +
            (rowStats[at + SCALE] as number) * (dots[row] as number)) +
        errorNorm * (rowStats[at + CODE_NORM] as number) +
        orthogonalNorm * (rowStats[at + ERROR_NORM] as number);
      // Without a limit, `needed` may be NaN.
      if (!(highest < needed)) left.push(row);
    }
    return left;
  }

  /** An upper bound for the norm of the part of the query that is orthogonal to the centre. */
  #orthogonalNorm(dots: Int32Array, { rows, centreNorm }: CodeStats): number {
    const estimate = Math.abs(this.#unit * (dots[rows] as number)) / (centreNorm || 1);
    const along = Math.max(0, estimate - this.#errorNorm);
    return Math.sqrt(Math.max(0, this.#squares - along * along) + SLACK * this.#squares);
  }

  /** The lowest (-1) or the highest (1) dot product with the vector in this row. */
  #product(side: number, dots: Int32Array, stats: CodeStats, row: number): number {
    const { rows, rowStats } = stats;
    const orthogonalNorm = this.#orthogonalNorm(dots, stats);
    const at = row * ROW_STATS;
    const coded =
      (rowStats[at + WEIGHT] as number) * (dots[rows] as number) +
      (rowStats[at + SCALE] as number) * (dots[row] as number);
    const estimate = (rowStats[at + OFFSET] as number) * this.#sum + this.#unit * coded;
    const error =
      this.#errorNorm * (rowStats[at + CODE_NORM] as number) +
      orthogonalNorm * (rowStats[at + ERROR_NORM] as number);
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
