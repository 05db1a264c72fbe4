import { type Condition, mapPaths, type Path, pathsOf } from '../../../state/item/index.ts';
import { conjunctsOf, topLevelNames } from '../expression/condition-paths.ts';
import { refuseUnprojectedFilter, type Source } from '../plan/source.ts';
import type { KeyRead } from './key-reads.ts';
import { keyOf, valuesFor } from './key-values.ts';

/** No attribute has an empty name, so nothing is ever at this path. */
const NOWHERE: Path = [''];

/**
 * Refuses conditions on attributes that an index lacks, if the WHERE fixes its partition key once for all. Throws ValidationException.
 */
export function refuseLacking(where: Condition | undefined, source: Source): void {
  if (!where || !source.index?.projected) return;
  const { name } = keyOf(source).partitionKey;
  if (conjunctsOf(where).some((condition) => valuesFor(name, condition)))
    refuseUnprojectedFilter(source, topLevelNames(pathsOf(where)));
}

/** Whether the index has all attributes of the read's filter. */
export function isProjected({ filter }: KeyRead, { index }: Source): boolean {
  return filter.heads.values().every((head) => index?.projected?.includes(head) ?? true);
}

/** The filter for a scan of an index, in which the attributes that it lacks count as missing. */
export function whereOnIndex(
  where: Condition | undefined,
  { index }: Source,
): Condition | undefined {
  const projected = index?.projected;
  if (where === undefined || projected === undefined) return where;
  return mapPaths(where, (path) => (projected.includes(path[0]) ? path : NOWHERE));
}
