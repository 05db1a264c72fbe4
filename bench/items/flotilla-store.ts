import { join } from 'node:path';
import { sleep } from '../harness/proc.ts';
import { stop } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import { dataOf, type FlotillaOptions, NODES, startFlotilla } from '../systems/flotilla.ts';
import { bytesIn } from './files.ts';
import { type ItemStore, LARGE_TOTAL, PROJECTED } from './store.ts';

const THROTTLED_MS = 100;

interface Page {
  readonly Count: number;
  readonly LastEvaluatedKey?: object;
}

/** Requests go to the nodes in turn. */
export async function startFlotillaStore(
  settings: Settings,
  options: FlotillaOptions,
  ConsistentRead: boolean,
): Promise<ItemStore> {
  const { system, nodes } = await startFlotilla(settings, options, {
    AttributeDefinitions: [
      { AttributeName: 'pk', AttributeType: 'S' },
      { AttributeName: 'sk', AttributeType: 'S' },
    ],
    KeySchema: [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: 'sk', KeyType: 'RANGE' },
    ],
  });
  const TableName = settings.table;
  let turn = 0;
  async function call<Body>(operation: string, content: object): Promise<Body> {
    for (;;) {
      try {
        return await system.call<Body>(turn++ % NODES.length, operation, content);
      } catch (error) {
        if (!String(error).includes('ThrottlingException')) throw error;
        await sleep(THROTTLED_MS);
      }
    }
  }
  async function count(operation: string, content: object): Promise<number> {
    let [found, ExclusiveStartKey] = [0, undefined as object | undefined];
    do {
      const request = { TableName, ConsistentRead, ExclusiveStartKey, ...content };
      const page = await call<Page>(operation, request);
      found += page.Count;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey);
    return found;
  }
  return {
    name: system.name,
    pids: system.pids,
    async writeBatch(items) {
      let RequestItems: object = { [TableName]: items.map((Item) => ({ PutRequest: { Item } })) };
      for (;;) {
        const answer = await call<{ UnprocessedItems: object }>('BatchWriteItem', { RequestItems });
        RequestItems = answer.UnprocessedItems;
        if (Object.keys(RequestItems).length === 0) return;
        await sleep(THROTTLED_MS);
      }
    },
    put: (Item) => call('PutItem', { TableName, Item }),
    update: (Key, status, updatedAt) =>
      call('UpdateItem', {
        TableName,
        Key,
        UpdateExpression: 'SET #status = :status, updatedAt = :at',
        ExpressionAttributeNames: { '#status': 'status' },
        ExpressionAttributeValues: { ':status': { S: status }, ':at': { S: updatedAt } },
      }),
    async get(Key) {
      const { Item } = await call<{ Item?: object }>('GetItem', { TableName, Key, ConsistentRead });
      if (!Item) throw new Error(`${system.name} lacks ${JSON.stringify(Key)}`);
    },
    query: ({ pk }, isProjected) =>
      count('Query', {
        KeyConditionExpression: 'pk = :pk',
        ExpressionAttributeValues: { ':pk': pk },
        ...(isProjected && {
          ProjectionExpression: PROJECTED.map((name) => `#${name}`).join(', '),
          ExpressionAttributeNames: Object.fromEntries(PROJECTED.map((name) => [`#${name}`, name])),
        }),
      }),
    scan: () =>
      count('Scan', {
        FilterExpression: '#total > :large',
        ExpressionAttributeNames: { '#total': 'total' },
        ExpressionAttributeValues: { ':large': { N: String(LARGE_TOTAL) } },
      }),
    async close() {
      await Promise.all(nodes.map((node) => stop(node)));
      const mean = (part: string) =>
        NODES.map((i) =>
          bytesIn(join(dataOf(i, settings.directory, options.firstPort), part)),
        ).reduce((sum, bytes) => sum + bytes / NODES.length, 0);
      return { engine: mean('engine'), log: mean('log') };
    },
  };
}
