/** Works on a bounded number of values at a time. After a failure it begins nothing more, and rejects when nothing is in flight. */
export async function forEach<T>(
  values: readonly T[],
  inFlightMax: number,
  work: (value: T, index: number) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  let next = 0;
  const worker = async () => {
    while (next < values.length && errors.length === 0) {
      const index = next++;
      await work(values[index] as T, index).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: Math.min(inFlightMax, values.length) }, worker));
  if (errors.length > 0) throw errors[0];
}
