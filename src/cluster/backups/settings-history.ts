import type { AccessKey, BackupSchedule, TableSpec } from '../../state/controller/index.ts';
import {
  GLOBAL_INDEXES_MAX,
  type GlobalIndexSpec,
  VECTOR_INDEXES_MAX,
} from '../../state/controller/index.ts';
import type { ClusterSettings, HeadSettings, Undo } from './format.ts';

// An archive has the newest settings of its tables and its cluster, and the undo records that lead back to those of any earlier time
// (P18).

/** A value, and the timestamp from which it applies. */
export interface Timestamped<Value> {
  readonly stamp: number;
  readonly value: Value;
}

/** The list with the steps that undo these changes of a value. It is the same list if nothing has changed. */
export function withUndos<Value extends object>(
  undos: readonly Undo[] | undefined,
  first: Value,
  changes: readonly Timestamped<Value>[],
): readonly Undo[] | undefined {
  let [all, before] = [undos, definedFields(first)];
  for (const { stamp, value } of changes) {
    const after = definedFields(value);
    const had = [...before].filter(
      ([name, old]) => JSON.stringify(old) !== JSON.stringify(after.get(name)),
    );
    const lacked = [...after.keys()].filter((name) => !before.has(name));
    const last = all?.at(-1)?.stamp ?? 0;
    if (had.length + lacked.length > 0)
      all = [
        ...(all ?? []),
        { stamp: Math.max(stamp, last), had: Object.fromEntries(had), lacked },
      ];
    before = after;
  }
  return all;
}

/** The value as it was at a timestamp. */
export function valueAsOf<Value extends object>(
  value: Value,
  undos: readonly Undo[] | undefined,
  at: number,
): Value {
  const members = definedFields(value);
  for (const { stamp, had, lacked } of undos?.toReversed() ?? []) {
    if (stamp <= at) break;
    for (const name of lacked) members.delete(name);
    for (const [name, old] of Object.entries(had)) members.set(name, old);
  }
  return Object.fromEntries(members) as Value;
}

/** Drops the steps that no timestamp from `earliest` on needs. It is the same list if there are none. */
export function undosFrom(
  undos: readonly Undo[] | undefined,
  earliest: number,
): readonly Undo[] | undefined {
  return undos?.some(({ stamp }) => stamp <= earliest)
    ? undos.filter(({ stamp }) => stamp > earliest)
    : undos;
}

export type FlatSettings = Readonly<Record<string, AccessKey | BackupSchedule | undefined>>;

/** Each key is a member of its own, so that a step has only the keys that have changed. */
export function flatSettings({ keys, schedule }: ClusterSettings): FlatSettings {
  return { schedule, ...Object.fromEntries(keys.map((key) => [`key ${key.id}`, key])) };
}

export function settingsAt(settings: HeadSettings, stamp: number): HeadSettings {
  const { schedule, ...keys } = valueAsOf(flatSettings(settings), settings.earlier, stamp);
  return {
    keys: (Object.values(keys) as AccessKey[]).sort((a, b) => a.id - b.id),
    schedule: schedule as BackupSchedule | undefined,
    checkpointTables: settings.checkpointTables,
    unarchived: Object.keys(
      valueAsOf(asNameSet(settings.unarchived), settings.earlierUnarchived, stamp),
    ),
  };
}

/** The settings for a time at which the keys may or may not have changed: only the unchanged keys, so that a restore grants no extra right. */
export function commonSettings(old: FlatSettings, next: FlatSettings): FlatSettings {
  const isKept = ([name, value]: [string, unknown]) =>
    name === 'schedule' || JSON.stringify(value) === JSON.stringify(old[name]);
  return Object.fromEntries(Object.entries(next).filter(isKept));
}

/**
 * The specification for a time at which a table may or may not have changed: its new settings with the indexes of both sides, as far as it
 * may have them, so that no query fails.
 */
export function commonSpec(old: TableSpec, next: TableSpec): TableSpec {
  const { globalIndexes: kept = [] } = next;
  const dropped = old.globalIndexes?.filter((one) => !kept.some(({ name }) => name === one.name));
  if (!dropped?.length) return next;
  const all = [...kept, ...dropped];
  const fits = (index: GlobalIndexSpec) =>
    next.billingMode === 'PAY_PER_REQUEST' &&
    all.find(({ vector }) => vector?.attribute === index.vector?.attribute)?.vector?.dimensions ===
      index.vector?.dimensions;
  const ordinary = all.filter(({ vector }) => !vector).slice(0, GLOBAL_INDEXES_MAX);
  const vectors = all.filter((index) => index.vector && fits(index)).slice(0, VECTOR_INDEXES_MAX);
  return { ...next, globalIndexes: [...ordinary, ...vectors] };
}

/**
 * The names have changed at some time between two timestamps. Meanwhile both the old and the new ones count, so that no restore conceals a
 * table.
 */
export function unarchivedUndos(
  { unarchived, earlierUnarchived }: HeadSettings,
  present: readonly string[],
  [from, until]: readonly [number, number],
): readonly Undo[] | undefined {
  return withUndos(earlierUnarchived, asNameSet(unarchived), [
    { stamp: from, value: asNameSet([...unarchived, ...present]) },
    { stamp: until, value: asNameSet(present) },
  ]);
}

function asNameSet(names: readonly string[]): Record<string, true> {
  return Object.fromEntries(names.map((name) => [name, true]));
}

function definedFields(value: object): Map<string, unknown> {
  return new Map(Object.entries(value).filter(([, member]) => member !== undefined));
}
