/**
 * The items as documents of a replica set. `_id` is the partition key followed by the sort key, so that a Query needs no second index.
 * Writes wait for the journals of a majority, and reads go to the primary.
 */

import type { Item, Value } from '../shapes.ts';
import { startReplicaSet } from '../systems/replica-set.ts';
import { type ItemStore, type Key, LARGE_TOTAL, PROJECTED } from './store.ts';

const writeConcern = { w: 'majority', j: true };

function plain(value: Value): unknown {
  if ('S' in value) return value.S;
  if ('N' in value) return Number(value.N);
  if ('B' in value) return Buffer.from(value.B, 'base64');
  if ('BOOL' in value) return value.BOOL;
  return 'L' in value ? value.L.map(plain) : fieldsOf(value.M);
}

function fieldsOf(item: Item): object {
  return Object.fromEntries(Object.entries(item).map(([name, value]) => [name, plain(value)]));
}

function idOf({ pk, sk }: Key): string {
  return `${pk.S}/${sk.S}`;
}

export function documentOf(json: string): { _id: string } {
  const { pk, sk, ...rest } = JSON.parse(json) as Item;
  return { _id: idOf({ pk, sk } as Key), ...fieldsOf(rest) };
}

/** Starts the servers, and returns a function that gives the store for a collection. */
export async function startMongoDbStores(
  directory: string,
  firstPort: number,
  isConsistent = false,
): Promise<(table: string) => ItemStore> {
  const { nodes, first } = await startReplicaSet(directory, firstPort);
  const admin = first.db('admin');
  const database = first.db('bench');

  async function write(command: object, count: number): Promise<void> {
    const answer = await database.command<{ n: number; writeConcernError?: object }>({
      ...command,
      writeConcern,
    });
    if (answer.n !== count || answer.writeConcernError)
      throw new Error(`MongoDB answered a write with ${JSON.stringify(answer)}`);
  }
  async function find(table: string, filter: object, more: object = {}): Promise<number> {
    type Found = { cursor: { id: unknown; firstBatch: readonly unknown[] } };
    const readConcern = { level: isConsistent ? 'linearizable' : 'local' };
    const command = { find: table, filter, batchSize: 2 ** 30, readConcern, ...more };
    const { cursor } = await database.command<Found>(command);
    if (String(cursor.id) !== '0') throw new Error('the result does not fit one answer of MongoDB');
    return cursor.firstBatch.length;
  }
  const projection = Object.fromEntries(PROJECTED.map((name) => [name === 'sk' ? '_id' : name, 1]));
  return (table) => ({
    name: 'MongoDB',
    pids: nodes.map(({ pid }) => pid ?? 0),
    writeBatch: (items) =>
      write({ insert: table, documents: items.map(documentOf), ordered: false }, items.length),
    put(item) {
      const u = documentOf(item);
      return write({ update: table, updates: [{ q: { _id: u._id }, u, upsert: true }] }, 1);
    },
    update(key, status, updatedAt) {
      const updates = [{ q: { _id: idOf(key) }, u: { $set: { status, updatedAt } } }];
      return write({ update: table, updates }, 1);
    },
    async get(key) {
      if ((await find(table, { _id: idOf(key) })) !== 1)
        throw new Error(`MongoDB lacks ${idOf(key)}`);
    },
    query: ({ pk }, isProjected) =>
      find(table, { _id: { $gt: `${pk.S}/`, $lt: `${pk.S}0` } }, isProjected ? { projection } : {}),
    scan: () => find(table, { total: { $gt: LARGE_TOTAL } }),
    async diskUse() {
      await admin.command({ fsync: 1 });
      type Sizes = { totalSize: number; freeStorageSize?: number };
      const { totalSize, freeStorageSize = 0 } = await database.command<Sizes>({
        collStats: table,
      });
      return { records: Number.NaN, pages: totalSize - freeStorageSize, files: totalSize };
    },
  });
}
