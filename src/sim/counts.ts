/** Counts something that has happened, for the report of a run. */
export function increment<What>(counts: Map<What, number>, what: What, times = 1): void {
  counts.set(what, (counts.get(what) ?? 0) + times);
}
