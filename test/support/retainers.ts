/** The parts of V8's heap snapshot that are read here. */
export interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: {
      readonly node_fields: readonly string[];
      readonly node_types: readonly [readonly string[]];
      readonly edge_fields: readonly string[];
      readonly edge_types: readonly [readonly string[]];
    };
  };
  readonly nodes: readonly number[];
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

const VIEW_MARK = 'isViewIntoLargerBuffer';

/**
 * The source of a function `writeSnapshot(file)` for the module of another process. A snapshot lacks the lengths of arrays, so that it first
 * marks those that have less than half of their buffers.
 */
export const WRITE_SNAPSHOT = `
  import { Session } from 'node:inspector/promises';
  import { writeHeapSnapshot } from 'node:v8';
  async function writeSnapshot(file) {
    const session = new Session();
    session.connect();
    const { result } = await session.post('Runtime.evaluate', { expression: 'Object.getPrototypeOf(Uint8Array.prototype)' });
    const { objects } = await session.post('Runtime.queryObjects', { prototypeObjectId: result.objectId });
    await session.post('Runtime.callFunctionOn', {
      objectId: objects.objectId,
      functionDeclaration: \`function () {
        for (const view of this)
          if (ArrayBuffer.isView(view) && 2 * view.byteLength < view.buffer.byteLength) view.${VIEW_MARK} = {};
      }\`,
    });
    session.disconnect();
    return writeHeapSnapshot(file);
  }
`;

/** A holder is named by this many of the properties and variables that lead to it. */
const NAMES_SHOWN = 4;

/**
 * Counts the buffers and strings of at least this size that views and slices keep alive, for each holder. Unlike reflection, a snapshot
 * shows private fields and closures. A buffer that has several holders counts for each.
 */
export function holdersOfViews(heap: HeapSnapshot, bytesMin: number): Map<string, number> {
  const { nodes, edges, strings } = heap;
  const { node_fields: nodeFields, edge_fields: edgeFields } = heap.snapshot.meta;
  const [[nodeTypes], [edgeTypes]] = [heap.snapshot.meta.node_types, heap.snapshot.meta.edge_types];
  const column = (name: string) => {
    const offset = nodeFields.indexOf(name);
    return (node: number) => nodes[node * nodeFields.length + offset] as number;
  };
  const typeOf = column('type');
  const [sizeOf, edgeCountOf] = [column('self_size'), column('edge_count')];
  const firstEdges = [0];
  for (let node = 0; node < nodes.length / nodeFields.length; node++)
    firstEdges.push((firstEdges[node] as number) + edgeCountOf(node) * edgeFields.length);

  function* edgesOf(node: number) {
    const end = firstEdges[node + 1] as number;
    for (let at = firstEdges[node] as number; at < end; at += edgeFields.length) {
      const type = edgeTypes[edges[at] as number];
      const isIndexed = type === 'element' || type === 'hidden';
      const name = isIndexed ? '' : (strings[edges[at + 1] as number] ?? '');
      if (type !== 'weak') yield { type, name, to: (edges[at + 2] as number) / nodeFields.length };
    }
  }
  const follow = (node: number | undefined, wanted: string) =>
    node === undefined ? undefined : [...edgesOf(node)].find(({ name }) => name === wanted)?.to;

  function sharedBy(node: number): number | undefined {
    const type = nodeTypes[typeOf(node)];
    if (type === 'sliced string') return follow(node, 'parent');
    const isView = type === 'object' && follow(node, VIEW_MARK) !== undefined;
    return isView ? follow(follow(node, 'buffer'), 'backing_store') : undefined;
  }

  const held = new Map<string, Set<number>>();
  // A map visits the entries that are added meanwhile, which makes this a breadth-first search from the root.
  const paths = new Map<number, readonly string[]>([[0, []]]);
  for (const [node, path] of paths) {
    const shared = sharedBy(node);
    if (shared !== undefined && sizeOf(shared) >= bytesMin)
      held.set(path.join('.'), (held.get(path.join('.')) ?? new Set<number>()).add(shared));
    for (const { type, name, to } of edgesOf(node)) {
      if (paths.has(to)) continue;
      const isNamed = (type === 'property' || type === 'context') && !/^\d/.test(name);
      paths.set(to, isNamed ? [...path, name].slice(-NAMES_SHOWN) : path);
    }
  }
  return new Map(Array.from(held, ([holder, { size }]) => [holder, size]));
}
