/**
 * Sorts JSON values by their content, so that two lists can be compared regardless of their order. A deep comparison of two sets would
 * take quadratic time.
 */
export function inCanonicalOrder<T>(values: readonly T[]): T[] {
  return values
    .map((value) => [JSON.stringify(value, withSortedKeys), value] as const)
    .sort(byText)
    .map(([, value]) => value);
}

function withSortedKeys(_: string, value: unknown): unknown {
  const isRecord = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isRecord ? Object.fromEntries(Object.entries(value).sort(byText)) : value;
}

function byText([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return Number(a > b) - Number(a < b);
}
