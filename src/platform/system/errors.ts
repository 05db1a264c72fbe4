import { types } from 'node:util';

/** Jest runs this code in a context of its own, in which the errors of Node.js are not instances of `Error`. */
export function isError(error: unknown): error is Error {
  return types.isNativeError(error);
}

/** The code of an error of the operating system, such as `EACCES`; empty for other errors. */
export function codeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : '';
}
