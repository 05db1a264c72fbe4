import type { DataReplica, Node } from '../../cluster/node/index.ts';
import { Layout } from '../../state/item/index.ts';
import { DataMachine, type Query } from '../../state/store/index.ts';
import {
  DelegatingCursor,
  EngineDamagedError,
  LentRecord,
  type Reader,
} from '../../storage/engine/index.ts';
import type { CheckedWorld } from './checked-world.ts';

/** Runs a query of the present build on a replica of any build. One that is loaded beside it, such as a release, has its own classes of cursors and layouts. */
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
    return query(Object.create(group, { layouts: { value: { get } } }), lendingReader(state));
  }, state);
}

function lendingReader(state: Reader): Reader {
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

export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof EngineDamagedError) return undefined;
    throw error;
  }
}

/** Runs a query on a view of a replica. Undefined if it meets a damaged record. */
export function inspectView<Result>(
  { machine, replica }: DataReplica,
  query: Query<Result>,
): Result | undefined {
  const view = replica.state.view();
  const found = unlessDamaged(() => inspect(machine, query, view));
  view.close();
  return found;
}

/** The nodes that have started and still run. */
export function nodesOf({ machines }: CheckedWorld): Node[] {
  return machines.flatMap(({ node }) => node ?? []);
}

/** The replicas of data groups on all of these nodes, each with its node and the name of that node. */
export function dataReplicasOf({ machines }: CheckedWorld) {
  return machines.flatMap(({ name, node }) =>
    node ? Array.from(node.replicas.allData(), (held) => ({ name, node, ...held })) : [],
  );
}
