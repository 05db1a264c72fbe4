import { join } from 'node:path';
import { RealDate } from '../timers/index.ts';
import { DamagedFileError, openFile, readHead } from './check-file.ts';
import { checkPages } from './check-pages.ts';
import { readCleanEnd, removeCleanEnd, writeCleanEnd } from './clean-exit.ts';
import { readDamageNote } from './damage-note.ts';
import { DATA_FILE } from './options.ts';
import { readScrubRecord, type ScrubRecord, writeScrubRecord } from './scrub-record.ts';

/** Reading a file of at least this size takes long enough to be logged. */
const LONG_BYTES = 2 ** 30;
/**
 * All pages are checked after this many unclean exits without a completed scrub between them. One more exit because of a bad page costs
 * seconds, and a check that was not needed may cost hours.
 */
const UNCLEAN_EXITS_MAX = 3;

/**
 * Checks the files of an environment before LMDB opens it, since damage can make LMDB terminate the process. Usually, only the meta
 * pages are read. All pages are checked if there are signs that a bad one has crashed the last process. Rejects with
 * {@link DamagedFileError} if the content is not what was written.
 */
export async function checkDirectory(
  directory: string,
  notice: (message: string) => void,
): Promise<void> {
  const earlier = readDamageNote(directory);
  if (earlier !== undefined) throw new DamagedFileError(earlier);
  const path = join(directory, DATA_FILE);
  await using file = await openFile(path);
  if (!file) return;
  try {
    const head = await readHead(file);
    if (!head) return;
    const { size } = await file.stat();
    const end = readCleanEnd(directory);
    if (end?.transaction !== head.transaction) {
      const record = readScrubRecord(directory, RealDate.now());
      const suspicion =
        size < head.fullBytes ? 'it is too short' : await countExit(directory, record);
      if (suspicion) {
        if (size >= LONG_BYTES) notice(`${path} is read once, since ${suspicion}`);
        await checkPages(file, head);
        await writeScrubRecord(directory, { ...record, uncleanExits: 0 });
      }
    } else if (size < end.bytes) {
      throw new DamagedFileError(`it ends after ${size} of ${end.bytes} bytes`);
    }
    // Free pages at the end may be missing in the file. An access behind the end of the file would terminate the process, so the file is
    // extended. If one of these pages had a value, its checksum shows that it is missing.
    if (size < head.fullBytes) await file.truncate(head.fullBytes);
  } catch (error) {
    if (!(error instanceof DamagedFileError)) throw error;
    throw new DamagedFileError(`${path} is damaged: ${error.message}`);
  }
}

/** Counts an unclean exit. Resolves with the reason to check all pages, if there is one. */
async function countExit(directory: string, record: ScrubRecord): Promise<string | undefined> {
  const uncleanExits = record.uncleanExits + 1;
  if (uncleanExits >= UNCLEAN_EXITS_MAX) {
    return `${uncleanExits} processes have not closed it, without a completed scrub between them`;
  }
  const isCounted = await writeScrubRecord(directory, { ...record, uncleanExits }, { sync: true });
  return isCounted ? undefined : 'the last process did not close it, and this cannot be recorded';
}

/** Must be called before the environment is opened. Until {@link endCleanly}, the next start counts an unclean exit. */
export function beginUse(directory: string): Promise<void> {
  return removeCleanEnd(directory);
}

/** Must be called when the environment is closed. If this fails, the next start counts an unclean exit. */
export async function endCleanly(directory: string): Promise<void> {
  await using file = await openFile(join(directory, DATA_FILE));
  if (!file) return;
  const head = await readHead(file);
  const { size } = await file.stat();
  if (head) await writeCleanEnd(directory, { transaction: head.transaction, bytes: size });
}
