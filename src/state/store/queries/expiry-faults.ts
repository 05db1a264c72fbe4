import { equalBytes, toHex } from '../../../base/bytes/index.ts';
import { storagePlace } from '../../item/index.ts';
import { entriesFromSetting, entryIn, entryOf } from '../expiry/entries.ts';
import { itemKey, storageKeyOf } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import type { Query } from './query.ts';

/**
 * Compares the expiry index of a group with its items at once, and returns descriptions of the inconsistencies (X3). The group must
 * be at rest: entries that a backfill has yet to write count as missing, and those of an earlier setting as left over.
 */
export const expiryFaults: Query<readonly string[]> = ({ shards, layouts }, state) => {
  const faults: string[] = [];
  for (const shard of shards.all()) {
    const { expiry } = shard.settings;
    if (!expiry || shard.state === 'purging') continue;
    for (const { key, value } of pairsIn(state, shards.range(shard))) {
      const entry = entryOf(expiry, storageKeyOf(key), value, layouts);
      if (entry && !state.get(entry.key)) faults.push(`the expiry index lacks ${toHex(entry.key)}`);
    }
  }
  for (const pair of pairsIn(state, entriesFromSetting(0))) {
    const { key } = entryIn(pair.key);
    const expiry = shards.at(storagePlace(key))?.settings.expiry;
    const entry = expiry && entryOf(expiry, key, state.get(itemKey(key)), layouts);
    if (!entry || !equalBytes(entry.key, pair.key) || !equalBytes(entry.value, pair.value))
      faults.push(`the expiry index has ${toHex(pair.key)}`);
  }
  return faults;
};
