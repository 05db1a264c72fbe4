import type { DamagedBackup } from '../../../base/monitor/index.ts';
import { StoreError } from '../../../base/ports/index.ts';
import type { ClusterMap } from '../../../state/controller/index.ts';
import { backupsOf, isBackupDue, storeIdOf } from '../../../state/controller/index.ts';
import type { Manifest } from '../../backups/index.ts';
import { backupsFolder, DamagedError, Folder, folderOf, timeText } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';
import { BackupCoverage } from './backup-coverage.ts';
import { StoreScrubber } from './store-scrubber.ts';

/** A root in the folder of a backup that names a damaged file. The next leader then reads that one first. */
const NOTE = 'damaged';

/** On the controller's leader: periodically checks the cluster's complete backups, and reports those that cannot be restored (P20). */
export class BackupScrubber extends JobBase {
  readonly #scrubber = new StoreScrubber(this.context);
  readonly #coverage = new BackupCoverage();
  /** By the ids of the backups: the name of the file that is damaged, or undefined if the store has no such note. */
  #suspects = new Map<string, string | undefined>();
  #hasMarked = false;
  /** Whether a pass has ended since the node began to lead. */
  #hasPassed = false;

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.monitor.backups.isUnchecked = () => this.#isUnchecked();
    node.monitor.backups.unprotected = () =>
      node.leadsController && !this.#isUnchecked()
        ? this.#coverage.unprotected(node.map)
        : undefined;
  }

  /** The archives have no reports until their first round under this leader has ended or failed. */
  #isUnchecked(): boolean {
    const { map, leadsController, monitor } = this.node;
    if (!leadsController || !map.backups || !this.context.backups.hasStore) return false;
    if (!this.#hasPassed) return true;
    return monitor.backups.archives.length === 0 && map.tables.some(({ archive }) => archive);
  }

  run(changed?: unknown): void {
    const { map, leadsController, monitor } = this.node;
    const { backups, runner } = this.context;
    if (leadsController) this.#coverage.follow(map);
    if (changed || !map.backups || !backups.hasStore) return;
    if (!leadsController) {
      monitor.backups.damaged = [];
      this.#suspects.clear();
      this.#hasMarked = false;
      this.#hasPassed = false;
      // The list of damaged backups is empty now, so a pass must follow as soon as the node leads again.
      this.#scrubber.expedite();
      return;
    }
    if (!this.#hasMarked) runner.begin('mark', () => this.#mark());
    if (this.#scrubber.isDue) runner.begin('pass', () => this.#pass());
  }

  /** Backups from below level 5 lack the mark by which a lost manifest is noticed. */
  async #mark(): Promise<void> {
    const { backups, claim } = this.context;
    const map = await claim.check();
    await backups.catalogue.markAll(storeIdOf(map));
    this.#hasMarked = true;
  }

  async #pass(): Promise<void> {
    const { backups, claim, events } = this.context;
    const { catalogue } = backups;
    const { backups: monitor } = this.node.monitor;
    const map = await claim.check();
    const clusterId = storeIdOf(map);
    const cover = this.#coverage.beginPass();
    const { manifests, damaged, locked } = await catalogue.backups();
    const own = manifests.filter((manifest) => manifest.clusterId === clusterId);
    const folderFor = (manifest: Manifest) => new Folder(catalogue.access, folderOf(manifest));
    const known = this.#suspects;
    this.#suspects = new Map();
    for (const manifest of own) {
      const { id } = manifest;
      this.#suspects.set(id, known.has(id) ? known.get(id) : await noteIn(folderFor(manifest)));
    }
    const sets = own.map((manifest) => ({
      key: manifest.id,
      folder: folderFor(manifest),
      documents: [manifest.header],
      bases: manifest.tables,
      suspect: this.#suspects.get(manifest.id),
    }));
    let hasLed = true;
    const isWanted = () => {
      hasLed &&= this.node.leadsController;
      return hasLed;
    };
    const damage = await this.#scrubber.pass(sets, isWanted);

    // The owner of an unreadable manifest can be determined only from its folder.
    const unreadable = [...damaged, ...locked].map(({ file, message }) => ({
      id: baseName(file),
      problem: message,
    }));
    const ids =
      unreadable.length > 0
        ? await new Folder(catalogue.access, backupsFolder(clusterId)).sortedNames()
        : [];
    const reports = unreadable.filter(({ id }) => ids.includes(id));
    if (reports.length === 0 && !isBackupDue(map, backups.now()))
      reports.push(...lostOfSchedule(map, own));
    for (const { key: id, folder, suspect } of sets) {
      // The catalogue keeps manifests in memory, and a backup may have been deleted meanwhile.
      const error = await catalogue
        .manifest(id)
        .then((manifest) => manifest && damage.get(id), damagedOnly);
      if (error) reports.push({ id, problem: error.message });
      const file = error && baseName(error.file);
      if (file === suspect) continue;
      this.#suspects.set(id, file);
      await (file ? folder.putRoot(NOTE, { file }) : folder.delete(NOTE)).catch(
        (thrown: unknown) => {
          if (!(thrown instanceof StoreError)) throw thrown;
        },
      );
    }
    // A pass that has outlasted a term as leader may have left out some backups.
    if (!isWanted()) return this.#scrubber.expedite();
    this.#hasPassed = true;
    cover(own.filter(({ id }) => !reports.some((one) => one.id === id)));
    for (const { id, problem } of reports)
      if (!monitor.damaged.some((one) => one.id === id))
        events.record('backup-damaged', `the backup ${id} cannot be restored`, { detail: problem });
    monitor.damaged = reports;
  }
}

/** A backup that the store has lost whole leaves no trace, except that the schedule remembers its newest backup. */
function lostOfSchedule(map: ClusterMap, own: readonly Manifest[]): DamagedBackup[] {
  const { schedule, jobs } = backupsOf(map);
  const isAwaited = !schedule || jobs.some(({ isScheduled }) => isScheduled);
  if (isAwaited || own.some(({ time }) => time >= schedule.newestAt)) return [];
  return [
    {
      id: 'scheduled',
      problem: `the newest one, of ${timeText(schedule.newestAt)}, is not in the store`,
    },
  ];
}

async function noteIn(folder: Folder): Promise<string | undefined> {
  const note = await folder.findRoot<{ readonly file: string }>(NOTE).catch(damagedOnly);
  return note instanceof DamagedError ? undefined : note?.file;
}

function damagedOnly(error: unknown): DamagedError {
  if (error instanceof DamagedError) return error;
  throw error;
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
