import { relative, resolve } from 'node:path';
import { MemoryStore } from '../backup/index.ts';
import { StartError } from '../node/index.ts';
import { NODE_CODEC, openStore } from '../object-store/index.ts';
import type { BackupStore } from '../ports/index.ts';
import type { ServerOptions } from './options.ts';

/** The store that the options name. Rejects with `StartError` if they cannot be used. */
export async function backupStoreOf({
  backupStore: given,
  directory,
}: ServerOptions): Promise<BackupStore | undefined> {
  if (!given || 'put' in given) return given;
  const store = await openStore(given);
  if (typeof store === 'string') throw new StartError(store);
  const isInside =
    directory !== undefined &&
    !store.location.startsWith('s3://') &&
    !relative(resolve(directory), store.location).startsWith('..');
  if (isInside)
    throw new StartError(
      `the backup store ${given.location} is in the data directory, so that it would be lost with it`,
    );
  return store;
}

/** A store for a cluster that keeps its data in memory. */
export function storeInMemory(): BackupStore {
  return new MemoryStore(NODE_CODEC);
}
