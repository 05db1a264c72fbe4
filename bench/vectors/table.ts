import type { Cluster } from '../systems/cluster.ts';
import { type DataSet, TOP_K } from './data-sets.ts';

export const VECTOR_TABLE = 'vectors';
const IndexName = 'by-vector';

/** The numbers have nine decimal places, as the APIs of embedding models return them. */
export function listOf(vector: Float32Array): string {
  return `[${Array.from(vector, (value) => `{"N":"${Math.round(1e9 * value) / 1e9}"}`).join()}]`;
}

export function itemWith(id: number, list: string): string {
  return `{"id":{"N":"${id}"},"v":{"L":${list}}}`;
}

export function searchOf(query: Float32Array): string {
  return `{"TableName":"${VECTOR_TABLE}","IndexName":"${IndexName}","TopK":${TOP_K},"SearchVector":${listOf(query)}}`;
}

export function createVectorTable(cluster: Cluster, { dimensions }: DataSet): Promise<void> {
  const index = {
    IndexName,
    VectorAttribute: { AttributeName: 'v' },
    Dimensions: dimensions,
    DistanceFunction: 'COSINE',
    Projection: { ProjectionType: 'KEYS_ONLY' },
  };
  return cluster.alter('CreateTable', VECTOR_TABLE, {
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
    VectorIndexes: [index],
  });
}
