/*
 * The meaning of LMDB's errors. Only errors that show that the file does not have the content that was written are damage. An
 * environment may also fail for another reason: its newest meta page could not be written, or there is no memory or no slot for a
 * reader. Its data is then intact when it is opened again.
 */

/**
 * The errors for a missing page, a page of another kind than the tree requires, a foreign file, an endless tree and an impossible
 * page.
 */
const DAMAGE_CODES: readonly (number | undefined)[] = [
  -30797 /* MDB_PAGE_NOTFOUND */, -30796 /* MDB_CORRUPTED */, -30793 /* MDB_INVALID */,
  -30787 /* MDB_CURSOR_FULL */, -30786 /* MDB_PAGE_FULL */,
];

export function isDamageCode(code: number | undefined): boolean {
  return DAMAGE_CODES.includes(code);
}

/**
 * Returns the code of an error. LMDB's own codes are negative, those of the system positive. Returns undefined if the error is not
 * one of LMDB.
 */
export function lmdbErrorCode(error: unknown): number | undefined {
  if (!Error.isError(error) || !('code' in error)) return undefined;
  return typeof error.code === 'number' ? error.code : undefined;
}

/** Like {@link lmdbErrorCode}, but also for the errors of Node.js's own calls to the system. */
export function anyCodeOf(error: unknown): number | undefined {
  const errno = Error.isError(error) ? (error as NodeJS.ErrnoException).errno : undefined;
  return lmdbErrorCode(error) ?? (errno === undefined ? undefined : -errno);
}

export function lmdbErrorMessage(error: unknown): string {
  return Error.isError(error) ? error.message : String(error);
}
