import type { Pair, Range, Reader } from '../../storage/engine/index.ts';

/** The cursor is closed however the loop over the pairs ends. */
export function* pairsIn(state: Reader, range: Range): Iterable<Pair> {
  const cursor = state.range(range);
  try {
    for (let pair = cursor.next(); pair; pair = cursor.next()) yield pair;
  } finally {
    cursor.close();
  }
}

export function firstPairIn(state: Reader, range: Range): Pair | undefined {
  const cursor = state.range(range);
  const pair = cursor.next();
  cursor.close();
  return pair;
}
