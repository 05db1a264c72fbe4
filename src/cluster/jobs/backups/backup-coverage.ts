import type { UnprotectedTables } from '../../../base/monitor/index.ts';
import { backupsOf, type ClusterMap, copiesOfCut } from '../../../state/controller/index.ts';
import type { Manifest } from '../../backups/index.ts';

const NAMES_MAX = 10;

/** On the controller's leader: knows of which tables the store has a backup, and so which ones nothing could bring back. */
export class BackupCoverage {
  /** The UUIDs of the tables in the intact backups that the last pass over the store has found. */
  #listed: ReadonlySet<string> = new Set();
  /** The UUIDs of the tables in each backup in progress, and in each one that was completed and that no pass has looked for yet. */
  #running = new Map<string, readonly string[]>();
  readonly #completed = new Map<string, readonly string[]>();

  /** Must be called with each map, so that a backup counts as soon as it is complete. */
  follow(map: ClusterMap): void {
    const { jobs, failures } = backupsOf(map);
    const before = this.#running;
    if (jobs.length === 0 && before.size === 0) return;
    const tablesOf = (cut: number) => copiesOfCut(map, cut).map(({ table }) => table.uuid);
    this.#running = new Map(jobs.map(({ id, cut }) => [id, before.get(id) ?? tablesOf(cut)]));
    for (const [id, tables] of before) {
      if (!this.#running.has(id) && !failures.some(({ name }) => name === id))
        this.#completed.set(id, tables);
    }
  }

  /** Must be called before a pass lists the store. Returns the function that takes the intact backups which it has found. */
  beginPass(): (intact: readonly Manifest[]) => void {
    const expected = [...this.#completed.keys()];
    return (intact) => {
      this.#listed = new Set(intact.flatMap(({ tables }) => tables.map(({ uuid }) => uuid)));
      for (const id of expected) this.#completed.delete(id);
    };
  }

  /** Undefined if every table has a backup or an archive, or if a schedule will back it up. */
  unprotected(map: ClusterMap): UnprotectedTables | undefined {
    if (backupsOf(map).schedule) return undefined;
    const recent = new Set([...this.#completed.values()].flat());
    const tables = map.tables.filter(
      ({ uuid, status, indexOf, archive }) =>
        status === 'ACTIVE' &&
        indexOf === undefined &&
        !archive &&
        !this.#listed.has(uuid) &&
        !recent.has(uuid),
    );
    const names = tables.slice(0, NAMES_MAX).map(({ spec }) => spec.name);
    return tables.length > 0 ? { count: tables.length, names } : undefined;
  }
}
