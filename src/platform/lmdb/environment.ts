import { DIGESTS, ENVIRONMENT, RECORDS } from './options.ts';
import { RecordDecoder } from './record-decoder.ts';
import type { Database } from './record-reader.ts';

/** An environment of LMDB as the main thread has it. */
export interface Environment {
  readonly root: { close(): Promise<void> };
  readonly records: Database;
  readonly digests: Database;
  readonly decoder: RecordDecoder;
}

/** Creates the environment if the directory has none. */
export async function openEnvironment(directory: string): Promise<Environment> {
  // A node in memory starts without this library.
  const { open } = await import('lmdb');
  const root = open({ ...ENVIRONMENT, path: directory });
  try {
    const decoder = new RecordDecoder();
    const records = root.openDB({ name: RECORDS.name, ...decoder.options }) as unknown as Database;
    return { root, records, digests: root.openDB(DIGESTS) as unknown as Database, decoder };
  } catch (error) {
    await root.close();
    throw error;
  }
}
