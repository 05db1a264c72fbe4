/**
 * The maximum length of a key in any engine, in bytes. With pages of 8 KiB, LMDB accepts 4,026 bytes, since a page must have free space
 * for two keys. The difference is a reserve for changes in LMDB. Longer index keys are shortened above the engine (E5).
 */
export const MAX_KEY_BYTES = 3900;

/** Completeness is verified only for whole groups of records whose keys share a prefix of this length (lmdb/digests.ts). */
export const DIGEST_PREFIX_BYTES = 10;
