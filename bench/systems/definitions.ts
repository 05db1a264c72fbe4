/** The parameters of CreateTable that several scenarios use. */

export const BOTH_IMAGES = {
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
};

export const stringAttributes = (...names: readonly string[]) =>
  names.map((AttributeName) => ({ AttributeName, AttributeType: 'S' as const }));

const keySchema = (hash: string, range?: string) => [
  { AttributeName: hash, KeyType: 'HASH' as const },
  ...(range ? [{ AttributeName: range, KeyType: 'RANGE' as const }] : []),
];

/** A table with the keys `pk` and `sk`, as the items of `shapes.ts` have them. */
export const DEFINITION = {
  AttributeDefinitions: stringAttributes('pk', 'sk'),
  KeySchema: keySchema('pk', 'sk'),
  BillingMode: 'PAY_PER_REQUEST',
};

/** A global index that projects everything. */
export function indexOn(hash: string, range?: string) {
  const Projection = { ProjectionType: 'ALL' as const };
  return { IndexName: `by-${hash}`, KeySchema: keySchema(hash, range), Projection };
}

export function keysOnlyIndexOn(hash: string) {
  return { ...indexOn(hash), Projection: { ProjectionType: 'KEYS_ONLY' as const } };
}

/** A table with the key `pk`, and a global index of keys only on each of these attributes. */
export function definitionOf(TableName: string, indexed: readonly string[] = []) {
  return {
    TableName,
    AttributeDefinitions: stringAttributes('pk', ...indexed),
    KeySchema: keySchema('pk'),
    BillingMode: 'PAY_PER_REQUEST' as const,
    ...(indexed.length > 0 && { GlobalSecondaryIndexes: indexed.map(keysOnlyIndexOn) }),
  };
}
