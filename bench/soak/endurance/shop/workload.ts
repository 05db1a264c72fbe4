import type { DynamoDB } from '@aws-sdk/client-dynamodb';
import type { ApiClient } from '../../../../src/tools/client/index.ts';
import type { Prng } from '../../../../test/support/prng.ts';
import type { Violations } from '../violations.ts';
import type { Ledger } from './ledger.ts';
import { type Item, keyOf, numeric } from './tables.ts';

const SEGMENTS = 4;

interface Page {
  readonly Items: Item[];
  readonly LastEvaluatedKey?: Item;
}

/** The parts that all workloads share. */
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

/** Reads a whole table or index in parallel segments, so that the nodes read while the caller checks a page. */
export async function* scan(
  api: ApiClient,
  TableName: string,
  more: object = {},
): AsyncIterable<Item> {
  const input = { TableName, ConsistentRead: !('IndexName' in more), ...more };
  const pending = new Map<number, Promise<Page & { readonly Segment: number }>>();
  const request = (Segment: number, ExclusiveStartKey?: Item) => {
    const page = api
      .call<Page>('Scan', { ...input, Segment, TotalSegments: SEGMENTS, ExclusiveStartKey })
      .then((response) => ({ ...response, Segment }));
    // The caller may stop before this page has arrived.
    page.catch(() => {});
    pending.set(Segment, page);
  };
  for (let segment = 0; segment < SEGMENTS; segment++) request(segment);
  while (pending.size > 0) {
    const { Segment, Items, LastEvaluatedKey } = await Promise.race(pending.values());
    pending.delete(Segment);
    if (LastEvaluatedKey) request(Segment, LastEvaluatedKey);
    yield* Items;
  }
}
