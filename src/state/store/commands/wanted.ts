import { MalformedError, readU32 } from '../../../base/bytes/index.ts';
import type { WantedRange } from '../../../storage/engine/index.ts';
import type { GroupState } from '../group-state.ts';
import { itemKey } from '../keys.ts';
import { tombstoneKey } from '../regions/tombstones.ts';
import { decodeCommand, readsRanges } from './envelope.ts';
import { type DataCommand, kindOf } from './kinds.ts';

// Predicts the keys that commands will read, so that they can be prefetched (E12). This does not affect their results.

/** The steps of splits and recounts end after fewer bytes. A purge reads only keys, but its flush reads the values. */
const RANGE_BYTES = 4 * 1024 * 1024;

/** In a global table, a write to a key without an item also reads its tombstone. */
export function keysOfCommand(command: DataCommand, { shards }: GroupState): readonly Uint8Array[] {
  const wanted: Uint8Array[] = [];
  for (const key of kindOf(command).items?.(command) ?? []) {
    wanted.push(itemKey(key));
    const [shard] = shards.all(readU32(key, 0));
    if (shard?.settings.replication) wanted.push(itemKey(tombstoneKey(key)));
  }
  return wanted;
}

export function keysOfEntry(data: Uint8Array, group: GroupState): readonly Uint8Array[] {
  return unlessMalformed(() => keysOfCommand(decodeCommand(data).command, group));
}

export function rangesOfEntry(data: Uint8Array, group: GroupState): readonly WantedRange[] {
  if (!readsRanges(data)) return [];
  return unlessMalformed(() => {
    const { kind, command } = decodeCommand(data);
    const { ranges = [], keys = 0 } = kind.reads?.(command, group) ?? {};
    return ranges.map((range) => ({ ...range, keys, bytes: RANGE_BYTES }));
  });
}

/** An entry that cannot be read stops the replica when its turn has come, and not before. */
function unlessMalformed<T>(find: () => readonly T[]): readonly T[] {
  try {
    return find();
  } catch (error) {
    if (error instanceof MalformedError || error instanceof RangeError) return [];
    throw error;
  }
}
