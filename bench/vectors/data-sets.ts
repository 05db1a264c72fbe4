import { Draws } from '../shapes.ts';

export const TOP_K = 10;

/** The vectors are normalised, so that the Euclidean distance ranks them as the cosine does. */
export interface DataSet {
  readonly title: string;
  readonly dimensions: number;
  readonly count: number;
  /** Negative ids are queries. */
  at(id: number): Float32Array;
}

export const DATA_SETS = { random, shared };

function gaussian(seed: number, dimensions: number): Float32Array {
  const draws = new Draws(seed);
  const vector = new Float32Array(dimensions);
  for (let i = 0; i < dimensions; i += 2) {
    const radius = Math.sqrt(-2 * Math.log(1 - draws.fraction()));
    const angle = 2 * Math.PI * draws.fraction();
    vector[i] = radius * Math.cos(angle);
    vector[i + 1] = radius * Math.sin(angle);
  }
  return vector;
}

function normalised(vector: Float32Array): Float32Array {
  const norm = Math.sqrt(squaredDistance(vector, new Float32Array(vector.length)));
  for (let i = 0; i < vector.length; i++) vector[i] = (vector[i] as number) / norm;
  return vector;
}

function random(count = 60_000, dimensions = 768): DataSet {
  const at = (id: number) => normalised(gaussian(id, dimensions));
  return { title: 'random embeddings', dimensions, count, at };
}

/** As with many language models, all cosines are above 0.7, and one dimension is about -0.65 in every vector. */
function shared(count = 30_000, dimensions = 1536): DataSet {
  const mean = gaussian(2 ** 30, dimensions).map((value) => 1.25 * value);
  mean[dimensions >> 3] = -1.37 * Math.sqrt(dimensions);
  const at = (id: number) => {
    const vector = gaussian(id, dimensions);
    for (let i = 0; i < dimensions; i++) vector[i] = (vector[i] as number) + (mean[i] as number);
    return normalised(vector);
  };
  return { title: 'embeddings that share a mean', dimensions, count, at };
}

function squaredDistance(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    sum += difference * difference;
  }
  return sum;
}

/** Compares each query with every vector, and returns a function that computes the recall of searches for these queries. */
export function bruteForce(
  data: DataSet,
  queries: readonly Float32Array[],
): (found: readonly number[][]) => number {
  const all = queries.map((query) => ({ query, distances: new Float64Array(data.count) }));
  for (let id = 0; id < data.count; id++) {
    const vector = data.at(id);
    for (const { query, distances } of all) distances[id] = squaredDistance(query, vector);
  }
  // Scores are float32, so that nearly equal distances are ties.
  const limits = all.map(({ distances }) => (distances.toSorted()[TOP_K - 1] ?? 0) * (1 + 1e-6));
  return (found) =>
    all.flatMap(({ distances }, i) =>
      [...new Set(found[i])].filter((id) => (distances[id] as number) <= (limits[i] as number)),
    ).length /
    (TOP_K * all.length);
}
