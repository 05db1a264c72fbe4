import { Semaphore } from '../../base/budgets/index.ts';

/** Works on a bounded number of values at a time, and gives the results. After a failure it begins nothing more, and rejects when nothing is in flight. */
export async function forEach<T, Result>(
  values: readonly T[],
  inFlightMax: number,
  work: (value: T, index: number) => Promise<Result>,
): Promise<Result[]> {
  const errors: unknown[] = [];
  const inFlight = new Semaphore(inFlightMax);
  const begun: Promise<Result>[] = [];
  for (const [index, value] of values.entries()) {
    const end = await inFlight.take();
    if (errors.length > 0) break;
    const done = work(value, index);
    void done.catch((error: unknown) => errors.push(error)).then(end);
    begun.push(done);
  }
  await Promise.allSettled(begun);
  if (errors.length > 0) throw errors[0];
  return Promise.all(begun);
}
