import {
  changesIndexes,
  GLOBAL_INDEXES_MAX,
  type GlobalIndexSpec,
  type IndexThroughput,
  type Table,
  type TableSpec,
  VECTOR_INDEXES_MAX,
} from '../../../state/controller/index.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import type { Decoded } from '../decode/shape.ts';
import { otherName } from '../decode/table-name.ts';
import { ApiError, invalidValue, validationError } from '../errors.ts';
import { definedBy, indexedAttributes } from '../key-attributes.ts';
import {
  type AttributeTypes,
  changedIndex,
  globalIndex,
  planGlobalIndex,
  planIndexThroughput,
} from './global-indexes.ts';
import { checkIndexes } from './index-projection.ts';
import {
  checkVectorIndexes,
  planVectorIndex,
  TOO_MANY_VECTOR_INDEXES,
  type VectorIndexParameter,
  vectorIndex,
} from './vector-indexes.ts';

/** The GlobalSecondaryIndexUpdates of UpdateTable. */
export const indexUpdates = list(
  structure('GlobalSecondaryIndexUpdate', {
    Update: optional(changedIndex),
    Create: optional(globalIndex),
    Delete: optional(
      structure('DeleteGlobalSecondaryIndexAction', { IndexName: required(otherName()) }),
    ),
  }),
);

/** The VectorIndexUpdates of UpdateTable. */
export const vectorIndexUpdates = list(
  structure('VectorIndexUpdate', {
    Create: optional(vectorIndex),
    Delete: optional(structure('DeleteVectorIndexAction', { IndexName: required(otherName()) })),
  }),
);

type Updates = Decoded<typeof indexUpdates>;
type VectorUpdates = Decoded<typeof vectorIndexUpdates>;

export interface IndexChanges {
  readonly create: GlobalIndexSpec | undefined;
  /** The name of the index that is deleted. */
  readonly remove: string | undefined;
  /** The new throughput of indexes by their names. */
  readonly throughput: Readonly<Record<string, IndexThroughput>>;
}

/** Checks what can be seen without the table. Throws an ApiError. */
export function checkIndexUpdates(updates: Updates, ofVectors: VectorUpdates): void {
  if (ofVectors.some(({ Create, Delete }) => !Create === !Delete))
    throw invalidValue('A VectorIndexUpdate must have exactly one of Create and Delete');
  const names = new Set<string>();
  for (const { Update, Create, Delete } of updates) {
    const actions = [Update, Create, Delete].filter((action) => action !== undefined);
    const name = actions[0]?.IndexName;
    if (name === undefined) {
      throw invalidValue(
        'One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, GlobalSecondaryIndexUpdate.Delete must not be null',
      );
    }
    if (actions.length > 1) {
      throw invalidValue(
        'Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object',
      );
    }
    if (names.has(name)) {
      throw invalidValue(
        `Only one global secondary index update per index is allowed simultaneously. Index: ${name}`,
      );
    }
    names.add(name);
  }
  if ([...updates, ...ofVectors].filter(({ Create, Delete }) => Create ?? Delete).length > 1)
    throw oneIndexAtATime();
}

/** `defined` has the attributes that the request defines. Throws an ApiError. */
export function planIndexChanges(
  updates: Updates,
  ofVectors: VectorUpdates,
  table: Table,
  defined: AttributeTypes | undefined,
  billingMode: TableSpec['billingMode'],
): IndexChanges {
  const { globalIndexes = [] } = table.spec;
  const existing = globalIndexes.filter(({ vector }) => !vector);
  const switches = billingMode !== table.spec.billingMode;
  const throughput: Record<string, IndexThroughput> = {};
  for (const { name, throughput: before } of existing) {
    const update = updates.find(({ Update }) => Update?.IndexName === name)?.Update;
    if (update?.ProvisionedThroughput && billingMode === 'PAY_PER_REQUEST') {
      throw invalidValue(
        `The only Updates for index: ${name} when TableThroughputMode is PAY_PER_REQUEST can be to OnDemandThroughput, WarmThroughput`,
      );
    }
    if (switches && billingMode === 'PROVISIONED' && !update?.ProvisionedThroughput) {
      throw invalidValue(`ProvisionedThroughput must be specified for index: ${name}`);
    }
    const rest = switches ? { readCapacity: 0, writeCapacity: 0 } : before;
    if (update ?? switches) {
      throughput[name] = planIndexThroughput(update ?? {}, billingMode, rest);
    }
  }
  const [create] = updates.flatMap(({ Create }) => Create ?? []);
  const [remove] = updates.flatMap(({ Delete }) => Delete ?? []);
  for (const { Update, Delete } of updates) {
    if (Update) requireIndex(table, Update.IndexName, 'update');
    if (Delete) requireIndex(table, Delete.IndexName, 'delete');
  }
  const { Create: newVector, Delete: oldVector } = ofVectors[0] ?? {};
  if (
    oldVector &&
    !globalIndexes.some(({ name, vector }) => vector && name === oldVector.IndexName)
  )
    throw indexNotFound(table.spec, oldVector.IndexName);
  if (globalIndexes.some(({ name, filled }) => filled && name === create?.IndexName))
    throw new ApiError(
      'ResourceInUseException',
      `Attempt to change a resource which is still in use: Index is being created.  Table: ${table.spec.name} Index: ${create?.IndexName}`,
    );
  if ((create ?? newVector) && changesIndexes(table.spec)) throw oneIndexAtATime();
  const added = create
    ? planNewIndex(create, table, defined, billingMode)
    : newVector && planNewVectorIndex(newVector, table, defined);
  checkVectorIndexes({
    ...table.spec,
    billingMode,
    globalIndexes: added ? [...globalIndexes, added] : globalIndexes,
  });
  return { create: added, remove: (remove ?? oldVector)?.IndexName, throughput };
}

/** Attributes that the table has defined already need not be defined again. */
function planNewVectorIndex(
  create: VectorIndexParameter,
  table: Table,
  defined: AttributeTypes = new Map(),
): GlobalIndexSpec {
  const others = otherIndexes(table, create.IndexName);
  if ((table.spec.globalIndexes ?? []).filter(({ vector }) => vector).length >= VECTOR_INDEXES_MAX)
    throw new ApiError(
      'LimitExceededException',
      `Subscriber limit exceeded: ${TOO_MANY_VECTOR_INDEXES}`,
    );
  const known = indexedAttributes(table).map(({ name, type }) => [name, type] as const);
  const spec = planVectorIndex(create, new Map([...known, ...defined]));
  refuseRedefinitions(spec, table);
  checkIndexes([...others, spec]);
  return spec;
}

/** The indexes beside a new one with this name. Throws ValidationException if one of them has it. */
function otherIndexes({ spec: { globalIndexes = [], localIndexes = [] } }: Table, name: string) {
  const others = [...globalIndexes, ...localIndexes];
  if (!others.some((index) => index.name === name)) return others;
  throw validationError('Attempting to create an index which already exists');
}

function planNewIndex(
  create: Decoded<typeof globalIndex>,
  table: Table,
  defined: AttributeTypes | undefined,
  billingMode: TableSpec['billingMode'],
): GlobalIndexSpec {
  const { IndexName: name, ProvisionedThroughput: units } = create;
  const others = otherIndexes(table, name);
  if (table.spec.globalIndexes?.filter(({ vector }) => !vector).length === GLOBAL_INDEXES_MAX) {
    throw new ApiError(
      'LimitExceededException',
      `Subscriber limit exceeded: GlobalSecondaryIndex count exceeds the per-table limit of ${GLOBAL_INDEXES_MAX}`,
    );
  }
  if (!defined) throw invalidValue(`AttributeDefinitions is not specified for index: ${name}`);
  if (billingMode === 'PROVISIONED' && !units) {
    throw invalidValue(
      `Both ReadCapacityUnits and WriteCapacityUnits must be specified for index: ${name}`,
    );
  }
  if (billingMode === 'PAY_PER_REQUEST' && units) {
    throw invalidValue(
      `Neither ReadCapacityUnits nor WriteCapacityUnits can be specified for index: ${name} when BillingMode is PAY_PER_REQUEST`,
    );
  }
  const throughput = planIndexThroughput(create, billingMode);
  const spec = { ...planGlobalIndex(create, defined), throughput };
  refuseRedefinitions(spec, table);
  checkIndexes([...others, spec]);
  return spec;
}

/** An attribute that is a key already cannot have another type in a new index. Other definitions are ignored. Throws ValidationException. */
function refuseRedefinitions(index: GlobalIndexSpec, table: Table): void {
  const defined = new Map(definedBy(index).map(({ name, type }) => [name, type]));
  for (const { name, type } of indexedAttributes(table)) {
    const wanted = defined.get(name) ?? type;
    if (wanted !== type) {
      throw invalidValue(
        `Attributes cannot be redefined. Attribute: ${name}, existing type: ${type}, new type: ${wanted}`,
      );
    }
  }
}

function requireIndex({ spec }: Table, name: string, action: 'delete' | 'update'): void {
  const global = spec.globalIndexes?.find((index) => index.name === name);
  if (global && !global.vector) return;
  if (global || spec.localIndexes?.some((index) => index.name === name)) {
    throw validationError(`Cannot ${action} an index that is not a GlobalSecondaryIndex: ${name}`);
  }
  throw indexNotFound(spec, name);
}

function indexNotFound(table: TableSpec, name: string): ApiError {
  return new ApiError(
    'ResourceNotFoundException',
    `Requested resource not found: Index ${name} for table ${table.name}`,
  );
}

function oneIndexAtATime(): ApiError {
  return new ApiError(
    'LimitExceededException',
    'Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table',
  );
}
