import { compareBytes } from '../../../base/bytes/index.ts';
import type { ShardSettings } from './settings.ts';

// Each shard records from which storage key on its items may lack their entries in the expiry index.

interface BackfillState {
  readonly settings: ShardSettings;
  readonly unlisted: Uint8Array | undefined;
}

const FIRST = new Uint8Array(0);

/** The value of `Shard.unlisted` for a shard with these settings that is made of the given ones. Parts without items may be left out. */
export function unlistedOf(
  { expiry }: ShardSettings,
  parts: readonly BackfillState[],
): Uint8Array | undefined {
  if (!expiry) return undefined;
  const keys = parts.flatMap(({ settings, unlisted }) => {
    const key = settings.expiry?.id === expiry.id ? unlisted : FIRST;
    return key ? [key] : [];
  });
  return keys.sort(compareBytes)[0];
}

/** The value of `Shard.unlisted` for a shard of whose items nothing is known. */
export function allUnlisted({ expiry }: ShardSettings): Uint8Array | undefined {
  return expiry && FIRST;
}
