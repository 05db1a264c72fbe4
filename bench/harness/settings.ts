import { mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { atEnd } from './processes.ts';

/** The settings that all systems of a run have in common. */
export interface Settings {
  readonly table: string;
  readonly keys: number;
  readonly valueBytes: number;
  /** Whether the items are the records of YCSB, which have keys and sizes of their own. */
  readonly isYcsb?: boolean;
  /** How many different values each of the attributes a, b and c has. Undefined: the items do not have them. */
  readonly indexValues?: number;
  /** Whether each put is a transaction that puts another item, too. */
  readonly isTransacting?: boolean;
  /** The directory for the data of every system, so that all use the same disk. */
  readonly directory: string;
}

const TMPFS_MAGIC = 0x01021994;

/** Makes the directory of a run, which is removed at its end. Prints a warning if it is not on a disk. */
export function makeDirectory(parent: string): string {
  const directory = mkdtempSync(join(parent, 'flotilla-bench-'));
  atEnd(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  if (statfsSync(directory).type === TMPFS_MAGIC) {
    console.log(`${parent} is in memory: writes to it are free. Name a disk with --data.`);
  }
  return directory;
}
