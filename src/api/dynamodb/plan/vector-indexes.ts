import {
  type GlobalIndexSpec,
  type KeyAttribute,
  type TableSpec,
  VECTOR_INDEXES_MAX,
} from '../../../state/controller/index.ts';
import { DIMENSIONS_MAX, DISTANCE_FUNCTIONS } from '../../../state/item/index.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { type Decoded, long, oneOf } from '../decode/shape.ts';
import { otherName } from '../decode/table-name.ts';
import { invalidValue } from '../errors.ts';
import { definedBy } from '../key-attributes.ts';
import type { AttributeTypes } from './global-indexes.ts';
import { planProjection, projection } from './index-projection.ts';
import { attributeName } from './key-schema.ts';

const FILTERS_MAX = 18;

/** A vector index in CreateTable, ImportTable or a restore, or a new one in UpdateTable. */
export const vectorIndex = structure('VectorIndex', {
  IndexName: required(otherName()),
  VectorAttribute: required(
    structure('VectorAttributeDefinition', { AttributeName: required(attributeName) }),
  ),
  SearchSchema: optional(
    list(
      structure('SearchSchemaElement', {
        AttributeName: required(attributeName),
        SearchSchemaElementType: required(oneOf('HASH', 'INLINE_FILTER')),
      }),
    ),
  ),
  Projection: required(projection),
  Dimensions: required(long({ min: 1 })),
  DistanceFunction: required(oneOf(...DISTANCE_FUNCTIONS)),
});

export type VectorIndexParameter = Decoded<typeof vectorIndex>;

/** Throws ValidationException. */
export function planVectorIndex(
  given: VectorIndexParameter,
  types: AttributeTypes,
): GlobalIndexSpec {
  const { IndexName: name, SearchSchema: schema = [], Dimensions: dimensions } = given;
  if (dimensions > DIMENSIONS_MAX)
    throw invalidValue(`Number of dimensions must be between 1 and ${DIMENSIONS_MAX} inclusive.`);
  const attributesOf = (kind: 'HASH' | 'INLINE_FILTER', max: number): KeyAttribute[] => {
    const elements = schema.filter((one) => one.SearchSchemaElementType === kind);
    if (elements.length > max)
      throw invalidValue(
        `The SearchSchema of ${name} has ${elements.length} ${kind} attributes, and may have ${max}`,
      );
    return elements.map(({ AttributeName }) => {
      const type = types.get(AttributeName);
      if (type) return { name: AttributeName, type };
      throw invalidValue('One element in SearchSchema is not defined in attribute definitions');
    });
  };
  const partitionKey = attributesOf('HASH', 1);
  const filters = attributesOf('INLINE_FILTER', FILTERS_MAX);
  if (new Set(schema.map(({ AttributeName }) => AttributeName)).size < schema.length)
    throw invalidValue(`The SearchSchema of ${name} has an attribute twice`);
  const { AttributeName: attribute } = given.VectorAttribute;
  return {
    name,
    // The controller chooses it.
    table: 0,
    partitionKey,
    sortKey: [],
    projection: planProjection(given.Projection),
    throughput: { readCapacity: 0, writeCapacity: 0 },
    vector: { attribute, dimensions, distance: given.DistanceFunction, filters },
  };
}

export const TOO_MANY_VECTOR_INDEXES = `VectorIndex count exceeds the per-table limit of ${VECTOR_INDEXES_MAX}`;

/** Checks the vector indexes of a table against each other, and against the rest of it. Throws ValidationException. */
export function checkVectorIndexes(
  spec: Pick<
    TableSpec,
    'billingMode' | 'partitionKey' | 'sortKey' | 'localIndexes' | 'globalIndexes'
  >,
): void {
  const { localIndexes = [], globalIndexes = [] } = spec;
  const vectors = globalIndexes.flatMap(({ vector }) => vector ?? []);
  if (vectors.length === 0) return;
  if (spec.billingMode !== 'PAY_PER_REQUEST')
    throw invalidValue('Vector indexes are only supported for PAY_PER_REQUEST tables');
  if (vectors.length > VECTOR_INDEXES_MAX) throw invalidValue(TOO_MANY_VECTOR_INDEXES);
  const scalars = [
    spec.partitionKey,
    spec.sortKey,
    ...localIndexes.map(({ sortKey }) => sortKey),
    ...globalIndexes.flatMap(definedBy),
  ];
  for (const { attribute, dimensions } of vectors) {
    const conflict = `Conflicting attribute definition for '${attribute}'.`;
    if (scalars.some((key) => key?.name === attribute))
      throw invalidValue(`${conflict} A vector attribute cannot be a key or in a SearchSchema.`);
    if (vectors.some((other) => other.attribute === attribute && other.dimensions !== dimensions))
      throw invalidValue(
        `${conflict} All VectorIndexes on the same vector attribute must use the same dimensions.`,
      );
  }
}
