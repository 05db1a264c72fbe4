import type { Condition, Path } from '../../../state/item/index.ts';

/** The top-level attribute names of these paths. */
export function topLevelNames(paths: readonly Path[]): ReadonlySet<string> {
  return new Set(paths.map(([head]) => head));
}

/** The top-level attribute names of those paths that reach into an attribute. */
export function topLevelNamesOfNested(paths: readonly Path[]): ReadonlySet<string> {
  return topLevelNames(paths.filter((path) => path.length > 1));
}

/** The conditions that all have to hold, with every AND within another one taken apart. */
export function conjunctsOf(condition: Condition | undefined): readonly Condition[] {
  if (condition?.kind !== 'and') return condition ? [condition] : [];
  return condition.terms.flatMap(conjunctsOf);
}

/** One condition for all of them; undefined if there are none. */
export function allOf(terms: readonly Condition[]): Condition | undefined {
  return terms.length > 1 ? { kind: 'and', terms } : terms[0];
}
