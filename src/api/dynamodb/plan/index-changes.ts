import {
  changesIndexes,
  GLOBAL_INDEXES_MAX,
  type GlobalIndexSpec,
  type IndexThroughput,
  type Table,
  type TableSpec,
} from '../../../state/controller/index.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import type { Decoded } from '../decode/shape.ts';
import { otherName } from '../decode/table-name.ts';
import { ApiError, invalidValue, validationError } from '../errors.ts';
import {
  type AttributeTypes,
  changedIndex,
  globalIndex,
  planGlobalIndex,
  planIndexThroughput,
} from './global-indexes.ts';
import { checkIndexes } from './index-projection.ts';
import { keyAttributes } from './key.ts';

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

type Updates = Decoded<typeof indexUpdates>;

export interface IndexChanges {
  readonly create: GlobalIndexSpec | undefined;
  /** The name of the index that is deleted. */
  readonly remove: string | undefined;
  /** The new throughput of indexes by their names. */
  readonly throughput: Readonly<Record<string, IndexThroughput>>;
}

/** Checks what can be seen without the table. Throws an ApiError. */
export function checkIndexUpdates(updates: Updates): void {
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
  if (updates.filter(({ Create, Delete }) => Create ?? Delete).length > 1) throw oneIndexAtATime();
}

/** `defined` has the attributes that the request defines. Throws an ApiError. */
export function planIndexChanges(
  updates: Updates,
  table: Table,
  defined: AttributeTypes | undefined,
  billingMode: TableSpec['billingMode'],
): IndexChanges {
  const existing = table.spec.globalIndexes ?? [];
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
  if (create && changesIndexes(table.spec)) throw oneIndexAtATime();
  return {
    create: create && planNewIndex(create, table, defined, billingMode),
    remove: remove?.IndexName,
    throughput,
  };
}

function planNewIndex(
  create: Decoded<typeof globalIndex>,
  table: Table,
  defined: AttributeTypes | undefined,
  billingMode: TableSpec['billingMode'],
): GlobalIndexSpec {
  const { IndexName: name, ProvisionedThroughput: units } = create;
  const { globalIndexes = [], localIndexes = [] } = table.spec;
  const others = [...globalIndexes, ...localIndexes];
  if (others.some((index) => index.name === name)) {
    throw validationError('Attempting to create an index which already exists');
  }
  if (globalIndexes.length === GLOBAL_INDEXES_MAX) {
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
  refuseRedefinitions(defined, table);
  const throughput = planIndexThroughput(create, billingMode);
  const spec = { ...planGlobalIndex(create, defined), throughput };
  checkIndexes([...others, spec]);
  return spec;
}

/** An attribute that is a key already cannot get another type. Throws ValidationException. */
function refuseRedefinitions(defined: AttributeTypes, table: Table): void {
  for (const { name, type } of indexedAttributes(table)) {
    const wanted = defined.get(name) ?? type;
    if (wanted !== type) {
      throw invalidValue(
        `Attributes cannot be redefined. Attribute: ${name}, existing type: ${type}, new type: ${wanted}`,
      );
    }
  }
}

/** The key attributes of the table and of all its indexes. */
export function indexedAttributes(table: Table) {
  const { localIndexes = [], globalIndexes = [] } = table.spec;
  return [
    ...keyAttributes(table),
    ...localIndexes.map(({ sortKey }) => sortKey),
    ...globalIndexes.flatMap(({ partitionKey, sortKey }) => [...partitionKey, ...sortKey]),
  ];
}

function requireIndex({ spec }: Table, name: string, action: 'delete' | 'update'): void {
  if (spec.globalIndexes?.some((index) => index.name === name)) return;
  if (spec.localIndexes?.some((index) => index.name === name)) {
    throw validationError(`Cannot ${action} an index that is not a GlobalSecondaryIndex: ${name}`);
  }
  throw new ApiError('ResourceNotFoundException', 'Requested resource not found');
}

function oneIndexAtATime(): ApiError {
  return new ApiError(
    'LimitExceededException',
    'Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table',
  );
}
