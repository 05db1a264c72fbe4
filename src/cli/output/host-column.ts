import { hostOf, type NodeRecord } from '../../state/controller/index.ts';

type NodeWithHost = Pick<NodeRecord, 'name' | 'host'>;

/** The column of hosts in a table of nodes. It is left out unless a machine runs several of them. */
export function hostColumn(nodes: readonly NodeWithHost[]): {
  readonly head: readonly string[];
  cellsOf(node: NodeWithHost): readonly string[];
} {
  if (nodes.every(({ host }) => host === undefined)) return { head: [], cellsOf: () => [] };
  return { head: ['host'], cellsOf: (node) => [hostOf(node)] };
}
