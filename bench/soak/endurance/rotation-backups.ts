import type { BackupListing } from '../../../src/cluster/backups/index.ts';
import { until } from '../../systems/system.ts';
import type { Region } from './region.ts';

/**
 * Takes a backup after a rotation of the master key, since the access keys in earlier ones need the retired key. A backup yields to the
 * clients, and so runs beside the following events. Each replaces the one before it.
 */
export class RotationBackups {
  readonly #region: Region;
  #newest: string | undefined;
  #isPostponed = false;

  constructor(region: Region) {
    this.#region = region;
  }

  /** Begins a backup. While the last one is in progress, that is left to the next rotation or to {@link finish}. */
  async renew(): Promise<void> {
    this.#isPostponed = (await this.#list()).progress.backups.length > 0;
    if (this.#isPostponed) return;
    if (this.#newest) await this.#region.flotilla('backup', 'delete', this.#newest);
    const args = ['--name', 'after-rotation', '--no-wait', '--json'];
    this.#newest = JSON.parse(await this.#region.flotilla('backup', 'create', ...args)).id;
  }

  /** Resolves when a backup with the current key is complete. */
  async finish(): Promise<void> {
    const isIdle = async () => (await this.#list()).progress.backups.length === 0;
    await until('all backups have ended', isIdle, { attempts: 360, pauseMs: 5_000 });
    const { backups, progress } = await this.#list();
    if (this.#newest && !backups.some(({ id }) => id === this.#newest))
      throw new Error(`backup ${this.#newest} is missing: ${JSON.stringify(progress.failures)}`);
    if (!this.#isPostponed) return;
    await this.renew();
    await this.finish();
  }

  async #list(): Promise<BackupListing> {
    return JSON.parse(await this.#region.flotilla('backup', 'list', '--json'));
  }
}
