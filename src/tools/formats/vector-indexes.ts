import type { DistanceFunction, KeyType, SecondaryIndex } from '../../state/item/index.ts';
import { type Members, membersOf, objectsOf } from './members.ts';

/** A member of `VectorIndexes` in the input of CreateTable or in the description of this table, as far as it decides which items fit. */
export function vectorIndexIn(table: Members, index: Members) {
  const definitions = objectsOf(table['AttributeDefinitions']);
  const attributesOf = (role: 'HASH' | 'INLINE_FILTER') =>
    objectsOf(index['SearchSchema'])
      .filter((element) => element['SearchSchemaElementType'] === role)
      .map(({ AttributeName: name }) => ({
        name: String(name),
        type: definitions.find((one) => one['AttributeName'] === name)?.[
          'AttributeType'
        ] as KeyType,
      }));
  return {
    id: 0,
    name: String(index['IndexName']),
    partition: attributesOf('HASH'),
    sort: [],
    projected: undefined,
    vector: {
      attribute: String(membersOf(index['VectorAttribute'])['AttributeName']),
      dimensions: Number(index['Dimensions']),
      distance: index['DistanceFunction'] as DistanceFunction,
      filters: attributesOf('INLINE_FILTER'),
    },
  } satisfies SecondaryIndex;
}

export function vectorIndexesOf(table: Members): ReturnType<typeof vectorIndexIn>[] {
  return objectsOf(table['VectorIndexes']).map((index) => vectorIndexIn(table, index));
}
