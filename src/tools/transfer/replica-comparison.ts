import { compareBytes } from '../../base/bytes/index.ts';
import { performance } from '../../platform/timers/index.ts';
import {
  encodeKeyValue,
  makeItemKey,
  parseAttributeValue,
  storageKey,
} from '../../state/item/index.ts';
import { type ApiClient, forEach, pause } from '../client/index.ts';
import { type Members, objectsOf } from '../formats/index.ts';
import { Table } from './table.ts';

/** The maximum number of keys that are kept to be read again. Further ones count as different at once. */
const SUSPECTS_MAX = 100_000;
const READS_IN_FLIGHT = 16;
const PAUSE_MS = 250;

export interface Comparison {
  /** The number of items in each region, as they were scanned. */
  readonly items: Readonly<Record<string, number>>;
  /** The number of keys for which the regions have never held the same. */
  readonly different: number;
  /** Some of them, or all. */
  readonly keys: readonly Members[];
}

interface ScannedItem {
  /** Decides the order in which Flotilla scans. */
  readonly place: Uint8Array;
  readonly key: Members;
  readonly text: string;
}

/**
 * Scans the replicas of a global table side by side, so that memory does not grow with the table. Keys that differ are read again until a
 * timeout, since their changes may be in flight.
 */
export async function compareReplicas(
  TableName: string,
  regions: ReadonlyMap<string, ApiClient>,
  timeoutMs: number,
): Promise<Comparison> {
  const apis = [...regions.values()];
  const tables = await Promise.all(
    Array.from(regions.keys(), (region) => describedReplica(TableName, region, regions)),
  );
  const names = tables[0]?.keyNames ?? [];
  const scans = await Promise.all(
    Array.from(regions, async ([region, api]) => {
      const rest = scanItems(api, TableName, names);
      return { region, rest, items: 0, head: (await rest.next()).value };
    }),
  );
  let suspects: Members[] = [];
  let unchecked = 0;
  for (;;) {
    const [first] = scans
      .flatMap(({ head }) => head ?? [])
      .sort((a, b) => compareBytes(a.place, b.place));
    if (!first) break;
    const holders = scans.filter(({ head }) => head && compareBytes(head.place, first.place) === 0);
    const isSame =
      holders.length === scans.length && holders.every(({ head }) => head?.text === first.text);
    if (!isSame && suspects.length < SUSPECTS_MAX) suspects.push(first.key);
    else if (!isSame) unchecked++;
    for (const scan of holders)
      Object.assign(scan, { items: scan.items + 1, head: (await scan.rest.next()).value });
  }
  for (const until = performance.now() + timeoutMs; suspects.length > 0; await pause(PAUSE_MS)) {
    suspects = await stillDifferent(apis, TableName, suspects);
    if (suspects.length === 0 || performance.now() >= until) break;
  }
  await Promise.all(tables.map((table) => table.checkSame()));
  const items = Object.fromEntries(scans.map(({ region, items: count }) => [region, count]));
  return { items, different: suspects.length + unchecked, keys: suspects };
}

/** Throws unless the table is the replica of this region, and has exactly the others. A table that was compared with itself would agree. */
async function describedReplica(
  TableName: string,
  region: string,
  regions: ReadonlyMap<string, ApiClient>,
): Promise<Table> {
  const replica = await Table.describe(regions.get(region) as ApiClient, TableName);
  const table = replica.description;
  const found = String(table['TableArn']).split(':')[3];
  if (found !== region) throw new Error(`the endpoint of ${region} leads to the region ${found}`);
  const listed = (names: readonly unknown[]) => names.toSorted().join(', ') || 'no other region';
  const own = listed(objectsOf(table['Replicas']).map(({ RegionName }) => RegionName));
  const others = listed([...regions.keys()].filter((name) => name !== region));
  if (own !== others)
    throw new Error(`${TableName} in ${region} is replicated with ${own}, and not with ${others}`);
  return replica;
}

async function* scanItems(
  api: ApiClient,
  TableName: string,
  names: readonly string[],
): AsyncGenerator<ScannedItem, undefined> {
  for await (const { Items } of api.pages<{ Items: Members[] }>('Scan', {
    TableName,
    ConsistentRead: true,
  })) {
    for (const item of Items) {
      const key = Object.fromEntries(names.map((name) => [name, item[name]]));
      yield { place: scanPositionOf(item, names), key, text: JSON.stringify(item) };
    }
  }
}

/** The place of a key in the order in which Flotilla scans. `names` are those of the table's key. */
export function scanPositionOf(item: Members, names: readonly string[]): Uint8Array {
  const [partition = new Uint8Array(0), sort] = names.map((name) => keyBytes(item[name]));
  return storageKey(0, makeItemKey(partition, sort));
}

function keyBytes(value: unknown): Uint8Array {
  const parsed = parseAttributeValue(value);
  if (!parsed.ok) throw new Error('a region has returned an item without its key');
  return encodeKeyValue(parsed.value);
}

async function stillDifferent(
  apis: readonly ApiClient[],
  TableName: string,
  keys: readonly Members[],
): Promise<Members[]> {
  const different = new Set<Members>();
  await forEach(keys, READS_IN_FLIGHT, async (Key) => {
    const found = await Promise.all(
      apis.map((api) => api.call('GetItem', { TableName, Key, ConsistentRead: true })),
    );
    if (new Set(found.map(({ Item }) => JSON.stringify(Item))).size > 1) different.add(Key);
  });
  return keys.filter((key) => different.has(key));
}
