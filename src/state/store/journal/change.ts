import type { StoredItem } from '../../item/index.ts';
import type { StreamSettings } from '../shards/settings.ts';
import type { Change } from './record.ts';

/** Builds the stream record of a write. */
export function changeFor(
  { hasOldImages, hasNewImages }: StreamSettings,
  { key, version, isByService }: Pick<Change, 'key' | 'version' | 'isByService'>,
  before: StoredItem | undefined,
  after: StoredItem | undefined,
): Change {
  const old = hasOldImages ? before : undefined;
  const next = hasNewImages ? after : undefined;
  return {
    key,
    version,
    isByService,
    existed: before !== undefined,
    exists: after !== undefined,
    size: (old?.size ?? 0) + (next?.size ?? 0),
    oldImage: old,
    newImage: next,
  };
}
