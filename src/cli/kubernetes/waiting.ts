import { print } from '../output/print.ts';

const POLL_MS = 500;

export function pause(ms = POLL_MS): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/**
 * Polls until `obstacle` finds none, and prints each new one. Resolves with the last obstacle if it is still there at the deadline, which is a
 * time of `performance.now()`.
 */
export async function pollUntilClear(
  deadline: number,
  obstacle: () => Promise<string | undefined>,
): Promise<string | undefined> {
  for (let shown: string | undefined; ; await pause()) {
    const found = await obstacle();
    if (found === undefined || performance.now() >= deadline) return found;
    if (found !== shown) print(found);
    shown = found;
  }
}
