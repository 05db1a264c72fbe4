import { Layout } from '../../state/item/index.ts';
import { DataMachine, type Query } from '../../state/store/index.ts';
import { DelegatingCursor, LentRecord, type Reader } from '../../storage/engine/index.ts';

/** Runs a query of the present build on a replica of any build. Released builds have other classes of cursors and layouts. */
export function inspect<Result>(
  machine: Pick<DataMachine, 'query'>,
  query: Query<Result>,
  state: Reader,
): Result {
  if (machine instanceof DataMachine) return machine.query(query, state);
  return machine.query((group) => {
    const get = (id: number) => {
      const layout = group.layouts.get(id);
      return layout && new Layout(layout.bytes);
    };
    return query(Object.create(group, { layouts: { value: { get } } }), lending(state));
  }, state);
}

function lending(state: Reader): Reader {
  return {
    get: (key) => state.get(key),
    range(range) {
      const released = state.range(range);
      const lend = () => {
        const pair = released.next();
        cursor.pausedAt = released.pausedAt;
        return pair && new LentRecord().own(pair.key, pair.value);
      };
      const cursor: DelegatingCursor = new DelegatingCursor(lend, () => released.close());
      return cursor;
    },
  };
}
