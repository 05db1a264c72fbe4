import {
  GLOBAL_INDEXES_MAX,
  type GlobalIndexSpec,
  type IndexThroughput,
  type KeyAttribute,
} from '../../../state/controller/index.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import type { Decoded } from '../decode/shape.ts';
import { otherName } from '../decode/table-name.ts';
import { invalidValue, validationError } from '../errors.ts';
import { checkWarmThroughput } from '../warm-throughput.ts';
import { planProjection, projection } from './index-projection.ts';
import { FIRST_NOT_HASH, keySchemaElement, requireDefined, SAME_KEY_NAMES } from './key-schema.ts';
import { planMaximum, settingsParameters } from './table-settings.ts';
import { planUnits, throughput } from './throughput.ts';

/** The largest number of attributes of each kind in the key of an index. */
const KEY_PARTS_MAX = 4;

/** The parameters that say what an index may consume. They are stored and shown, and have no effect. */
const throughputParameters = {
  ProvisionedThroughput: optional(throughput),
  OnDemandThroughput: settingsParameters.OnDemandThroughput,
  WarmThroughput: settingsParameters.WarmThroughput,
};

/** A global index in CreateTable, or a new one in UpdateTable. */
export const globalIndex = structure('GlobalSecondaryIndex', {
  IndexName: required(otherName()),
  KeySchema: required(list(keySchemaElement, { min: 1, max: 2 * KEY_PARTS_MAX })),
  Projection: required(projection),
  ...throughputParameters,
});

/** A change of a global index in UpdateTable. */
export const changedIndex = structure('UpdateGlobalSecondaryIndexAction', {
  IndexName: required(otherName()),
  ...throughputParameters,
});

type Parameter = Decoded<typeof globalIndex>;
type BillingMode = 'PROVISIONED' | 'PAY_PER_REQUEST';

/** The types of the defined attributes by their names. */
export type AttributeTypes = ReadonlyMap<string, KeyAttribute['type']>;

/** A new global index without its throughput. Throws ValidationException. */
export function planGlobalIndex(
  { IndexName: name, KeySchema: schema, Projection }: Parameter,
  types: AttributeTypes,
): Omit<GlobalIndexSpec, 'throughput'> {
  const keys = schema.map((element) => element.AttributeName);
  requireDefined(keys, types);
  const partition = schema.filter(({ KeyType }) => KeyType === 'HASH');
  const sort = schema.filter(({ KeyType }) => KeyType === 'RANGE');
  if (schema[0]?.KeyType !== 'HASH') throw validationError(FIRST_NOT_HASH);
  if (schema.slice(0, partition.length).some(({ KeyType }) => KeyType !== 'HASH')) {
    throw invalidValue(
      'All HASH key attributes must precede RANGE key attributes in the KeySchema',
    );
  }
  for (const [kind, { length }] of Object.entries({ HASH: partition, RANGE: sort })) {
    if (length <= KEY_PARTS_MAX) continue;
    throw invalidValue(
      `The KeySchema exceeds the maximum allowed number of ${kind} key attributes`,
    );
  }
  if (new Set(keys).size < keys.length) {
    throw validationError(
      keys.length === 2
        ? SAME_KEY_NAMES
        : 'The KeySchema contains multiple key attributes with the same name',
    );
  }
  const attribute = ({ AttributeName }: (typeof schema)[number]): KeyAttribute => ({
    name: AttributeName,
    type: types.get(AttributeName) ?? 'S',
  });
  return {
    name,
    // The controller chooses it.
    table: 0,
    partitionKey: partition.map(attribute),
    sortKey: sort.map(attribute),
    projection: planProjection(Projection),
  };
}

/** The throughput of the index according to the request. Units that it does not name are 0. */
export function planIndexThroughput(
  {
    IndexName,
    ProvisionedThroughput: units,
    OnDemandThroughput: maximum,
    WarmThroughput: warm,
  }: Partial<Pick<Parameter, 'IndexName' | keyof typeof throughputParameters>>,
  billingMode: BillingMode,
  before?: IndexThroughput,
): IndexThroughput {
  const warmThroughput = warm
    ? { read: warm.ReadUnitsPerSecond, write: warm.WriteUnitsPerSecond }
    : before?.warmThroughput;
  const onDemandMaximum = maximum
    ? planMaximum(maximum, billingMode, before?.onDemandMaximum)
    : before?.onDemandMaximum;
  const planned = {
    ...planUnits(units, before),
    ...(onDemandMaximum && { onDemandMaximum }),
    ...(warmThroughput && { warmThroughput }),
  };
  if (warm) checkWarmThroughput(`index ${IndexName}`, billingMode, planned, before);
  return planned;
}

/** The global indexes of a new table. Throws ValidationException. */
export function planGlobalIndexes(
  indexes: readonly Parameter[],
  types: AttributeTypes,
  billingMode: BillingMode,
): readonly GlobalIndexSpec[] {
  if (indexes.length === 0) throw invalidValue('List of GlobalSecondaryIndexes is empty');
  if (indexes.length > GLOBAL_INDEXES_MAX) {
    throw invalidValue(
      `GlobalSecondaryIndex count exceeds the per-table limit of ${GLOBAL_INDEXES_MAX}`,
    );
  }
  return indexes.map((index) => {
    const { IndexName: name, ProvisionedThroughput: units } = index;
    if (billingMode === 'PROVISIONED' && !units) {
      throw invalidValue(`ProvisionedThroughput is not specified for index: ${name}`);
    }
    if (billingMode === 'PAY_PER_REQUEST' && units) {
      throw invalidValue(
        `ProvisionedThroughput should not be specified for index: ${name} when BillingMode is PAY_PER_REQUEST`,
      );
    }
    return {
      ...planGlobalIndex(index, types),
      throughput: planIndexThroughput(index, billingMode),
    };
  });
}
