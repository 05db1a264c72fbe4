import { MalformedError } from '../../base/bytes/index.ts';
import {
  boolean,
  integer,
  listOf,
  nullable,
  oneOf,
  optional,
  parsedJson,
  record,
  refine,
  type Shape,
  text,
} from '../../base/schema/index.ts';
import {
  type IndexOverride,
  type IndexProjection,
  type IndexThroughput,
  type KeyAttribute,
  type LocalIndexSpec,
  type ReplicaOverride,
  type SharedIndex,
  type SharedSetting,
  sharedIndexesOf,
  type TableSpec,
} from '../../state/controller/index.ts';
import { DIMENSIONS_MAX, type VectorSettings } from '../../state/item/index.ts';

// The settings of a table as other regions send them.

/** The year 2112. A write adds one to the timestamp that it replaces, so that timestamps must stay far below the largest safe integer. */
export const TIMESTAMP_MAX = 2 ** 52;

/** The settings that a replica takes over unchanged. */
const COPIED = [
  'partitionKey',
  'sortKey',
  'billingMode',
  'readCapacity',
  'writeCapacity',
  'onDemandMaximum',
  'tableClass',
  'localIndexes',
] as const;
type Copied = Pick<TableSpec, (typeof COPIED)[number]>;

/**
 * The settings that a new replica copies from the table in the region that adds it. Tags, policy, recovery and deletion protection belong
 * to one region.
 */
export interface ReplicaSpec extends Copied {
  readonly globalIndexes: readonly SharedIndex[];
  readonly stream: NonNullable<TableSpec['stream']>;
  readonly expiry: string | null;
}

export function replicaSpecOf(spec: TableSpec): ReplicaSpec {
  return {
    ...(Object.fromEntries(COPIED.map((name) => [name, spec[name]])) as Copied),
    globalIndexes: sharedIndexesOf(spec),
    stream: spec.stream ?? 'NEW_AND_OLD_IMAGES',
    expiry: spec.timeToLive?.attribute ?? null,
  };
}

export function tableSpecOf(
  name: string,
  { globalIndexes, expiry, ...common }: ReplicaSpec,
): TableSpec {
  return {
    ...common,
    name,
    deletionProtection: false,
    tags: [],
    ...(globalIndexes.length > 0 && {
      globalIndexes: globalIndexes.map((index) => ({ ...index, table: 0 })),
    }),
    ...(expiry !== null && { timeToLive: { attribute: expiry, id: 0 } }),
  };
}

export const tableName = text(/^[\w.-]{1,255}$/);
export const memberId = text(/^[\w/-]{1,100}$/);
const attributeName = text(/^.{1,1024}$/s);
const units = integer(0);
const tableClass = oneOf('STANDARD', 'STANDARD_INFREQUENT_ACCESS');
const key = record<KeyAttribute>({ name: attributeName, type: oneOf('S', 'N', 'B') });
const maximum = optional(
  record<{ read: number; write: number }>({ read: integer(-1), write: integer(-1) }),
);

const included = record<{ kind: 'INCLUDE'; names: readonly string[] }>({
  kind: oneOf('INCLUDE'),
  names: listOf(attributeName, 0, 100),
});
const whollyProjected = record<{ kind: 'ALL' | 'KEYS_ONLY' }>({ kind: oneOf('ALL', 'KEYS_ONLY') });
const projection: Shape<IndexProjection> = (value, place) =>
  (Object(value).kind === 'INCLUDE' ? included : whollyProjected)(value, place);

const vector = record<VectorSettings>({
  attribute: attributeName,
  dimensions: integer(1, DIMENSIONS_MAX),
  distance: oneOf('COSINE', 'EUCLIDEAN', 'DOT_PRODUCT'),
  filters: listOf(key, 0, 18),
});

const warm = record<NonNullable<IndexThroughput['warmThroughput']>>({
  read: optional(units),
  write: optional(units),
});

const anyIndex = record<SharedIndex>({
  name: tableName,
  vector: optional(vector),
  partitionKey: listOf(key, 0, 4),
  sortKey: listOf(key, 0, 4),
  projection,
  throughput: record<IndexThroughput>({
    readCapacity: units,
    writeCapacity: units,
    onDemandMaximum: maximum,
    warmThroughput: optional(warm),
  }),
});

const globalIndex = refine(anyIndex, 'an index whose keys suit its kind', (index) =>
  index.vector
    ? index.partitionKey.length <= 1 && index.sortKey.length === 0
    : index.partitionKey.length > 0,
);

const BILLING = {
  billingMode: oneOf('PROVISIONED', 'PAY_PER_REQUEST'),
  readCapacity: units,
  writeCapacity: units,
  onDemandMaximum: maximum,
};

export const replicaSpec = refine(
  record<ReplicaSpec>({
    ...BILLING,
    partitionKey: key,
    sortKey: optional(key),
    tableClass,
    localIndexes: optional(
      listOf(record<LocalIndexSpec>({ name: tableName, sortKey: key, projection }), 1, 5),
    ),
    // Regions that create indexes at the same time may together exceed the limit of the API.
    globalIndexes: listOf(globalIndex, 0, 100),
    stream: oneOf('NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES', 'KEYS_ONLY'),
    expiry: nullable(attributeName),
  }),
  'a table whose indexes have different names',
  ({ localIndexes = [], globalIndexes }) =>
    new Set([...localIndexes, ...globalIndexes].map(({ name }) => name)).size ===
    localIndexes.length + globalIndexes.length,
);

const billing = record<Pick<ReplicaSpec, keyof typeof BILLING>>(BILLING);
const READS = { readCapacity: optional(integer(1)), readMaximum: optional(integer(-1)) };
const override = record<ReplicaOverride>({
  ...READS,
  indexes: optional(listOf(record<IndexOverride>({ ...READS, name: tableName }), 1, 100)),
  tableClass: optional(tableClass),
  isProtected: optional(boolean),
  kmsKey: optional(text(/^.{1,2048}$/s)),
});
const setting = record<SharedSetting>({
  name: text(/^.{1,300}$/),
  stamp: integer(0, TIMESTAMP_MAX),
  value: text(/^.{1,200000}$/s),
});

export const sharedSetting: Shape<SharedSetting> = (given, place) => {
  const checked = setting(given, place);
  shapeOfSetting(checked.name, place)(parsedJson(checked.value, place), `${place}.value`);
  return checked;
};

function shapeOfSetting(name: string, place: string): Shape<unknown> {
  if (name === 'billing') return billing;
  if (name === 'encryption') return nullable(oneOf('AES256', 'KMS'));
  if (name === 'warm') return nullable(warm);
  if (name === 'class') return tableClass;
  if (name === 'expiry') return nullable(attributeName);
  if (name.startsWith('override/')) return override;
  if (!name.startsWith('index/')) throw new MalformedError(`${place} is an unknown setting`);
  return nullable(
    refine(
      globalIndex,
      'the index that the setting names',
      (index) => `index/${index.name}` === name,
    ),
  );
}
