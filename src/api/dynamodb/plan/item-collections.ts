import { toLatin1 } from '../../../base/bytes/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import {
  decodeKeyValue,
  encodeAttributeMap,
  type ItemKey,
  partitionPrefix,
  successor,
} from '../../../state/item/index.ts';
import type { Call } from '../call.ts';
import { JsonBody } from '../encode/body.ts';
import { NO_LIMIT, PAGE_BYTES_MAX } from './page-limits.ts';

export type ReturnItemCollectionMetrics = 'SIZE' | 'NONE';

const GIGABYTE = 1024 ** 3;

/** Only tables with local indexes have item collections. */
export function wantsCollections(
  asked: ReturnItemCollectionMetrics | undefined,
  { spec }: Table,
): boolean {
  return asked === 'SIZE' && (spec.localIndexes ?? []).length > 0;
}

/**
 * The JSON of an ItemCollectionMetrics: the items that have the partition key, in the table and its local indexes.
 * Undefined if they cannot be measured now, since the write has been done and must not fail for this.
 */
export async function itemCollection(
  call: Call,
  table: Table,
  key: ItemKey,
): Promise<Uint8Array | undefined> {
  const range = await sizeRange(call, table, key);
  if (!range) return undefined;
  const { name, type } = table.spec.partitionKey;
  const attributes = new Map([[name, decodeKeyValue(key.partition, type)]]);
  return new JsonBody()
    .raw('ItemCollectionKey', encodeAttributeMap(attributes))
    .member('SizeEstimateRangeGB', range)
    .finish();
}

/** The item collections that the writes have changed, by the names of their tables. */
export async function itemCollections(
  call: Call,
  asked: ReturnItemCollectionMetrics | undefined,
  writes: readonly { readonly table: Table; readonly tableName: string; readonly key: ItemKey }[],
): Promise<Uint8Array | undefined> {
  const byTable = new Map<string, Map<string, Promise<Uint8Array | undefined>>>();
  for (const { table, tableName, key } of writes) {
    if (!wantsCollections(asked, table)) continue;
    const ofTable = byTable.getOrInsert(tableName, new Map());
    const partition = toLatin1(key.partition);
    if (!ofTable.has(partition)) ofTable.set(partition, itemCollection(call, table, key));
  }
  if (byTable.size === 0) return undefined;
  const body = new JsonBody();
  for (const [name, ofTable] of byTable) {
    const measured = await Promise.all(ofTable.values());
    body.rawList(
      name,
      measured.filter((one) => one !== undefined),
    );
  }
  return body.finish();
}

/**
 * The size in GB, between two whole numbers. A collection that fits into one page is measured. A larger one has at
 * most the size of the table.
 */
async function sizeRange(
  { database }: Call,
  table: Table,
  key: ItemKey,
): Promise<readonly [least: number, most: number] | undefined> {
  const from = partitionPrefix(table.id, key);
  const page = await database.page(
    table,
    {
      from,
      to: successor(from),
      reverse: false,
      limit: NO_LIMIT,
      maxBytes: PAGE_BYTES_MAX,
      filter: undefined,
      projection: undefined,
      countOnly: true,
    },
    false,
  );
  if (page.kind !== 'page') return undefined;
  if (!page.lastKey) return [0, 1];
  const whole = await database.catalogue.tableStatistics(table);
  if (whole.kind !== 'statistics') return undefined;
  // Each index may have a copy of every item.
  const copies = 1 + (table.spec.localIndexes ?? []).length;
  return [0, Math.floor((whole.bytes * copies) / GIGABYTE) + 1];
}
