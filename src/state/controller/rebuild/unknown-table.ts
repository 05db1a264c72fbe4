import type { SecondaryIndex } from '../../item/index.ts';
import type {
  GlobalIndexSpec,
  IndexProjection,
  KeyAttribute,
  ShardRecord,
  Table,
  TableId,
  TableSpec,
} from '../types.ts';
import { type Copy, highest } from './holdings.ts';

// Only the controller stores the name and the settings of a table. If every map that had them is lost, the rest can be read from the
// groups: the keys from the items, and the indexes from the settings of the shards.

/** A record that fits no copy, so that all ranges of the table are taken from the copies. */
const UNKNOWN_SHARD: ShardRecord = {
  id: 0,
  hashStart: '0000000000000000',
  hashEnd: '',
  group: 0,
  movingTo: 0,
  home: 0,
  epoch: 0,
  state: 'serving',
  becomes: undefined,
  parents: [],
};

/** A placeholder for a key that no attribute matches. The items are still kept. */
const UNKNOWN_KEY: KeyAttribute = { name: 'unknown', type: 'B' };

/** Makes the record of a table from the copies of its shards, without its global indexes. */
export function tableFrom(
  id: TableId,
  name: string,
  copies: readonly Copy[],
  createdAt: number,
): Table {
  const found = copies.flatMap(({ keys }) => keys ?? []);
  const partitionKey = common(found.map(({ partition }) => partition))[0] ?? UNKNOWN_KEY;
  const sorts = found.flatMap(({ sort }) => (sort ? [sort] : []));
  const sortKey = common(sorts).find((key) => key.name !== partitionKey.name) ?? UNKNOWN_KEY;
  const keys = { partitionKey, sortKey: sorts.length > 0 ? sortKey : undefined };
  const local = highest(copies, ({ settings }) => settings.map)?.settings.localIndexes ?? [];
  const localIndexes = local.map((index) => ({
    name: index.name,
    sortKey: index.sort[0] ?? UNKNOWN_KEY,
    projection: projectionOf(index, keys),
  }));
  const spec: TableSpec = {
    name,
    ...keys,
    billingMode: 'PAY_PER_REQUEST',
    readCapacity: 0,
    writeCapacity: 0,
    deletionProtection: false,
    tableClass: 'STANDARD',
    tags: [],
    ...(localIndexes.length > 0 && { localIndexes }),
  };
  const uuid = `00000000-0000-4000-8000-${id.toString(16).padStart(12, '0')}`;
  return { id, spec, status: 'ACTIVE', createdAt, uuid, deletion: '', shards: [UNKNOWN_SHARD] };
}

/** Makes the specification of a global index from what the shards of its table know of it. */
export function globalIndexFrom(index: SecondaryIndex, table: TableSpec): GlobalIndexSpec {
  const { readCapacity, writeCapacity } = table;
  return {
    name: index.name,
    table: index.id,
    partitionKey: index.partition,
    sortKey: index.sort,
    projection: projectionOf(index, table),
    throughput: { readCapacity, writeCapacity },
    ...(index.vector && { vector: index.vector }),
  };
}

function projectionOf(
  { partition, sort, projected, vector }: SecondaryIndex,
  { partitionKey, sortKey }: Pick<TableSpec, 'partitionKey' | 'sortKey'>,
): IndexProjection {
  if (!projected) return { kind: 'ALL' };
  const keys = [partitionKey, sortKey, ...partition, ...sort, ...(vector?.filters ?? [])].map(
    (key) => key?.name,
  );
  const names = projected.filter((name) => !keys.includes(name) && name !== vector?.attribute);
  return names.length > 0 ? { kind: 'INCLUDE', names } : { kind: 'KEYS_ONLY' };
}

/** The attributes that all lists have. */
function common([first = [], ...others]: readonly (readonly KeyAttribute[])[]): KeyAttribute[] {
  return first.filter(({ name, type }) =>
    others.every((list) => list.some((key) => key.name === name && key.type === type)),
  );
}
