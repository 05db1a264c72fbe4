import type { ClusterStatus } from '../../cluster/node/index.ts';

const PAUSE_MS = 500;
const PAUSES_MAX = 20;

/**
 * Fetches the status until a new leader of the controller has checked the backups, for up to ten seconds. Leaders change in a healthy
 * cluster too, which must not fail the doctor. There is no wait for a store that fails.
 */
export async function settledStatus<S extends Pick<ClusterStatus, 'nodes'>>(
  fetch: () => Promise<S>,
  pause: (ms: number) => Promise<unknown>,
): Promise<S> {
  for (let pauses = 0; ; pauses++) {
    const status = await fetch();
    const isChecking = status.nodes.some(
      ({ vitals }) => vitals?.backupsUnchecked && !vitals.backupStore?.error,
    );
    if (!isChecking || pauses === PAUSES_MAX) return status;
    await pause(PAUSE_MS);
  }
}
