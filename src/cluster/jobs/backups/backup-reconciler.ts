import { ITEM_COST_BYTES, Semaphore } from '../../../base/budgets/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import type { BackupJob, ClusterMap, Command, Table } from '../../../state/controller/index.ts';
import {
  backupsOf,
  copiesOfCut,
  hasVectorIndex,
  isBackupDue,
  isCopied,
  storeIdOf,
} from '../../../state/controller/index.ts';
import {
  backupsFolder,
  beyondRetention,
  CANCELLED,
  DamagedError,
  Folder,
  folderOf,
  isBeingRestored,
  isId,
  putBase,
  unlessDamaged,
} from '../../backups/index.ts';
import { ClusterCatalogue } from '../../router/index.ts';
import { JobBase } from '../job-base.ts';
import { GarbageTracker } from './garbage.ts';

/** A cut attempt that is this old is considered abandoned by its node. */
const UNCUT_MS_MAX = 3 * REQUEST_TIMEOUT_MS;
/** The maximum number of tables whose lists of parts are written, or whose sizes are asked for, at a time. */
const TABLES_MAX = 8;

export const SCHEDULED_NAME = 'scheduled';

/**
 * On the controller's leader: completes the backups whose tables are copied, begins scheduled ones, and deletes those beyond the retention
 * and whatever failed backups have left in the store.
 */
export class BackupReconciler extends JobBase {
  readonly #garbage = new GarbageTracker(this.context.clock, this.context.thresholds.garbageMs);
  /** The state of the schedule for which old backups were last deleted. */
  #retained = '';
  /** The cancelled backups whose files this node has deleted. */
  #discarded: readonly string[] = [];

  run(changed?: readonly Table[]): void {
    const { map, leadsController, clusterClock } = this.node;
    if (!map.backups) return;
    if (!leadsController) {
      this.#garbage.forget();
      return;
    }
    const { runner, backups } = this.context;
    const { jobs, schedule, failures } = map.backups;
    const time = clusterClock.now();
    for (const job of jobs) {
      const { cut, cutAt, beganAt } = job;
      if (cutAt === undefined) {
        if (Math.abs(time - beganAt) > UNCUT_MS_MAX)
          runner.begin(cut, () => this.#end(cut, 'uncut'));
        continue;
      }
      const copies = copiesOfCut(map, cut);
      const isUnsized = copies.length > 1 && copies[0]?.copy.size === undefined;
      if (copies.every(({ copy }) => isCopied(copy)))
        runner.begin(job.id, () => this.#complete(job, cutAt, map));
      else if (isUnsized)
        runner.begin(`sizes ${cut}`, () =>
          this.#measure(
            cut,
            copies.map(({ table }) => table),
          ),
        );
    }
    const cancelled = failures.flatMap(({ name, reason }) => (reason === CANCELLED ? name : []));
    this.#discarded = this.#discarded.filter((id) => cancelled.includes(id));
    // Sharing the task key serializes this after any attempt to complete the backup, which may still write the manifest.
    for (const id of cancelled)
      if (!this.#discarded.includes(id)) runner.begin(id, () => this.#discard(id));
    if (changed) return;
    if (
      clusterClock.isCertain &&
      isBackupDue(map, time) &&
      !jobs.some(({ isScheduled }) => isScheduled)
    )
      runner.begin('schedule', () => this.#beginScheduled());
    const retained = schedule ? `${schedule.newestAt} ${schedule.keep}` : '';
    if (schedule && retained !== this.#retained)
      runner.begin('retention', () => this.#retain(schedule.keep, retained));
    if (backups.hasStore && this.#garbage.isDue) runner.begin('garbage', () => this.#sweep());
  }

  async #beginScheduled(): Promise<void> {
    await this.context.claim.check();
    await this.context.backups.create(SCHEDULED_NAME, undefined, true);
  }

  /** Without the sizes, a small table would count as much in the progress as a large one. */
  async #measure(cut: number, tables: readonly Table[]): Promise<void> {
    const { client, controller } = this.context;
    const [catalogue, turns] = [new ClusterCatalogue(client), new Semaphore(TABLES_MAX)];
    const sizes: Record<number, number> = {};
    let isWanted = true;
    const measure = async (table: Table) => {
      isWanted &&= backupsOf(this.node.map).jobs.some((job) => job.cut === cut);
      const found = isWanted ? await catalogue.tableStatistics(table) : undefined;
      if (found?.kind === 'statistics')
        sizes[table.id] = ITEM_COST_BYTES * found.items + found.bytes;
      else isWanted = false;
    };
    await Promise.all(tables.map((table) => turns.run(() => measure(table))));
    if (isWanted) await controller.command({ kind: 'backup-sized', cut, sizes });
  }

  async #complete(
    { id, name, header, isScheduled, cut }: BackupJob,
    time: number,
    map: ClusterMap,
  ): Promise<void> {
    const { catalogue } = this.context.backups;
    if (!backupsOf(await this.context.claim.check()).jobs.some((job) => job.cut === cut)) return;
    const copies = copiesOfCut(map, cut).map(({ table }) => ({
      table,
      parts: this.node.copiedParts(table.id, cut),
    }));
    if (copies.some(({ parts }) => !parts)) return;
    const backup = {
      sequence: cut,
      id,
      name,
      clusterId: storeIdOf(map),
      time,
      isScheduled,
      header,
    };
    const folder = new Folder(catalogue.access, folderOf(backup));
    const turns = new Semaphore(TABLES_MAX);
    try {
      const listed = new Set(await folder.sortedNames());
      const { leftOut, tables: definitions } = await catalogue.header(backup);
      const mark = definitions.some(({ spec }) => hasVectorIndex(spec)) && {
        hasVectorIndex: true as const,
      };
      const tables = await Promise.all(
        copies.map(async ({ table: { spec, uuid }, parts = [] }) => ({
          name: spec.name,
          uuid,
          ...(await turns.run(() => putBase(folder, 'parts', parts, listed))),
        })),
      );
      // The backup may have been cancelled, or completed by another leader and deleted since.
      if (!(await this.context.client.refreshMap())?.backups?.jobs.some((job) => job.cut === cut))
        return;
      await catalogue.add({ ...backup, ...mark, tables, leftOut });
      for (const table of leftOut ?? [])
        this.context.events.record(
          'backup-incomplete',
          `the backup ${id} leaves out table ${table.name}`,
          { detail: table.reason },
        );
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
      const reason = `${error.message}${error.isMissing ? ': do all nodes have the same backup store?' : ''}`;
      this.context.events.record('backup-failed', `the backup ${id} has failed`, {
        detail: reason,
      });
      return this.#end(cut, { reason });
    }
    await this.#end(cut, 'completed');
  }

  async #end(cut: number, end: Command<'end-backup'>['end']): Promise<void> {
    await this.context.controller.command({
      kind: 'end-backup',
      cut,
      end,
      time: this.node.clusterClock.now(),
    });
  }

  /** This does not wait for the sweep, since the backup may have been cancelled for filling the store. */
  async #discard(id: string): Promise<void> {
    const { backups, claim } = this.context;
    const map = await claim.check();
    const folder = new Folder(
      backups.catalogue.access,
      folderOf({ clusterId: storeIdOf(map), id }),
    );
    if (backupsOf(map).jobs.some((job) => job.id === id) || isBeingRestored(map, folder.path))
      return;
    // The original of a cluster that was copied may have completed the backup.
    const manifest = await backups.catalogue.manifest(id).catch(unlessDamaged);
    if (!manifest || manifest.clusterId === storeIdOf(map)) await backups.catalogue.remove(id);
    await folder.deleteAll();
    this.#discarded = [...this.#discarded, id];
  }

  /** Only complete backups without known damage count, so that a schedule which fails deletes nothing. */
  async #retain(keep: number, retained: string): Promise<void> {
    const { backups, claim } = this.context;
    const { manifests } = await backups.catalogue.backups();
    const map = await claim.check();
    const { damaged } = this.node.monitor.backups;
    if (map.backups?.schedule?.keep !== keep) return;
    const own = manifests.filter(
      ({ id, isScheduled, clusterId }) =>
        isScheduled && clusterId === storeIdOf(map) && !damaged.some((one) => one.id === id),
    );
    const old = beyondRetention(own, keep);
    const unused = old.filter((manifest) => !isBeingRestored(map, folderOf(manifest)));
    for (const { id } of unused) await (await backups.delete(id)).files;
    if (unused.length === old.length) this.#retained = retained;
  }

  /** Deletes the folders of this cluster that belong neither to a complete backup nor to one in progress. */
  async #sweep(): Promise<void> {
    const { backups, claim } = this.context;
    const { catalogue } = backups;
    const clusterId = storeIdOf(await claim.check());
    const ids = (await new Folder(catalogue.access, backupsFolder(clusterId)).sortedNames()).filter(
      isId,
    );
    // In this order, a backup that is completed meanwhile is found in one of the two.
    const used = new Set(backupsOf(await backups.map()).jobs.map(({ id }) => id));
    const { listed, lost } = await catalogue.ids();
    for (const id of [...listed, ...lost]) used.add(id);
    for (const id of this.#garbage.ripe(ids.filter((one) => !used.has(one)))) {
      if (!(await catalogue.manifest(id)))
        await new Folder(catalogue.access, folderOf({ clusterId, id })).deleteAll();
    }
  }
}
