import { forEach } from '../client/index.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';
import type { CapacityLimit } from './capacity-limit.ts';
import type { Table } from './table.ts';

const BATCH_KEYS_MAX = 100;
const BATCHES_IN_FLIGHT = 4;

/** Where a segment of a scan resumes: after this key, or at one of its ends. */
export type Cursor = Members | 'start' | 'end';

export interface Page {
  readonly segment: number;
  readonly items: readonly Members[];
  /** The number of items before the filter. */
  readonly read: number;
  readonly next: Cursor;
}

/** The operation that reads a segment, and the members of its input that choose the segment. */
export type SegmentRead = readonly [operation: string, input: object];

export function startOfScan(segments: number): Cursor[] {
  return Array.from({ length: segments }, () => 'start');
}

/**
 * Scans a table with one segment for each cursor, and consistently unless `input` says otherwise. Each segment reads one page ahead.
 * With `queries`, each segment is one of these.
 */
export async function* pagesOf(
  table: Table,
  cursors: readonly Cursor[],
  input: object = {},
  limit?: CapacityLimit,
  queries?: readonly SegmentRead[],
): AsyncGenerator<Page> {
  const reading: Promise<Page>[] = [];
  const read = (cursor: Cursor, segment: number) => {
    if (cursor === 'end') return;
    const ExclusiveStartKey = cursor === 'start' ? undefined : cursor;
    const [operation, place] = queries?.[segment] ?? [
      'Scan',
      { Segment: segment, TotalSegments: cursors.length },
    ];
    const scan = (more?: object) =>
      table.call(operation, {
        ConsistentRead: true,
        ...input,
        ...place,
        ExclusiveStartKey,
        ...more,
      });
    const page = (limit ? limit.scan(scan) : scan()).then(
      ({ Items, ScannedCount, LastEvaluatedKey: last }): Page => ({
        segment,
        items: objectsOf(Items),
        read: Number(ScannedCount ?? 0),
        next: last ? membersOf(last) : 'end',
      }),
    );
    // An error is thrown when it is the turn of its page.
    page.catch(() => {});
    reading.push(page);
  };
  cursors.forEach(read);
  for (let next = reading.shift(); next; next = reading.shift()) {
    const page = await next;
    table.client.retries.stopping?.throwIfAborted();
    read(page.next, page.segment);
    // A caller may take the last page for the proof that it has seen the whole table.
    await (reading.length > 0 ? table.checkSameIfDue() : table.checkSame());
    yield page;
  }
}

export async function hasItems(table: Table): Promise<boolean> {
  for await (const { items } of pagesOf(table, startOfScan(1), { Limit: 1 }))
    if (items.length > 0) return true;
  return false;
}

/** The members of a read that returns only keys. */
export function onlyKeys({ keyNames }: Table): object {
  const ExpressionAttributeNames = Object.fromEntries(keyNames.map((name, i) => [`#k${i}`, name]));
  return {
    ExpressionAttributeNames,
    ProjectionExpression: Object.keys(ExpressionAttributeNames).join(','),
  };
}

/** Reads items consistently, by different keys as `Table.keyOf` gives them. `take` gets each key, with its item if there is one. */
export async function readEach(
  table: Table,
  keys: readonly string[],
  input: object,
  take: (found: ReadonlyMap<string, Members | undefined>) => void | Promise<void>,
  limit?: CapacityLimit,
): Promise<void> {
  const batches = Array.from({ length: Math.ceil(keys.length / BATCH_KEYS_MAX) }, (_, i) =>
    keys.slice(i * BATCH_KEYS_MAX, (i + 1) * BATCH_KEYS_MAX),
  );
  await forEach(batches, BATCHES_IN_FLIGHT, async (batch) => {
    let backoff = table.client.backoff();
    for (let left = batch; left.length > 0; ) {
      let asked = left;
      const get = (count: number, more?: object) => {
        asked = left.slice(0, count);
        const Keys = asked.map((key): unknown => JSON.parse(key));
        const RequestItems = { [table.name]: { ...input, Keys, ConsistentRead: true } };
        return table.client.call('BatchGetItem', { ...more, RequestItems });
      };
      const { Responses, UnprocessedKeys } = await (limit
        ? limit.batch(left.length, get)
        : get(left.length));
      const found = new Map<string, Members | undefined>(asked.map((key) => [key, undefined]));
      for (const item of objectsOf(membersOf(Responses)[table.name]))
        found.set(table.keyOf(item), item);
      for (const key of objectsOf(membersOf(membersOf(UnprocessedKeys)[table.name])['Keys']))
        found.delete(table.keyOf(key));
      left = left.filter((key) => !found.has(key));
      await take(found);
      if (found.size > 0) backoff = table.client.backoff();
      else if (!(await backoff.pause()))
        throw new Error(`the table ${table.name} throttles all reads`);
    }
  });
}
