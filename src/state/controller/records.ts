import { firstNotBelow } from '../../base/collections/index.ts';
import { type ListChanges, listChanges, withListChanges } from './sorted-lists.ts';

// Groups, tables, keys and streams are records: the elements of sorted lists whose keys are ids that are never reused.

export type RecordChanges<T> = ListChanges<T, number>;

export interface Identified {
  readonly id: number;
}

export function idOf({ id }: Identified): number {
  return id;
}

export function recordChanges<T extends Identified>(
  before: readonly T[],
  after: readonly T[],
): RecordChanges<T> {
  return listChanges<T, number>(before, after, idOf);
}

export function withRecordChanges<T extends Identified>(
  before: readonly T[],
  changes: RecordChanges<T>,
): readonly T[] {
  return withListChanges<T, number>(before, changes, idOf);
}

/** Every request calls this, so that it does not go through `elementWith`. */
export function recordWith<T extends Identified>(
  records: readonly T[],
  id: number | undefined,
): T | undefined {
  if (id === undefined) return undefined;
  const found = records[firstNotBelow(records, (one) => one.id < id)];
  return found?.id === id ? found : undefined;
}
