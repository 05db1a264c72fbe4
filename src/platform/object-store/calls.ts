import { isObjectKey, StoreError } from '../../base/ports/index.ts';
import { systemErrorCode } from '../system/index.ts';

/** A call that takes longer fails, in milliseconds. */
export const CALL_MS_MAX = 60_000;

const DENIALS = ['EACCES', 'EPERM', 'EROFS', 'ELOOP', 'ENOTDIR', 'EISDIR', 'ENAMETOOLONG'];

export function checkName(name: string): void {
  if (!isObjectKey(name))
    throw new StoreError(`${JSON.stringify(name)} is not a name of the store`, 'denied');
}

/** Runs a call with a timeout, and turns whatever it throws into a `StoreError`. The call may continue after the signal. */
export async function callWithTimeout<T>(
  what: string,
  limitMs: number,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const abort = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      reject(new Error(`no answer within ${limitMs / 1000} s`));
      abort.abort();
    }, limitMs).unref();
  });
  try {
    return await Promise.race([call(abort.signal), late]);
  } catch (error) {
    const denied = DENIALS.includes(systemErrorCode(error)) ? 'denied' : undefined;
    throw new StoreError(
      `${what}: ${(Error.isError(error) && error.message) || systemErrorCode(error) || String(error)}`,
      error instanceof StoreError ? error.refusal : denied,
      error instanceof StoreError ? error.s3Code : undefined,
    );
  } finally {
    clearTimeout(timer);
  }
}
