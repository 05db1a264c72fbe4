/** Counts and checksums that do not depend on the order of the items. A checksum is the sum of the CRC-32 of each item or entry. */
import { crc32 } from 'node:zlib';
import type { Client } from '../../load/client.ts';
import { each } from '../../load/loops.ts';
import { indexNameOf, patiently } from '../operator.ts';
import { INDEXED, type Indexed, type Order } from './orders.ts';

const MODULUS = 2 ** 48;
const SEGMENTS = 24;
const SEGMENTS_AT_ONCE = 3;
const ITEMS = '"Items":[';
/** An item keeps the order of its attributes, and no value of an order has this text. */
const NEXT_ITEM = ',{"pk":';

/** The table, or the index on an attribute. */
export type Source = 'table' | Indexed;

export interface Digest {
  count: number;
  sum: number;
}

export type Digests = Record<Source, Digest>;

export const emptyDigest = (): Digest => ({ count: 0, sum: 0 });

function add(digest: Digest, text: string, sign = 1): void {
  digest.count += sign;
  digest.sum = (digest.sum + sign * crc32(text) + MODULUS) % MODULUS;
}

/** Adds an order to the digests of the table and its indexes. The sign -1 takes it out. */
export function addOrder(digests: Digests, order: Order, sign: 1 | -1 = 1): void {
  add(digests.table, order.json, sign);
  for (const name of INDEXED) add(digests[name], `${order.pk} ${order.sk} ${order[name]}`, sign);
}

/** Adds a response to Scan, and returns its LastEvaluatedKey. Parsing the items of the table would take longer than serving them. */
export function addPage(digest: Digest, source: Source, page: string): object | undefined {
  type Page = { Items: Record<string, { S: string } | undefined>[]; LastEvaluatedKey?: object };
  if (source !== 'table') {
    const { Items, LastEvaluatedKey } = JSON.parse(page) as Page;
    for (const entry of Items)
      add(digest, `${entry['pk']?.S} ${entry['sk']?.S} ${entry[source]?.S}`);
    return LastEvaluatedKey;
  }
  const [start, end] = [page.indexOf(ITEMS) + ITEMS.length, page.lastIndexOf(']')];
  for (let at = start; at < end; ) {
    const next = page.indexOf(NEXT_ITEM, at);
    const itemEnd = next < 0 ? end : next;
    add(digest, page.slice(at, itemEnd));
    at = itemEnd + 1;
  }
  return (JSON.parse(page.slice(0, start) + page.slice(end)) as Page).LastEvaluatedKey;
}

/** Reads a source with a parallel Scan. Each node reads from its own replicas, and another `turn` gives it other segments. */
export async function scanInto(
  digest: Digest,
  client: Client,
  TableName: string,
  source: Source,
  turn: number,
): Promise<void> {
  const from = source === 'table' ? { ConsistentRead: true } : { IndexName: indexNameOf(source) };
  await each(SEGMENTS, SEGMENTS_AT_ONCE, async (Segment) => {
    let ExclusiveStartKey: object | undefined;
    do {
      const request = JSON.stringify({
        TableName,
        ...from,
        Segment,
        TotalSegments: SEGMENTS,
        ExclusiveStartKey,
      });
      const page = await patiently(() => client.send('Scan', request, Segment + turn));
      ExclusiveStartKey = addPage(digest, source, page);
    } while (ExclusiveStartKey);
  });
}
