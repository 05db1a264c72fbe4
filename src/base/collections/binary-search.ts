/** The number of elements at the beginning of a sorted list for which `isBelow` is true. */
export function firstNotBelow<T>(sorted: readonly T[], isBelow: (element: T) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBelow(sorted[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
