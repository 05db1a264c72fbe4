import type { UnprotectedTables } from '../../../base/monitor/index.ts';
import {
  backupsOf,
  type ClusterMap,
  copiesOfCut,
  recordChanges,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import type { Manifest } from '../../backups/index.ts';

const NAMES_MAX = 10;

/** On the controller's leader: knows of which tables the store has a backup, and so which ones nothing could bring back. */
export class BackupCoverage {
  /** The UUIDs of the tables in the intact backups that the last pass over the store has found. */
  #listed: ReadonlySet<string> = new Set();
  /** The UUIDs of the tables in each backup in progress, and in each one that was completed and that no pass has looked for yet. */
  #running = new Map<string, readonly string[]>();
  readonly #completed = new Map<string, readonly string[]>();
  /** The tables as they were last looked at, and the names of those among them that nothing covers. */
  #tables: readonly Table[] = [];
  readonly #unprotected = new Map<TableId, string>();

  /** Must be called with each map, so that a backup counts as soon as it is complete. */
  follow(map: ClusterMap): void {
    const { jobs, failures } = backupsOf(map);
    const before = this.#running;
    if (jobs.length === 0 && before.size === 0) return;
    const tablesOf = (cut: number) => copiesOfCut(map, cut).map(({ table }) => table.uuid);
    this.#running = new Map(jobs.map(({ id, cut }) => [id, before.get(id) ?? tablesOf(cut)]));
    for (const [id, tables] of before) {
      if (this.#running.has(id) || failures.some(({ name }) => name === id)) continue;
      this.#completed.set(id, tables);
      this.#forget();
    }
  }

  /** Must be called before a pass lists the store. Returns the function that takes the intact backups which it has found. */
  beginPass(): (intact: readonly Manifest[]) => void {
    const expected = [...this.#completed.keys()];
    return (intact) => {
      this.#listed = new Set(intact.flatMap(({ tables }) => tables.map(({ uuid }) => uuid)));
      for (const id of expected) this.#completed.delete(id);
      this.#forget();
    };
  }

  /** Undefined if every table has a backup or an archive, or if a schedule will back it up. */
  unprotected(map: ClusterMap): UnprotectedTables | undefined {
    if (backupsOf(map).schedule) return undefined;
    this.#turnTo(map.tables);
    const names = this.#unprotected.values().take(NAMES_MAX).toArray();
    return names.length > 0 ? { count: this.#unprotected.size, names } : undefined;
  }

  /** Each status asks, so that only the tables which have changed are looked at (C9). */
  #turnTo(tables: readonly Table[]): void {
    if (tables === this.#tables) return;
    const { changed, gone } = recordChanges(this.#tables, tables);
    this.#tables = tables;
    const recent = new Set([...this.#completed.values()].flat());
    for (const id of gone) this.#unprotected.delete(id);
    for (const { id, uuid, status, indexOf, archive, spec } of changed) {
      const isCovered = archive || this.#listed.has(uuid) || recent.has(uuid);
      if (isCovered || status !== 'ACTIVE' || indexOf !== undefined) this.#unprotected.delete(id);
      else this.#unprotected.set(id, spec.name);
    }
  }

  /** The backups have changed, which may concern any table. */
  #forget(): void {
    this.#tables = [];
    this.#unprotected.clear();
  }
}
