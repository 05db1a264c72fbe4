import { statSync } from 'node:fs';
import { join } from 'node:path';
import { open } from 'lmdb';
import { ENVIRONMENT, RECORDS } from '../../src/platform/lmdb/options.ts';
import type { Cluster } from '../systems/cluster.ts';
import { type DiskUse, type ItemStore, type Key, LARGE_TOTAL, PROJECTED } from './store.ts';

export const BOTH_IMAGES = {
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
};

const PROJECTION = {
  ProjectionExpression: PROJECTED.map((name) => `#${name}`).join(', '),
  ExpressionAttributeNames: Object.fromEntries(PROJECTED.map((name) => [`#${name}`, name])),
};

export const stringAttributes = (...names: readonly string[]) =>
  names.map((AttributeName) => ({ AttributeName, AttributeType: 'S' }));

const keySchema = (hash: string, range: string) => [
  { AttributeName: hash, KeyType: 'HASH' },
  { AttributeName: range, KeyType: 'RANGE' },
];

export const DEFINITION = {
  AttributeDefinitions: stringAttributes('pk', 'sk'),
  KeySchema: keySchema('pk', 'sk'),
  BillingMode: 'PAY_PER_REQUEST',
};

/** A global index that projects everything. */
export function indexOn(hash: string, range: string) {
  return {
    IndexName: `by-${hash}`,
    KeySchema: keySchema(hash, range),
    Projection: { ProjectionType: 'ALL' },
  };
}

/** The members that all reads of a store have. */
interface Source {
  readonly TableName: string;
  readonly IndexName?: string;
  readonly ConsistentRead?: boolean;
}

export class FlotillaStore implements ItemStore {
  readonly name: string;
  readonly cluster: Cluster;
  readonly #source: Source;

  constructor(cluster: Cluster, source: Source) {
    this.name = cluster.name;
    this.cluster = cluster;
    this.#source = source;
  }

  /** `more` replaces parts of the table's definition. */
  static async create(
    cluster: Cluster,
    TableName: string,
    more: object = {},
  ): Promise<FlotillaStore> {
    await cluster.alter('CreateTable', TableName, { ...DEFINITION, ...more });
    return new FlotillaStore(cluster, { TableName });
  }

  get pids(): readonly number[] {
    return this.cluster.pids;
  }

  writeBatch(items: readonly string[]): Promise<void> {
    return this.cluster.client.writeBatch(this.#source.TableName, items);
  }

  put(item: string, node?: number): Promise<unknown> {
    return this.cluster.client.send(
      'PutItem',
      `{"TableName":"${this.#source.TableName}","Item":${item}}`,
      node,
    );
  }

  update(Key: Key, status: string, updatedAt: string): Promise<unknown> {
    return this.#send('UpdateItem', {
      Key,
      UpdateExpression: 'SET #status = :status, updatedAt = :at',
      ExpressionAttributeNames: { '#status': 'status' },
      ExpressionAttributeValues: { ':status': { S: status }, ':at': { S: updatedAt } },
    });
  }

  async get(Key: Key): Promise<void> {
    const response = await this.#send('GetItem', { Key });
    if (!response.includes(Key.sk.S)) throw new Error(`${this.name} lacks ${JSON.stringify(Key)}`);
  }

  /** The page is not parsed, which would take longer than serving it. */
  async query({ pk }: Key, isProjected: boolean): Promise<number> {
    const page = await this.#send('Query', {
      KeyConditionExpression: 'pk = :pk',
      ExpressionAttributeValues: { ':pk': pk },
      ...(isProjected && PROJECTION),
    });
    return Number(/"Count":(\d+)/.exec(page.slice(0, 100) + page.slice(-100))?.[1]);
  }

  async scan(): Promise<number> {
    let [found, ExclusiveStartKey] = [0, undefined as object | undefined];
    do {
      const response = await this.#send('Scan', {
        FilterExpression: '#total > :large',
        ExpressionAttributeNames: { '#total': 'total' },
        ExpressionAttributeValues: { ':large': { N: String(LARGE_TOTAL) } },
        ExclusiveStartKey,
      });
      const page = JSON.parse(response) as { Count: number; LastEvaluatedKey?: object };
      found += page.Count;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey);
    return found;
  }

  async diskUse(): Promise<DiskUse> {
    await this.cluster.stop();
    const path = join(this.cluster.nodes[0]?.directory ?? '', 'engine');
    const root = open({ ...ENVIRONMENT, path, readOnly: true });
    const database = root.openDB<Buffer, Buffer>(RECORDS);
    let records = 0;
    for (const { key, value } of database.getRange()) records += key.length + value.length;
    const stats = database.getStats() as Record<
      'treeBranchPageCount' | 'treeLeafPageCount' | 'overflowPages',
      number
    >;
    await root.close();
    const pages = stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages;
    return {
      records,
      pages: pages * ENVIRONMENT.pageSize,
      files: statSync(join(path, 'data.mdb')).size,
    };
  }

  #send(operation: string, content: object): Promise<string> {
    return this.cluster.client.send(operation, JSON.stringify({ ...this.#source, ...content }));
  }
}
