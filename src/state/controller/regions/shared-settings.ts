import { fromMs, type Timestamp } from '../../../base/ports/index.ts';
import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE } from '../change.ts';
import type { Command, ControllerCommand } from '../command.ts';
import { recordWith } from '../records.ts';
import { visibleStatus } from '../replica-members.ts';
import type { ReplicaOverride, SharedSetting } from '../replication-types.ts';
import { alterTable } from '../tables/catalogue.ts';
import { createIndex, deleteIndex } from '../tables/indexes.ts';
import { changesIndexes } from '../tables/rest.ts';
import type { GlobalIndexSpec, Table, TableSpec } from '../types.ts';
import { indexOverride, overridden, withoutOverride } from './overrides.ts';

// The settings that the replicas of a global table have in common. A client changes them in any region, where the change gets a timestamp. The
// rounds spread it, and each region then follows the newest value (U7).

export type SharedBilling = Pick<
  TableSpec,
  'billingMode' | 'readCapacity' | 'writeCapacity' | 'onDemandMaximum'
>;
export type SharedIndex = Omit<GlobalIndexSpec, 'table' | 'filled' | 'isDeleted'>;

/** The values by their names. An index that was deleted, and time to live that is off, have the value null. */
export interface SharedValues {
  readonly billing: SharedBilling;
  readonly class: TableSpec['tableClass'];
  readonly expiry: string | null;
  /** The key belongs to one region. */
  readonly encryption: NonNullable<TableSpec['encryption']>['type'] | null;
  readonly warm: NonNullable<TableSpec['warmThroughput']> | null;
  readonly [index: `index/${string}`]: SharedIndex | null;
  /** Keyed by the uuid of the member. */
  readonly [override: `override/${string}`]: ReplicaOverride;
}

type SharedSettings = readonly SharedSetting[];

const INDEX = 'index/';

export function sharedValue<Name extends keyof SharedValues>(
  shared: SharedSettings,
  name: Name,
): SharedValues[Name] | undefined {
  const setting = shared.find((one) => one.name === name);
  return setting && (JSON.parse(setting.value) as SharedValues[Name]);
}

/** When time to live was last switched on or off, as far as this region knows. */
export function expiryTimestampOf({ replication }: Table): Timestamp {
  return replication?.shared.find(({ name }) => name === 'expiry')?.stamp ?? 0;
}

export function sharedIndexesOf({ globalIndexes = [] }: TableSpec): readonly SharedIndex[] {
  return globalIndexes.flatMap(({ table: _, filled: __, isDeleted, ...index }) =>
    isDeleted ? [] : index,
  );
}

function billingOf({
  billingMode,
  readCapacity,
  writeCapacity,
  onDemandMaximum,
}: SharedBilling): SharedBilling {
  return { billingMode, readCapacity, writeCapacity, onDemandMaximum };
}

/** The values that a table has now, as JSON. */
function valuesOf(spec: TableSpec): ReadonlyMap<string, string> {
  return new Map([
    ['billing', canonicalJson(billingOf(spec))],
    ['class', canonicalJson(spec.tableClass)],
    ['expiry', canonicalJson(spec.timeToLive?.attribute ?? null)],
    ...sharedIndexesOf(spec).map((index) => [INDEX + index.name, canonicalJson(index)] as const),
  ]);
}

/** The values of the settings that are shared from level 6 on. */
function newerValuesOf({ encryption, warmThroughput }: TableSpec): ReadonlyMap<string, string> {
  return new Map([
    ['encryption', canonicalJson(encryption?.type ?? null)],
    ['warm', canonicalJson(warmThroughput ?? null)],
  ]);
}

/** Adds the newer settings that the table has had since before they were shared. */
export function settingsForReplica(shared: SharedSettings, spec: TableSpec): SharedSettings {
  const own = Array.from(newerValuesOf(spec), ([name, value]) => ({ name, stamp: 0, value }));
  return mergedSettings(
    shared,
    own.filter(({ value }) => value !== 'null'),
  );
}

/** JSON with the members of each object in the order of their names, so that equal values have equal texts. */
function canonicalJson(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  );
}

/** The settings of a table that gets its first replica. */
export function firstSettings(spec: TableSpec): SharedSettings {
  return mergedSettings(
    [],
    Array.from(valuesOf(spec), ([name, value]) => ({ name, stamp: 0, value })),
  );
}

export function mergedSettings(own: SharedSettings, others: SharedSettings): SharedSettings {
  const merged = new Map(own.map((setting) => [setting.name, setting]));
  for (const setting of others) {
    const known = merged.get(setting.name);
    const isNewer =
      !known ||
      setting.stamp > known.stamp ||
      (setting.stamp === known.stamp && setting.value > known.value);
    if (isNewer) merged.set(setting.name, setting);
  }
  return [...merged.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The new value supersedes every one that this region has seen. `time` is in milliseconds since the Unix epoch. */
export function withSetting(
  shared: SharedSettings,
  name: string,
  value: unknown,
  time = 0,
): SharedSettings {
  const stamp = Math.max(fromMs(time), (shared.find((one) => one.name === name)?.stamp ?? 0) + 1);
  return mergedSettings(shared, [{ name, stamp, value: canonicalJson(value) }]);
}

/** Extends the change that a client's command makes to a global table with timestamps for its settings. */
export function withSharedSettings(
  { map }: ControllerState,
  change: Change,
  { kind, time }: ControllerCommand,
): Change {
  if (kind !== 'alter-table' && kind !== 'create-index' && kind !== 'delete-index') return change;
  if (!change.tables?.some(({ next }) => next?.replication)) return change;
  const tables = change.tables.map(({ id, next }) => {
    const before = recordWith(map.tables, id);
    if (!before || !next?.replication) return { id, next };
    let { shared } = next.replication;
    const isNewer = hasRule(map.level, 'region-messages');
    if (isNewer && next.replication.peers.length === 0)
      shared = withoutOwnOverride(before, shared, time);
    const commonValuesOf = (table: Table) =>
      new Map([
        ...valuesOf(commonSpecOf(table, shared)),
        ...(isNewer ? newerValuesOf(table.spec) : []),
      ]);
    const [old, values] = [commonValuesOf(before), commonValuesOf(next)];
    for (const name of new Set([...old.keys(), ...values.keys()])) {
      const value = values.get(name);
      if (value !== old.get(name))
        shared = withSetting(shared, name, JSON.parse(value ?? 'null'), time);
    }
    return { id, next: { ...next, replication: { ...next.replication, shared } } };
  });
  return { ...change, tables };
}

/** The last replica is an ordinary table, whose override could neither be seen nor changed. Its present values become the shared ones. */
function withoutOwnOverride(
  { uuid, spec }: Table,
  shared: SharedSettings,
  time: number | undefined,
): SharedSettings {
  const name = `override/${uuid}` as const;
  if (Object.keys(sharedValue(shared, name) ?? {}).length === 0) return shared;
  return [...valuesOf(spec)].reduce(
    (all, [setting, value]) => withSetting(all, setting, JSON.parse(value), time),
    withSetting(shared, name, {}, time),
  );
}

/** The table as it would be without the limits for reads that this replica has for itself. */
function commonSpecOf({ uuid, spec }: Table, shared: SharedSettings): TableSpec {
  const override = sharedValue(shared, `override/${uuid}`);
  const { billingMode } = spec;
  const globalIndexes = (spec.globalIndexes ?? []).map((index) => {
    const common = sharedValue(shared, `index/${index.name}`)?.throughput;
    const own = indexOverride(override, index.name);
    return { ...index, throughput: withoutOverride(index.throughput, own, common, billingMode) };
  });
  const common = sharedValue(shared, 'billing');
  return { ...withoutOverride(spec, override, common, billingMode), globalIndexes };
}

type Step = Command<'alter-table' | 'create-index' | 'delete-index'>;

/** The next command that brings a table nearer to its shared settings. Undefined: there is none, or it has to wait. */
export function nextSettingsStep(table: Table): Step | undefined {
  if (!table.replication || visibleStatus(table) !== 'ACTIVE') return undefined;
  return (
    settingsStep(table, table.replication.shared) ?? indexStep(table, table.replication.shared)
  );
}

export function followSettings(
  state: ControllerState,
  { table: id }: Command<'follow-settings'>,
): Change {
  const table = recordWith(state.map.tables, id);
  const step = table && nextSettingsStep(table);
  if (!step) return DONE;
  if (step.kind === 'alter-table') return alterTable(state, step);
  return step.kind === 'create-index' ? createIndex(state, step) : deleteIndex(state, step);
}

function settingsStep({ id, uuid, spec }: Table, shared: SharedSettings): Step | undefined {
  const alter = { kind: 'alter-table', request: '', table: id, set: {}, clear: [] } as const;
  const override = sharedValue(shared, `override/${uuid}`);
  const common = sharedValue(shared, 'billing') ?? spec;
  const billing = billingOf(overridden(common, override, common.billingMode));
  if (canonicalJson(billing) !== canonicalJson(billingOf(spec))) return { ...alter, set: billing };
  const tableClass = override?.tableClass ?? sharedValue(shared, 'class') ?? spec.tableClass;
  if (tableClass !== spec.tableClass) return { ...alter, set: { tableClass } };
  const type = sharedValue(shared, 'encryption');
  if (type !== undefined && type !== (spec.encryption?.type ?? null))
    return type
      ? { ...alter, set: { encryption: { type, key: override?.kmsKey } } }
      : { ...alter, clear: ['encryption'] };
  const warmThroughput = sharedValue(shared, 'warm');
  if (warmThroughput && canonicalJson(warmThroughput) !== canonicalJson(spec.warmThroughput))
    return { ...alter, set: { warmThroughput } };
  const attribute = sharedValue(shared, 'expiry');
  if (attribute === undefined || attribute === (spec.timeToLive?.attribute ?? null))
    return undefined;
  return attribute === null || spec.timeToLive
    ? { ...alter, clear: ['timeToLive'] }
    : { ...alter, set: { timeToLive: { attribute, id: 0 } } };
}

/** An index whose keys or projection differ is deleted, and then made again. */
function indexStep({ id: table, uuid, spec }: Table, shared: SharedSettings): Step | undefined {
  const override = sharedValue(shared, `override/${uuid}`);
  const named = { request: '', table };
  for (const { name: setting, value } of shared) {
    if (!setting.startsWith(INDEX)) continue;
    const name = setting.slice(INDEX.length);
    const own = sharedIndexesOf(spec).find((index) => index.name === name);
    const common = JSON.parse(value) as SharedIndex | null;
    const wanted = common && {
      ...common,
      throughput: overridden(common.throughput, indexOverride(override, name), spec.billingMode),
    };
    if (canonicalJson(own ?? null) === canonicalJson(wanted)) continue;
    if (
      own &&
      wanted &&
      canonicalJson({ ...own, throughput: wanted.throughput }) === canonicalJson(wanted)
    )
      return {
        kind: 'alter-table',
        ...named,
        set: {},
        clear: [],
        indexes: { [name]: wanted.throughput },
      };
    if (own) return { kind: 'delete-index', ...named, name };
    if (wanted && !changesIndexes(spec))
      return { kind: 'create-index', ...named, index: { ...wanted, table: 0 } };
  }
  return undefined;
}
