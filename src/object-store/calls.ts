import { codeOf, isError } from '../platform/index.ts';
import { isStoreName, StoreError } from '../ports/index.ts';

/** A call that takes longer fails, in milliseconds. */
export const CALL_MS_MAX = 60_000;

export function checkName(name: string): void {
  if (!isStoreName(name))
    throw new StoreError(`${JSON.stringify(name)} is not a name of the store`);
}

/** Runs a call within its time, and turns whatever it throws into a `StoreError`. The call may go on after the signal. */
export async function bounded<T>(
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
    throw new StoreError(
      `${what}: ${(isError(error) && error.message) || codeOf(error) || String(error)}`,
    );
  } finally {
    clearTimeout(timer);
  }
}
