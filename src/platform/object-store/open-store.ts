import { resolve } from 'node:path';
import type { BackupStore } from '../../base/ports/index.ts';
import { DirectoryStore } from './directory-store.ts';
import type { StoreOptions } from './options.ts';

/**
 * Resolves with an error message if the options cannot be used. The store itself is not contacted, since it may be temporarily
 * unreachable.
 */
export async function openStore(options: StoreOptions): Promise<BackupStore | string> {
  const { location, limitMs, turns } = options;
  if (/^[a-z][a-z0-9+.-]*:\/\//i.test(location))
    return (await import('./open-bucket.ts')).openBucket(options);
  return location === ''
    ? 'a store has an empty name'
    : new DirectoryStore(resolve(location), limitMs, turns);
}
