/** The parameters of requests, and the values of items, that several rows have in common. */
import { randomBytes } from 'node:crypto';

export const NOISY = 'noisy';
/** Sizes are in DynamoDB's kilobytes. */
export const KB = 1024;

export interface TableShape {
  readonly hasSortKey?: boolean;
  /** The attributes that have a global index each. The index on `a` is named `by-a`. */
  readonly global?: readonly string[];
  /** The attributes that have a local index each, named in the same way. */
  readonly local?: readonly string[];
  readonly projection?: 'ALL' | 'KEYS_ONLY';
}

/** The parameters of CreateTable. The keys are `pk` and `sk`, and all keys are strings. */
export function tableOf(
  name: string,
  { hasSortKey = false, global = [], local = [], projection = 'ALL' }: TableShape,
): object {
  const keys = hasSortKey ? ['pk', 'sk'] : ['pk'];
  const schemaOf = (names: readonly string[]) =>
    names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
  const indexOf = (...names: string[]) => ({
    IndexName: `by-${names.at(-1)}`,
    KeySchema: schemaOf(names),
    Projection: { ProjectionType: projection },
  });
  return {
    TableName: name,
    AttributeDefinitions: [...keys, ...global, ...local].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: schemaOf(keys),
    BillingMode: 'PAY_PER_REQUEST',
    ...(global.length > 0 && { GlobalSecondaryIndexes: global.map((key) => indexOf(key)) }),
    ...(local.length > 0 && { LocalSecondaryIndexes: local.map((key) => indexOf('pk', key)) }),
  };
}

/** A random string of this many bytes. */
export function text(bytes: number): { readonly S: string } {
  return { S: randomBytes(bytes).toString('base64').slice(0, bytes) };
}

/** Gives each of these attributes the same string. */
export function attributes(names: readonly string[], value: string): object {
  return Object.fromEntries(names.map((name) => [name, { S: value }]));
}

/** By DynamoDB's rules: 6 bytes for the name, 1 for the element, 3 for the inner map, and 4 for its one element. */
const NESTED_MAP_BYTES = 14;

/** A map of small maps that has about this size. Two of the same size differ only in their `last` number. */
export function nestedMaps(bytes: number, last = 1): object {
  const count = Math.floor(bytes / NESTED_MAP_BYTES);
  const entries = Array.from({ length: count }, (_, i) => [
    `k${String(i).padStart(5, '0')}`,
    { M: { x: { N: `${i === count - 1 ? last : 1}` } } },
  ]);
  return { M: Object.fromEntries(entries) };
}

/** The parameters of an UpdateItem that adds 1 to the attribute `n` of an item of the noisy table. */
export function increment(key: string): object {
  return {
    TableName: NOISY,
    Key: { pk: { S: key } },
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  };
}

/** What the rows read from the response to a Query or a Scan. */
export interface Page {
  readonly Count: number;
  readonly Items?: readonly { readonly n?: { readonly N: string } }[];
  readonly LastEvaluatedKey?: object;
}
