import type { IndexThroughput, Table, TableId, ThroughputHistory } from '../types.ts';

const DAY_MS = 86_400_000;
/** This bounds the table's record. DynamoDB allows only 27 decreases in a day. */
const DECREASES_MAX = 100;

/** Returns `next` with its changes of provisioned throughput recorded. A switch of the billing mode does not count as one. */
export function withThroughputHistory(before: Table, next: Table, time: number): Table {
  if ([before, next].some(({ spec }) => spec.billingMode !== 'PROVISIONED')) return next;
  const earlier = throughputsOf(before);
  const throughputHistory: Record<TableId, ThroughputHistory> = {};
  for (const [id, now] of throughputsOf(next)) {
    const old = earlier.get(id) ?? now;
    let history = before.throughputHistory?.[id];
    if (exceeds(now, old)) history = { ...history, increasedAt: time };
    if (exceeds(old, now)) {
      const recent = history?.decreasedAt?.filter((one) => Math.abs(time - one) < DAY_MS) ?? [];
      history = { ...history, decreasedAt: [...recent, time].slice(-DECREASES_MAX) };
    }
    if (history) throughputHistory[id] = history;
  }
  return Object.keys(throughputHistory).length > 0 ? { ...next, throughputHistory } : next;
}

function throughputsOf({ id, spec }: Table): ReadonlyMap<TableId, IndexThroughput> {
  return new Map(spec.globalIndexes?.map(({ table, throughput }) => [table, throughput])).set(
    id,
    spec,
  );
}

function exceeds(a: IndexThroughput, b: IndexThroughput): boolean {
  return a.readCapacity > b.readCapacity || a.writeCapacity > b.writeCapacity;
}
