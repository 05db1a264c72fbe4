import {
  type Pair,
  type ReplicaState,
  SnapshotReader,
  type SnapshotSource,
  snapshotBytes,
} from '../../src/storage/engine/index.ts';

/** All bytes of a snapshot of the present state. `onStep` is called between its steps. */
export function snapshotOf(state: ReplicaState, onStep: () => void = () => {}): Uint8Array {
  const view = state.view();
  const parts: Uint8Array[] = [];
  for (const bytes of snapshotBytes(view)) {
    parts.push(bytes.slice());
    onStep();
  }
  view.close();
  return new Uint8Array(Buffer.concat(parts));
}

export function sourceOf(snapshot: Uint8Array, pieceBytes = 50_000): SnapshotSource {
  let offset = 0;
  return async () => {
    if (offset >= snapshot.length) return undefined;
    offset += pieceBytes;
    return snapshot.slice(offset - pieceBytes, offset);
  };
}

export async function readSnapshot(snapshot: Uint8Array, pieceBytes?: number) {
  const reader = new SnapshotReader(sourceOf(snapshot, pieceBytes));
  const { index, term } = await reader.head();
  const pairs: Pair[] = [];
  for (let chunk = await reader.next(); chunk; chunk = await reader.next()) pairs.push(...chunk);
  return { index, term, pairs };
}
