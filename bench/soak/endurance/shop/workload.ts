import type { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { ApiClient } from '../../../../src/tools/client/index.ts';
import type { Prng } from '../../../../test/support/prng.ts';
import type { Violations } from '../violations.ts';
import type { Ledger } from './ledger.ts';
import { type Item, keyOf, numeric } from './tables.ts';

/** What all workloads share. */
export interface Context {
  /** The client of the main region. */
  readonly client: DynamoDB;
  readonly random: Prng;
  readonly violations: Violations;
}

/** One call of the SDK. Undefined if none was sent, because its item is busy or nothing is due. */
export type Call = Promise<unknown> | undefined;

export function revise(client: DynamoDB, ledger: Ledger, id: number): Call {
  if (ledger.isBusy(id) || ledger.acknowledged.visible(id) === 0) return undefined;
  const revision = ledger.acknowledged.get(id) + 1;
  const changes = Object.entries(ledger.contents.changing(id, revision));
  return ledger.write(id, revision, () =>
    client.updateItem({
      TableName: ledger.contents.definition.TableName,
      Key: keyOf(id),
      UpdateExpression: `ADD revision :one SET ${changes.map(([name]) => `${name} = :${name}`)}`,
      ExpressionAttributeValues: {
        ':one': numeric(1),
        ...Object.fromEntries(changes.map(([name, value]) => [`:${name}`, value])),
      },
    }),
  );
}

export async function getItem(
  client: DynamoDB,
  TableName: string,
  id: number,
): Promise<Item | undefined> {
  return (await client.getItem({ TableName, Key: keyOf(id), ConsistentRead: true })).Item;
}

/** Reads a whole table or index, one page at a time. */
export async function* scan(
  api: ApiClient,
  TableName: string,
  more: object = {},
): AsyncIterable<Item> {
  const input = { TableName, ConsistentRead: !('IndexName' in more), ...more };
  for await (const page of api.pages<{ Items: Item[] }>('Scan', input)) yield* page.Items;
}
