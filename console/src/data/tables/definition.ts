// The forms for a table and an index, and the requests that they make.
import type { DistanceFunction, KeyType } from '../../../../src/state/item/index.ts';
import { isOnDemand, type TableDescription } from './description.ts';

/** A sort key without a name is left out. */
export interface KeyDraft {
  readonly name: string;
  readonly type: KeyType;
}

export interface IndexDraft {
  readonly name: string;
  /** A local index has the partition key of its table. */
  readonly kind: 'global' | 'local';
  readonly partition: KeyDraft;
  readonly sort: KeyDraft;
  readonly projection: 'ALL' | 'KEYS_ONLY' | 'INCLUDE';
  /** Names between commas. */
  readonly included: string;
}

export interface VectorIndexDraft
  extends Pick<IndexDraft, 'name' | 'partition' | 'projection' | 'included'> {
  readonly attribute: string;
  readonly dimensions: string;
  readonly distance: DistanceFunction;
  readonly filters: readonly KeyDraft[];
}

export interface TableDraft {
  readonly name: string;
  readonly partition: KeyDraft;
  readonly sort: KeyDraft;
  readonly indexes: readonly IndexDraft[];
  readonly hasStream: boolean;
  readonly isProtected: boolean;
}

export const NO_KEY: KeyDraft = { name: '', type: 'S' };
const KEYED = { name: '', partition: NO_KEY, sort: NO_KEY };

export const NEW_INDEX: IndexDraft = { ...KEYED, kind: 'global', projection: 'ALL', included: '' };
export const NEW_VECTOR_INDEX: VectorIndexDraft = {
  ...NEW_INDEX,
  attribute: '',
  dimensions: '',
  distance: 'COSINE',
  filters: [],
};
export const NEW_TABLE: TableDraft = {
  ...KEYED,
  indexes: [],
  hasStream: false,
  isProtected: false,
};

/** The rule for the names of tables, indexes and backups. */
export const NAME_RULE = '3 to 255 letters, digits, dots, hyphens or underscores.';

export function isValidName(name: string): boolean {
  return /^[\w.-]{3,255}$/.test(name);
}

/** Returns an error for a field as soon as further typing cannot make the name valid. */
export function nameProblem(name: string): string | undefined {
  return isValidName(name.padEnd(3, 'x')) ? undefined : `A name has ${NAME_RULE}`;
}

/** Throws an Error that says what is wrong with the form. */
export function createTableInput(draft: TableDraft): object {
  checkName(draft.name, 'table');
  const indexes = draft.indexes.map((index) =>
    index.kind === 'local' ? { ...index, partition: draft.partition } : index,
  );
  const ofKind = (kind: IndexDraft['kind']) => {
    const found = indexes.filter((index) => index.kind === kind).map(indexInput);
    return found.length > 0 ? found : undefined;
  };
  return {
    TableName: draft.name,
    KeySchema: schemaOf(draft),
    AttributeDefinitions: definitionsOf([draft, ...indexes].flatMap(keysIn)),
    BillingMode: 'PAY_PER_REQUEST',
    GlobalSecondaryIndexes: ofKind('global'),
    LocalSecondaryIndexes: ofKind('local'),
    StreamSpecification: draft.hasStream
      ? { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' }
      : undefined,
    DeletionProtectionEnabled: draft.isProtected || undefined,
  };
}

/** The input of UpdateTable. An index of a provisioned table gets the same capacity. Throws like {@link createTableInput}. */
export function createIndexInput(table: TableDescription, index: IndexDraft): object {
  const { ReadCapacityUnits, WriteCapacityUnits } = table.ProvisionedThroughput;
  const capacity = isOnDemand(table) ? undefined : { ReadCapacityUnits, WriteCapacityUnits };
  return {
    TableName: table.TableName,
    GlobalSecondaryIndexUpdates: [
      { Create: { ...indexInput(index), ProvisionedThroughput: capacity } },
    ],
    AttributeDefinitions: definitionsOf([...definedIn(table), ...keysIn(index)]),
  };
}

/** The same for a vector index. */
export function createVectorIndexInput(table: TableDescription, index: VectorIndexDraft): object {
  checkName(index.name, 'index');
  const keys = [index.partition, ...index.filters].filter(({ name }) => name !== '');
  const schema = keys.map((key) => ({
    AttributeName: key.name,
    SearchSchemaElementType: key === index.partition ? 'HASH' : 'INLINE_FILTER',
  }));
  const Create = {
    IndexName: index.name,
    VectorAttribute: { AttributeName: index.attribute },
    Dimensions: Number(index.dimensions),
    DistanceFunction: index.distance,
    SearchSchema: schema.length > 0 ? schema : undefined,
    Projection: projectionOf(index),
  };
  return {
    TableName: table.TableName,
    VectorIndexUpdates: [{ Create }],
    AttributeDefinitions: definitionsOf([...definedIn(table), ...keys]),
  };
}

function definedIn({ AttributeDefinitions }: TableDescription): KeyDraft[] {
  return AttributeDefinitions.map((one) => ({ name: one.AttributeName, type: one.AttributeType }));
}

type Keyed = Pick<TableDraft, 'name' | 'partition' | 'sort'>;

function indexInput(index: IndexDraft): object {
  checkName(index.name, 'index');
  return { IndexName: index.name, KeySchema: schemaOf(index), Projection: projectionOf(index) };
}

export type ProjectionDraft = Pick<IndexDraft, 'projection' | 'included'>;

function projectionOf(index: ProjectionDraft): object {
  const included = index.included.split(',').map((name) => name.trim());
  return {
    ProjectionType: index.projection,
    NonKeyAttributes: index.projection === 'INCLUDE' ? included.filter(Boolean) : undefined,
  };
}

function checkName(name: string, kind: string): void {
  if (!isValidName(name)) throw new Error(`The ${kind} needs a name of ${NAME_RULE}`);
}

function keysIn({ partition, sort }: Keyed): KeyDraft[] {
  return sort.name === '' ? [partition] : [partition, sort];
}

function schemaOf(keyed: Keyed): object[] {
  if (keyed.partition.name === '') throw new Error(`${keyed.name} needs a partition key.`);
  return keysIn(keyed).map(({ name }, i) => ({
    AttributeName: name,
    KeyType: i === 0 ? 'HASH' : 'RANGE',
  }));
}

function definitionsOf(keys: readonly KeyDraft[]): object[] {
  const types = new Map<string, KeyType>();
  for (const { name, type } of keys) {
    if ((types.get(name) ?? type) !== type)
      throw new Error(`The attribute ${name} must have the same type in every key.`);
    types.set(name, type);
  }
  return [...types].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
}
