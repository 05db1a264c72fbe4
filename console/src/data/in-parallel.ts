/** A browser has six connections to a node, and some must stay free for what the user does next. */
const WORKERS = 4;

/** Does the work for each element, a few at a time. After a failure nothing more begins, and it rejects when the rest has ended. */
export async function inParallel<T>(
  elements: readonly T[],
  work: (element: T) => Promise<void>,
): Promise<void> {
  const waiting = [...elements];
  const failures: unknown[] = [];
  const worker = async () => {
    while (waiting.length > 0 && failures.length === 0)
      await work(waiting.shift() as T).catch((error: unknown) => failures.push(error));
  };
  await Promise.all(Array.from({ length: WORKERS }, worker));
  if (failures.length > 0) throw failures[0];
}
