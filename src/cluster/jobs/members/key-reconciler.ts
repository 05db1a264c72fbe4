import type { ClusterMap } from '../../../state/controller/index.ts';
import { recordEnded } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';

/** The store may have been exchanged or emptied meanwhile. */
const RECORD_INTERVAL_MS = 10 * 60_000;

/**
 * Makes the protection of the cluster outlast the options of its nodes, and the nodes themselves. A node with `--auth` tells the controller
 * that keys are required (A12), and the controller's leader copies the ended secrets to the backup store (A13).
 */
export class KeyReconciler extends JobBase {
  #recorded: ClusterMap['endedSecrets'];
  #recordAt = 0;
  /** Whether this node runs with `--auth`. */
  #hasAuth: boolean | undefined;

  run(changed?: unknown): void {
    if (changed) return;
    const { map, monitor, leadsController } = this.node;
    const { backups, clock, controller, runner } = this.context;
    this.#hasAuth ??= monitor.host().access?.requiresKeys;
    if (!map.requiresKeys && this.#hasAuth)
      runner.begin('require', () => controller.command({ kind: 'require-keys', isRequired: true }));
    const { endedSecrets } = map;
    if (!leadsController || !endedSecrets || !backups.hasStore) return;
    if (endedSecrets === this.#recorded && clock.monotonic() < this.#recordAt) return;
    runner.begin('record', async () => {
      await recordEnded(backups.catalogue.access, endedSecrets);
      this.#recorded = endedSecrets;
      this.#recordAt = clock.monotonic() + RECORD_INTERVAL_MS;
    });
  }
}
