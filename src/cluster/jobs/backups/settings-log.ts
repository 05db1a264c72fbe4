import { fromMs } from '../../../base/ports/index.ts';
import type { ClusterMap, TableSpec } from '../../../state/controller/index.ts';
import { recordChanges, recordWith } from '../../../state/controller/index.ts';
import type { ClusterSettings, FlatSettings, Timestamped } from '../../backups/index.ts';
import { definitionOf, flatSettings, settingsOf } from '../../backups/index.ts';

/**
 * A round takes the changes within seconds, unless the store is unavailable. Changes that are dropped earlier get the time of the next one.
 */
const CHANGES_MAX = 1_000;

type Change = { readonly map: number; readonly stamp: number } & (
  | { readonly archive: number; readonly spec: TableSpec }
  | { readonly settings: ClusterSettings }
);

/**
 * The changes of archived tables' settings, of the keys and of the schedule, with the times at which this node saw them. A round is too
 * coarse for that: a key that was made a second after the time of a restore must not come back (P18). Every node keeps it, since it may be
 * the next leader.
 */
export class SettingsLog {
  #known: ClusterMap | undefined;
  #changes: Change[] = [];
  /** The first map that this node has seen. */
  #first = { map: 0, stamp: 0 };

  /** Returns whether the map has such a change. */
  note(map: ClusterMap, now: number): boolean {
    const known = this.#known;
    if (known && map.number <= known.number) return false;
    this.#known = map;
    if (!known?.backups) this.#first = { map: map.number, stamp: fromMs(now) };
    if (!known?.backups || !map.backups) return false;
    const at = { map: map.number, stamp: fromMs(now) };
    const found: Change[] = [];
    for (const table of recordChanges(known.tables, map.tables).changed) {
      const old = recordWith(known.tables, table.id);
      if (!table.archive || !old || old.spec === table.spec) continue;
      const { spec } = definitionOf(table);
      if (differ(spec, definitionOf(old).spec))
        found.push({ ...at, archive: table.archive.id, spec });
    }
    const settings = settingsOf(map);
    const hasOtherKeys = known.keys !== map.keys && differ(known.keys, map.keys);
    if (hasOtherKeys || differ(settings.schedule, settingsOf(known).schedule))
      found.push({ ...at, settings });
    if (found.length > 0) this.#changes = [...this.#changes, ...found].slice(-CHANGES_MAX);
    return found.length > 0;
  }

  /** The changes in the maps after one number and up to another. */
  between(after: number, upTo: number): SettingsChanges {
    const specs = new Map<number, Timestamped<TableSpec>[]>();
    const settings: Timestamped<FlatSettings>[] = [];
    for (const change of this.#changes) {
      const { map, stamp } = change;
      if (map <= after || map > upTo) continue;
      if ('archive' in change)
        specs.getOrInsert(change.archive, []).push({ stamp, value: change.spec });
      else settings.push({ stamp, value: flatSettings(change.settings) });
    }
    return {
      specs,
      settings,
      unseenUntil: this.#first.map > after ? this.#first.stamp : undefined,
    };
  }
}

export interface SettingsChanges {
  /** Keyed by the ids of the archives. */
  readonly specs: ReadonlyMap<number, readonly Timestamped<TableSpec>[]>;
  readonly settings: readonly Timestamped<FlatSettings>[];
  /** Set if there may have been further changes before this timestamp, when the node started. */
  readonly unseenUntil: number | undefined;
}

function differ(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) !== JSON.stringify(other);
}
