import type { BackupStore } from '../../base/ports/index.ts';
import { GuardedStore } from '../../cluster/backups/index.ts';
import { openStore } from '../../platform/object-store/index.ts';
import { nodeClock } from '../../platform/system/index.ts';
import type { MasterKeys } from '../../server/auth/index.ts';
import { readMasterKeys } from '../client/credentials.ts';
import { type StoreFlags, storeOf } from '../options/store-flags.ts';
import { fail } from '../output/fail.ts';

export interface ReaderFlags extends StoreFlags {
  readonly masterKey?: string;
}

/** The store, which fails while it is not mounted, and the keys that decrypt it. The process exits with one line if the flags cannot be used. */
export async function openForReading(
  flags: ReaderFlags,
): Promise<{ readonly store: BackupStore; readonly keys: MasterKeys | undefined }> {
  const options = storeOf(flags) ?? fail('give --backup-store, or set FLOTILLA_BACKUP_STORE');
  const store = await openStore(options);
  if (typeof store === 'string') fail(store);
  return {
    store: GuardedStore.ofReader(store, nodeClock),
    keys: flags.masterKey === undefined ? undefined : await readMasterKeys(flags.masterKey),
  };
}
