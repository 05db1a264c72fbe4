import { printable } from '../../base/bytes/index.ts';
import type { LargePartition } from '../../cluster/node/index.ts';
import {
  attributeMapText,
  BOUND_REST_BYTES_MAX,
  contains,
  encodeKeyValue,
  globalPartition,
  hashToHex,
  parseAttributeMap,
} from '../../state/item/index.ts';
import { type Finding, warning } from './finding.ts';

const SEGMENTS = 1_000_000;
/** In a table of a billion partition keys, a segment has a thousand others. */
const PAGES_MAX = 50;
const KEY_LENGTH_MAX = 200;
const MIB = 1024 * 1024;

/** `key` is there if the user may read it. */
export type NamedPartition = LargePartition & { readonly key?: string | undefined };

export interface ScanPage {
  readonly Items: readonly unknown[];
  readonly LastEvaluatedKey?: object;
}

/** Sends a Scan with the user's own rights. Undefined: it was refused or has failed. */
export type Scan = (input: object) => Promise<ScanPage | undefined>;

export function findingOfPartition(partition: NamedPartition): Finding {
  const { table, index, shard, group, items, bytes, segment, attributes, key } = partition;
  const owner = index === undefined ? table : `the index ${table}/${index}`;
  const hint =
    segment === undefined
      ? 'whose value needs the right to scan'
      : `that is in the Scan segment ${segment} of ${SEGMENTS}`;
  const which = key ?? `${attributes.join(', ')} ${hint}`;
  const remedy =
    index === undefined
      ? 'Delete its old items, or spread them over several keys, such as by a suffix.'
      : `An index splits within a key only where its entries differ in the first ${BOUND_REST_BYTES_MAX} bytes of their keys. Replace the index by one with shorter keys.`;
  return warning(
    `shard ${shard} of ${owner} cannot split: its ${items} items of ${Math.ceil(bytes / MIB)} MiB all have the partition key ${which}`,
    `Group ${group} stores them all, however many nodes there are. ${remedy} See "Hot partitions" in docs/data-modelling.md.`,
  );
}

/** Finds the value of the key, which the status does not reveal, among those of its segment. */
export async function withKey(partition: LargePartition, scan: Scan): Promise<NamedPartition> {
  const { table, index, segment, attributes } = partition;
  if (segment === undefined) return partition;
  const names = attributes.map((name, i) => [`#${i}`, name] as const);
  let start: object | undefined;
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const page = await scan({
      TableName: table,
      IndexName: index,
      Segment: segment,
      TotalSegments: SEGMENTS,
      ProjectionExpression: names.map(([placeholder]) => placeholder).join(', '),
      ExpressionAttributeNames: Object.fromEntries(names),
      ExclusiveStartKey: start,
    });
    for (const item of page?.Items ?? []) {
      const key = keyInShard(item, partition);
      if (key !== undefined) return { ...partition, key: escapeKey(key) };
    }
    start = page?.LastEvaluatedKey;
    if (!start) break;
  }
  return partition;
}

function keyInShard(item: unknown, partition: LargePartition): string | undefined {
  const { attributes, hashStart, hashEnd, endsInKey } = partition;
  const parsed = parseAttributeMap(item);
  if (!parsed.ok) return undefined;
  const values = attributes.flatMap((name) => parsed.value.get(name) ?? []);
  const hash = hashToHex(globalPartition(values.map(encodeKeyValue)).hash);
  const isInShard = contains({ hashStart, hashEnd }, hash) || (endsInKey && hash === hashEnd);
  return isInShard ? attributeMapText(parsed.value) : undefined;
}

/** Any client may have chosen the key, and it goes to a terminal. */
function escapeKey(key: string): string {
  const cut = key.length > KEY_LENGTH_MAX ? `${key.slice(0, KEY_LENGTH_MAX)}…` : key;
  return printable(cut);
}
