// Requests that several data screens make.
import { ApiError, dynamodb, isTransient, newInvocationId } from '../api/index.ts';
import { inParallel } from './in-parallel.ts';
import type { TableDescription } from './tables/description.ts';
import { fromWire, type Item, toWire, type WireItem } from './values/wire.ts';

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 3_000;
/** Together, the pauses last about a minute. */
const ATTEMPTS_MAX = 25;
const BATCH_WRITES_MAX = 25;

export async function describeTable(name: string, signal?: AbortSignal): Promise<TableDescription> {
  type Output = { Table: TableDescription };
  return (await dynamodb<Output>('DescribeTable', { TableName: name }, { signal })).Table;
}

/** Reads an item consistently. */
export async function getItem(
  table: string,
  key: Item,
  signal?: AbortSignal,
): Promise<Item | undefined> {
  const input = { TableName: table, Key: toWire(key), ConsistentRead: true };
  const output = await dynamodb<{ Item?: WireItem }>('GetItem', input, { signal });
  return output.Item && fromWire(output.Item);
}

export async function listTables(signal: AbortSignal): Promise<string[]> {
  type Output = { TableNames: string[]; LastEvaluatedTableName?: string };
  const names: string[] = [];
  let after: string | undefined;
  do {
    const input = { ExclusiveStartTableName: after };
    const page = await dynamodb<Output>('ListTables', input, { signal });
    names.push(...page.TableNames);
    after = page.LastEvaluatedTableName;
  } while (after !== undefined);
  return names;
}

export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise<void>((resolve) => setTimeout(resolve, ms)).then(() =>
    signal?.throwIfAborted(),
  );
}

/** Repeats a request while the cluster is busy or away. Repeating it must do no harm. */
export async function patiently<T>(request: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (!isTransient(error) || attempt === ATTEMPTS_MAX) throw error;
    }
    await pause(Math.min(PAUSE_MS_MIN * 2 ** attempt, PAUSE_MS_MAX), signal);
  }
}

/** Sends the requests of BatchWriteItem, in no certain order. Their keys must differ. */
export async function writeAll(
  table: string,
  writes: readonly object[],
  signal?: AbortSignal,
): Promise<void> {
  type Output = { UnprocessedItems?: Record<string, object[]> };
  const send = async (batch: readonly object[]) => {
    for (let left = batch; left.length > 0; ) {
      // A repeated write must not undo what another client has written since the first attempt.
      const options = { signal, invocationId: newInvocationId() };
      left = await patiently(async () => {
        const input = { RequestItems: { [table]: left } };
        const output = await dynamodb<Output>('BatchWriteItem', input, options);
        const unprocessed = Object.values(output.UnprocessedItems ?? {}).flat();
        if (unprocessed.length < left.length) return unprocessed;
        throw new ApiError('ThrottlingException', 'The table throttles all writes.');
      }, signal);
    }
  };
  const batches = Array.from({ length: Math.ceil(writes.length / BATCH_WRITES_MAX) }, (_, i) =>
    writes.slice(i * BATCH_WRITES_MAX, (i + 1) * BATCH_WRITES_MAX),
  );
  await inParallel(batches, send);
}
