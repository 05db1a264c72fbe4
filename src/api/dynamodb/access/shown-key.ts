import { type ClusterMap, recordWith, type TableId } from '../../../state/controller/index.ts';
import { attributeMapText, decodeKeyValue, partitionValues } from '../../../state/item/index.ts';
import { DEFAULT_PLACE, EvaluationBudget } from '../../policy/index.ts';
import type { Call } from '../call.ts';
import { ApiError } from '../errors.ts';
import type { Asking } from './authorize.ts';
import { authorizePage } from './items.ts';

/** The base table, the index and the attributes of the partition key, by the id of a table or global index. */
function partitionKeyOf({ tables }: ClusterMap, id: TableId) {
  const table = recordWith(tables, recordWith(tables, id)?.indexOf ?? id);
  const index = table?.spec.globalIndexes?.find((one) => one.table === id);
  const attributes = table?.id === id ? [table.spec.partitionKey] : (index?.partitionKey ?? []);
  return { table, index, attributes };
}

/**
 * Whether the caller could get the partition keys of a table or global index by a Scan that projects only them (O10). A caller whom a
 * condition limits to some partition keys may not scan.
 */
export function mayScanKeys(
  { caller, source }: Pick<Call, 'caller' | 'source'>,
  map: ClusterMap,
  id: TableId,
): boolean {
  const { table, index, attributes } = partitionKeyOf(map, id);
  if (!table) return false;
  const asking: Asking = {
    caller,
    source,
    access: { scope: 'tables', actions: ['Scan'] },
    place: DEFAULT_PLACE,
    returnConsumedCapacity: 'NONE',
    budget: new EvaluationBudget(),
    trail: undefined,
  };
  try {
    authorizePage(asking, 'Scan', table, {
      // A vector index cannot be scanned, but its table has the same values.
      index: index?.vector ? undefined : index?.name,
      // One without a partition key needs the right to whole items.
      projection: attributes.length > 0 ? attributes.map(({ name }) => [name]) : undefined,
    });
    return true;
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

/** The JSON of an encoded partition key of a table or global index. */
export function shownKey(map: ClusterMap, id: TableId, key: Uint8Array): string | undefined {
  const { attributes } = partitionKeyOf(map, id);
  if (attributes.length === 0 || key.length === 0) return undefined;
  const values = partitionValues(key, attributes.length);
  return attributeMapText(
    new Map(
      attributes.map(({ name, type }, i) => [name, decodeKeyValue(values[i] as Uint8Array, type)]),
    ),
  );
}
