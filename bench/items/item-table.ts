import { statSync } from 'node:fs';
import { join } from 'node:path';
import { open } from 'lmdb';
import { ENVIRONMENT, RECORDS } from '../../src/platform/lmdb/options.ts';
import type { Cluster } from '../systems/cluster.ts';
import { DEFINITION } from '../systems/definitions.ts';
import { type Change, type Key, LARGE_TOTAL } from './items.ts';

const LOADERS = 16;
const PROJECTED = ['sk', 'status', 'total'] as const;
const PROJECTION = {
  ProjectionExpression: PROJECTED.map((name) => `#${name}`).join(', '),
  ExpressionAttributeNames: Object.fromEntries(PROJECTED.map((name) => [`#${name}`, name])),
};

/** The bytes of one node, without its logs, which do not grow with the data. */
export interface DiskUse {
  /** The keys and values. Only this does not depend on when flushes happened. */
  readonly records: number;
  /** The pages that hold records, with the free space inside them. */
  readonly pages: number;
  /** The files, which also have free pages. */
  readonly files: number;
}

/** The members that all reads of a table have. */
interface Source {
  readonly TableName: string;
  readonly IndexName?: string;
  readonly ConsistentRead?: boolean;
}

/** One table, or an index of it. Items are DynamoDB's JSON. Each request throws unless it has succeeded completely. */
export class ItemTable {
  readonly name: string;
  readonly cluster: Cluster;
  readonly #source: Source;

  constructor(cluster: Cluster, source: Source) {
    this.name = cluster.name;
    this.cluster = cluster;
    this.#source = source;
  }

  /** `more` replaces parts of the table's definition. */
  static async create(cluster: Cluster, TableName: string, more: object = {}): Promise<ItemTable> {
    await cluster.alter('CreateTable', TableName, { ...DEFINITION, ...more });
    return new ItemTable(cluster, { TableName });
  }

  get pids(): readonly number[] {
    return this.cluster.pids;
  }

  load(items: readonly string[]): Promise<void> {
    const { TableName } = this.#source;
    return this.cluster.client.fill(TableName, items.length, LOADERS, (i) => items[i] ?? '');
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

  update(change: Change): Promise<unknown> {
    return this.#send('UpdateItem', updateOf(change));
  }

  /** Returns whether the transaction has committed. It may be cancelled in a conflict with another one. */
  transact(changes: readonly Change[]): Promise<boolean> {
    const updates = changes.map((change) => ({ Update: { ...this.#source, ...updateOf(change) } }));
    return this.cluster.client.transact(updates);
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

  /** Reads the whole table, and returns the number of items that pass the filter. */
  scan(): Promise<number> {
    return this.cluster.client.count({
      ...this.#source,
      FilterExpression: '#total > :large',
      ExpressionAttributeNames: { '#total': 'total' },
      ExpressionAttributeValues: { ':large': { N: String(LARGE_TOTAL) } },
    });
  }

  /** Stops the nodes, so that they flush what they have in memory, and measures their data. */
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

function updateOf({ Key, status, updatedAt }: Change): object {
  return {
    Key,
    UpdateExpression: 'SET #status = :status, updatedAt = :at',
    ConditionExpression: 'attribute_exists(pk)',
    ExpressionAttributeNames: { '#status': 'status' },
    ExpressionAttributeValues: { ':status': { S: status }, ':at': { S: updatedAt } },
  };
}
