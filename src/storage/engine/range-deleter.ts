import { afterKey } from '../../base/bytes/index.ts';
import type { Engine, Range, Write } from './engine.ts';
import type { Prefetcher } from './prefetcher.ts';
import { type RangeTombstone, type RangeTombstones, rangeTombstone } from './range-tombstones.ts';
import { inSpace, SPACE_BYTES } from './space.ts';

/**
 * The maximum number of keys or bytes that one commit deletes. The engine reads each value that it deletes, so that a flush waits about
 * 10 ms for such a step. With a quarter of this size, the commits themselves took a third of the processor time.
 */
export const DELETE_STEP = { keys: 2_000, bytes: 2 * 1024 * 1024 } as const;
/** The estimate in a tombstone is stored after this many steps, so that it is about right after a restart. */
const STEPS_PER_ESTIMATE = 16;
/** One commit removes up to this many tombstones whose records are gone. Most tables are small, and have several. */
const REMOVED_MAX = 64;

export interface DeletedFrom {
  readonly engine: Engine;
  readonly prefetcher: Prefetcher;
  /** The key prefix of the replica's space. */
  readonly prefix: Uint8Array;
  readonly tombstones: RangeTombstones;
  /** Runs a commit. It resolves with undefined instead if the space must not change now. */
  readonly change: <Result>(commit: () => Promise<Result>) => Promise<Result | undefined>;
}

/** Makes one step of deleting the records below the flushed range tombstones of a replica, and resolves with their size (E14). */
export async function deleteHidden(from: DeletedFrom): Promise<number> {
  const { engine, prefetcher, prefix, tombstones, change } = from;
  const emptied: RangeTombstone[] = [];
  const flushed = tombstones.all.filter(({ unflushedIn }) => !unflushedIn);
  const awaited = flushed.filter(({ isAwaited }) => isAwaited);
  for (const tombstone of awaited.length > 0 ? awaited : flushed) {
    const range = { from: inSpace(prefix, tombstone.next), to: inSpace(prefix, tombstone.to) };
    await prefetcher.forJob({ ...range, ...DELETE_STEP });
    if (!isEmpty(engine, range)) {
      if (emptied.length === 0) return deleteSome(from, tombstone, range);
      break;
    }
    if (emptied.push(tombstone) === REMOVED_MAX) break;
  }
  const removals = emptied.map((one) => ({ key: storedOf(prefix, one).key, value: undefined }));
  await change(() => engine.commit(removals).durable.then(() => tombstones.remove(emptied)));
  return 0;
}

async function deleteSome(
  { engine, prefix, change }: DeletedFrom,
  tombstone: RangeTombstone,
  range: Range,
): Promise<number> {
  const deleted = await change(() => engine.deleteFirst({ ...range, ...DELETE_STEP }));
  if (!deleted?.last) return 0;
  tombstone.next = afterKey(deleted.last.subarray(SPACE_BYTES));
  tombstone.records = Math.max(0, tombstone.records - deleted.keys);
  if (++tombstone.steps % STEPS_PER_ESTIMATE === 0)
    await change(() => engine.commit([storedOf(prefix, tombstone)]).durable);
  return deleted.bytes;
}

function storedOf(prefix: Uint8Array, { from, records }: RangeTombstone): Write {
  const { key, value } = rangeTombstone(from, records);
  return { key: inSpace(prefix, key), value };
}

function isEmpty(engine: Engine, range: Range): boolean {
  const cursor = engine.range({ ...range, keysOnly: true });
  try {
    return cursor.lend() === undefined;
  } finally {
    cursor.close();
  }
}
