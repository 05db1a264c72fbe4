import { setImmediate } from '../../platform/timers/index.ts';

/**
 * The number of connections that may wait to be accepted. After a failure all clients come back at
 * once (F44). The kernel has a limit of its own.
 */
export const BACKLOG = 4096;

/**
 * Resolves when a listener has accepted all connections that wait in the kernel now. `accepted` returns how many it has taken so far. A turn
 * of the event loop may accept only one.
 */
export async function drainAcceptQueue(accepted: () => number): Promise<void> {
  // The present turn may have read its sockets already.
  await new Promise((resolve) => setImmediate(resolve));
  for (let turns = 0; turns <= BACKLOG; turns++) {
    const before = accepted();
    await new Promise((resolve) => setImmediate(resolve));
    if (accepted() === before) return;
  }
}
