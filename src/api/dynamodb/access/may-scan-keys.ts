import { type ClusterMap, partitionKeyOf, type TableId } from '../../../state/controller/index.ts';
import { DEFAULT_ARN_SCOPE, EvaluationBudget } from '../../policy/index.ts';
import type { Call } from '../call.ts';
import { type CallerContext, isAuthorized } from './authorize.ts';
import { authorizePage } from './items.ts';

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
  const asking: CallerContext = {
    caller,
    source,
    access: { scope: 'tables', actions: ['Scan'] },
    arnScope: DEFAULT_ARN_SCOPE,
    returnConsumedCapacity: 'NONE',
    budget: new EvaluationBudget(),
    trail: undefined,
  };
  return isAuthorized(() =>
    authorizePage(asking, 'Scan', table, {
      // A vector index cannot be scanned, but its table has the same values.
      index: index?.vector ? undefined : index?.name,
      // An index without a partition key needs the right to whole items.
      projection: attributes.length > 0 ? attributes.map(({ name }) => [name]) : undefined,
    }),
  );
}
