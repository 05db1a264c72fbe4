/**
 * The options with which every thread opens the environment. Pages have 8 KiB, so that keys can be as long as E5 requires. A commit
 * is on the disk when it returns: without `overlappingSync: false`, lmdb-js would report it earlier. No mode is used in which a
 * power failure can corrupt the file (E2).
 *
 * However few pages it needs, a commit of lmdb-js searches all free pages that are loaded, and the time grows faster than their
 * number. With the default of 50,000, a commit takes tenths of a second after large deletions. With 1,000, the file grows if there
 * are values of several pages, since these find no adjacent pages among so few.
 *
 * No commit takes over the free pages that the one before has loaded. lmdb-js would save only the changed part of such a list, even if
 * the list has moved to other keys, and then abort the process in `mdb_freelist_save` (3.5.12).
 *
 * Read-ahead is off. Keys are in the order of hashes, so adjacent pages are not needed together. If the file is larger than the
 * memory, each read would replace pages that are still needed. `npm run bench -- bulk-large` measures such reads.
 */
export const ENVIRONMENT = {
  pageSize: 8192,
  encoding: 'binary',
  keyEncoding: 'binary',
  overlappingSync: false,
  noReadAhead: true,
  maxReaders: 1024,
  maxFreeSpaceToLoad: 5_000,
  maxFreeSpaceToRetain: 0,
} as const;

/** The database of the committed records. Each value is followed by the checksum of the record. */
export const RECORDS = { name: 'records', encoding: 'binary', keyEncoding: 'binary' } as const;
/** The database of digests: the number of the records whose keys begin alike and the sum of their checksums (digests.ts). */
export const DIGESTS = { name: 'digests', encoding: 'binary', keyEncoding: 'binary' } as const;

export const CHECKSUM_BYTES = 4;

/** The number of buffers in which writes travel to the writer thread. It lets many small commits wait while one is written. */
export const BUFFERS_MAX = 16;

/** Commits below this size, in bytes, may use the last free space on the disk, which deletions need. They are also combined. */
export const SMALL_COMMIT_BYTES = 64 * 1024;

/** LMDB's name for the file in the directory of an environment. */
export const DATA_FILE = 'data.mdb';
export const LOCK_FILE = 'lock.mdb';
/** The environment that a compaction is writing, within the directory of the one in use. */
export const COPY_DIRECTORY = 'copy';
