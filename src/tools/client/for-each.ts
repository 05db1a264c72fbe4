import { Semaphore } from '../../base/budgets/index.ts';

/** Works on a bounded number of values at a time. After a failure it begins nothing more, and rejects when nothing is in flight. */
export async function forEach<T>(
  values: readonly T[],
  inFlightMax: number,
  work: (value: T, index: number) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  const inFlight = new Semaphore(inFlightMax);
  const begun: Promise<unknown>[] = [];
  for (const [index, value] of values.entries()) {
    const end = await inFlight.take();
    if (errors.length > 0) break;
    const done = work(value, index).catch((error: unknown) => errors.push(error));
    begun.push(done.then(end));
  }
  await Promise.all(begun);
  if (errors.length > 0) throw errors[0];
}
