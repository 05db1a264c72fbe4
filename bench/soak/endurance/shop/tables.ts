/** The tables of the shop. Apart from accounts, an item is a function of its id and revision, so that the oracles need no copy of it. */
import { createHash } from 'node:crypto';
import type { AttributeValue, CreateTableInput } from '@aws-sdk/client-dynamodb';
import { Prng } from '../../../../test/support/prng.ts';

export type Item = Record<string, AttributeValue>;

export interface Contents {
  readonly definition: CreateTableInput & { readonly TableName: string };
  /** The ids below this number are loaded, with revision 1. */
  readonly count: number;
  /** The attributes that no update changes. */
  fixed(id: number): Item;
  changing(id: number, revision: number): Item;
}

export type Catalog = Record<'orders' | 'accounts' | 'sessions' | 'products', Contents>;

export const OPENING_BALANCE = 1_000_000;
export const ORDERS_PER_CUSTOMER = 10;
export const VECTOR_INDEX = 'by-embedding';
const DIMENSIONS = 64;
/** The size of an order without its note. */
const ORDER_BYTES = 200;
/** A time to live in the year 2096. */
const DISTANT_EXPIRY = 4e9;

export const numeric = (value: number) => ({ N: `${value}` });
export const keyOf = (id: number) => ({ id: numeric(id) });
export const numberIn = (item: Item | undefined, name: string) => Number(item?.[name]?.N ?? 0);

export function itemOf(contents: Contents, id: number, revision: number): Item {
  return {
    ...keyOf(id),
    revision: numeric(revision),
    ...contents.fixed(id),
    ...contents.changing(id, revision),
  };
}

export function embeddingOf(id: number, revision: number): number[] {
  const random = new Prng(id + 1_000_003 * revision);
  return Array.from({ length: DIMENSIONS }, () => random.below(1000));
}

/** Every index has the revision, so that an outdated entry shows. */
export function indexOn(attribute: string) {
  return {
    IndexName: `by-${attribute}`,
    KeySchema: [{ AttributeName: attribute, KeyType: 'HASH' as const }],
    Projection: { ProjectionType: 'INCLUDE' as const, NonKeyAttributes: ['revision'] },
  };
}

export function definitionOf(TableName: string, ...indexed: string[]): Contents['definition'] {
  return {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: ['id', ...indexed].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'N',
    })),
    ...(indexed.length > 0 && { GlobalSecondaryIndexes: indexed.map(indexOn) }),
  };
}

export function catalogOf(gigabytes: number, orderBytes: number): Catalog {
  const orders = Math.ceil((gigabytes * 1e9) / orderBytes);
  const outputLength = Math.max(1, (orderBytes - ORDER_BYTES) >> 1);
  return {
    orders: {
      definition: definitionOf('orders', 'customer', 'depot'),
      count: orders,
      fixed: (id) => ({
        customer: numeric(Math.floor(id / ORDERS_PER_CUSTOMER)),
        ...(id % 10 === 0 && { coupon: numeric(id % 9973) }),
        positions: {
          L: [1, 2, 3, 4].map((i) => ({
            M: { article: { S: `article-${(id * i) % 9973}` }, quantity: numeric(i) },
          })),
        },
        note: { S: createHash('shake128', { outputLength }).update(`${id}`).digest('hex') },
      }),
      changing: (id, revision) => ({ depot: numeric((id + revision) % 1000) }),
    },
    accounts: {
      definition: definitionOf('accounts'),
      count: 500,
      fixed: () => ({}),
      changing: () => ({ balance: numeric(OPENING_BALANCE) }),
    },
    sessions: {
      definition: definitionOf('sessions'),
      count: 500,
      fixed: (id) => ({ customer: numeric(id) }),
      changing: (_, revision) => ({ expires: numeric(DISTANT_EXPIRY + revision) }),
    },
    products: {
      definition: {
        ...definitionOf('products'),
        VectorIndexes: [
          {
            IndexName: VECTOR_INDEX,
            VectorAttribute: { AttributeName: 'embedding' },
            Dimensions: DIMENSIONS,
            DistanceFunction: 'EUCLIDEAN',
            Projection: { ProjectionType: 'ALL' },
          },
        ],
      },
      count: Math.max(200, Math.ceil(orders / 50)),
      fixed: (id) => ({ title: { S: `article-${id}` } }),
      changing: (id, revision) => ({ embedding: { L: embeddingOf(id, revision).map(numeric) } }),
    },
  };
}
