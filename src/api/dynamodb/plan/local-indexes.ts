import type { KeyAttribute, LocalIndexSpec, TableSpec } from '../../../state/controller/index.ts';
import { list, required, structure } from '../decode/collections.ts';
import type { Decoded } from '../decode/shape.ts';
import { otherName } from '../decode/table-name.ts';
import { invalidValue, validationError } from '../errors.ts';
import { checkIndexes, planProjection, projection } from './index-projection.ts';
import {
  FIRST_NOT_HASH,
  keySchema,
  requireDefined,
  SAME_KEY_NAMES,
  SECOND_NOT_RANGE,
} from './key-schema.ts';

const INDEXES_MAX = 5;

export const localIndexes = list(
  structure('LocalSecondaryIndex', {
    IndexName: required(otherName()),
    KeySchema: required(keySchema),
    Projection: required(projection),
  }),
);

type Parameter = Decoded<typeof localIndexes>;

/** The key of the table, as far as it is known to be valid. */
type TableKey = Pick<TableSpec, 'partitionKey' | 'sortKey'>;

/** The local indexes of a new table. `types` has the defined attributes. Throws ValidationException. */
export function planLocalIndexes(
  indexes: Parameter,
  table: TableKey,
  types: ReadonlyMap<string, KeyAttribute['type']>,
): readonly LocalIndexSpec[] {
  if (indexes.length === 0) throw invalidValue('List of LocalSecondaryIndexes is empty');
  if (table.sortKey === undefined) {
    throw invalidValue(
      'Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex',
    );
  }
  const specs = indexes.map((index) => planIndex(index, table, types));
  checkIndexes(specs);
  if (specs.length > INDEXES_MAX) {
    throw invalidValue(`Number of LocalSecondaryIndexes exceeds per-table limit of ${INDEXES_MAX}`);
  }
  return specs;
}

function planIndex(
  { IndexName: name, KeySchema: schema, Projection }: Parameter[number],
  { partitionKey }: TableKey,
  types: ReadonlyMap<string, KeyAttribute['type']>,
): LocalIndexSpec {
  const keys = schema.map((element) => element.AttributeName);
  requireDefined(keys, types);
  const [first, second] = schema;
  if (first?.KeyType !== 'HASH') throw validationError(FIRST_NOT_HASH);
  if (second?.AttributeName === first.AttributeName) throw validationError(SAME_KEY_NAMES);
  if (second && second.KeyType !== 'RANGE') throw validationError(SECOND_NOT_RANGE);
  if (first.AttributeName !== partitionKey.name) {
    throw invalidValue(
      `Index KeySchema does not have the same leading hash key as table KeySchema for index: ${name}. ` +
        `index hash key: ${first.AttributeName}, table hash key: ${partitionKey.name}`,
    );
  }
  if (!second) throw invalidValue(`Index KeySchema does not have a range key for index: ${name}`);
  const type = types.get(second.AttributeName) ?? 'S';
  return {
    name,
    sortKey: { name: second.AttributeName, type },
    projection: planProjection(Projection),
  };
}
