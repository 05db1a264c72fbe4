import { type Condition, mapPaths, type Path, pathsOf } from '../../../state/item/index.ts';
import { refuseUnprojectedFilter, type Source } from '../plan/source.ts';
import { conjunctsOf } from './condition-paths.ts';
import { keyOf, valuesFor } from './key-values.ts';

/** No attribute has an empty name, so nothing is ever at this path. */
const NOWHERE: Path = [''];

/**
 * The WHERE for a read of an index that lacks some attributes. If it fixes the partition key of the
 * index, conditions on these are refused. Otherwise they count as missing. Throws
 * ValidationException.
 */
export function whereOnIndex(where: Condition | undefined, source: Source): Condition | undefined {
  const { index } = source;
  const projected = index?.projected;
  if (where === undefined || index === undefined || projected === undefined) return where;
  const isLacking = ([head]: Path) => !projected.includes(head);
  const lacking = new Set(
    pathsOf(where)
      .filter(isLacking)
      .map(([head]) => head),
  );
  if (lacking.size === 0) return where;
  if (
    conjunctsOf(where).some((condition) => valuesFor(keyOf(source).partitionKey.name, condition))
  ) {
    refuseUnprojectedFilter(source, lacking);
  }
  return mapPaths(where, (path) => (isLacking(path) ? NOWHERE : path));
}
