import { fromMs } from '../../../base/ports/index.ts';
import type { ClusterMap } from '../../../state/controller/index.ts';
import type { ArchiveIndex, HeadSettings, Timestamped, Undo } from '../../backups/index.ts';
import {
  checkpointTablesIn,
  commonSettings,
  commonSpec,
  flatSettings,
  settingsOf,
  unarchivedUndos,
  undosFrom,
  withUndos,
} from '../../backups/index.ts';
import type { SettingsChanges } from './settings-log.ts';

/** Adds to the histories of an archive how the settings have changed since its last head (P18). */
export class SettingsSteps {
  readonly #changes: SettingsChanges;
  /** The timestamps right after the last head, and of the next one. */
  readonly #span: readonly [number, number];

  constructor(changes: SettingsChanges, lastTime: number, time: number) {
    this.#changes = changes;
    this.#span = [fromMs(lastTime) + 1, fromMs(time)];
  }

  /** The keys, the schedule and the tables without archives, with their histories from the timestamp `earliest` on. */
  ofCluster(before: HeadSettings | undefined, map: ClusterMap, earliest: number): HeadSettings {
    const tables = map.tables.filter(
      ({ archive, indexOf, status }) => !archive && indexOf === undefined && status === 'ACTIVE',
    );
    const unarchived = tables.map(({ spec }) => spec.name);
    const present = { ...settingsOf(map), checkpointTables: checkpointTablesIn(tables) };
    if (!before) return { ...present, unarchived };
    const [old, next] = [flatSettings(before), flatSettings(present)];
    const earlier = this.#undos(before.earlier, old, this.#changes.settings, next, commonSettings);
    return {
      ...present,
      unarchived,
      earlier: undosFrom(earlier, earliest),
      earlierUnarchived: undosFrom(unarchivedUndos(before, unarchived, this.#span), earliest),
    };
  }

  /** `present` is undefined if the table is gone. It is the same index if nothing has changed. */
  ofTable(
    archive: number,
    old: ArchiveIndex,
    present: ArchiveIndex['table'] | undefined,
  ): ArchiveIndex {
    const seen = this.#changes.specs.get(archive) ?? [];
    const table = present ?? { ...old.table, spec: seen.at(-1)?.value ?? old.table.spec };
    const earlier = this.#undos(old.earlier, old.table.spec, seen, table.spec, commonSpec);
    const isSame = earlier === old.earlier && JSON.stringify(old.table) === JSON.stringify(table);
    return isSame ? old : { ...old, table, earlier };
  }

  /** A change that this node has not seen was made between the last head and the node's start. `common` is what holds meanwhile. */
  #undos<Value extends object>(
    undos: readonly Undo[] | undefined,
    old: Value,
    seen: readonly Timestamped<Value>[],
    present: Value,
    common: (old: Value, next: Value) => Value,
  ): readonly Undo[] | undefined {
    const [from, until] = this.#span;
    const { unseenUntil } = this.#changes;
    const steps = [...seen, { stamp: Math.min(unseenUntil ?? from, until), value: present }];
    if (unseenUntil !== undefined)
      steps.unshift({ stamp: from, value: common(old, seen[0]?.value ?? present) });
    return withUndos(undos, old, steps);
  }
}
