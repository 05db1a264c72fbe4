/** A vector in the JSON of the API, as SearchVector has it. */
export const numbers = (...values: readonly (number | string)[]) =>
  values.map((value) => ({ N: String(value) }));

/** An index on the attribute `v`. `schema` has the role of each attribute of its SearchSchema. */
export function vectorIndex(IndexName: string, more: object = {}, schema: object = {}) {
  const SearchSchema = Object.entries(schema).map(([AttributeName, SearchSchemaElementType]) => ({
    AttributeName,
    SearchSchemaElementType,
  }));
  return {
    IndexName,
    VectorAttribute: { AttributeName: 'v' },
    Dimensions: 2,
    DistanceFunction: 'EUCLIDEAN' as const,
    Projection: { ProjectionType: 'ALL' as const },
    ...(SearchSchema.length > 0 && { SearchSchema }),
    ...more,
  };
}

/** A table with the key `id`. `types` has the further attributes that it defines. */
export function vectorTable(
  TableName: string,
  VectorIndexes: ReturnType<typeof vectorIndex>[],
  types: Readonly<Record<string, 'S' | 'N' | 'B'>> = {},
) {
  return {
    TableName,
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' as const }],
    AttributeDefinitions: Object.entries({ id: 'S' as const, ...types }).map(
      ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }),
    ),
    BillingMode: 'PAY_PER_REQUEST' as const,
    VectorIndexes,
  };
}
