/** The code of an error of the operating system, such as `EACCES`; empty for other errors. */
export function systemErrorCode(error: unknown): string {
  return Error.isError(error) && 'code' in error ? String(error.code) : '';
}
