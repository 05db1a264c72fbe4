import {
  type Cursor,
  DelegatingCursor,
  LentRecord,
  type Pair,
} from '../../src/storage/engine/index.ts';

export function cursorOver(pairs: Iterable<Pair>): Cursor {
  const rest = pairs[Symbol.iterator]();
  const lend = () => {
    const step = rest.next();
    return step.done ? undefined : new LentRecord().own(step.value.key, step.value.value);
  };
  return new DelegatingCursor(lend, () => {});
}
