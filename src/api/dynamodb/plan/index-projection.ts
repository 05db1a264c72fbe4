import type { IndexProjection } from '../../../state/controller/index.ts';
import { list, optional, structure } from '../decode/collections.ts';
import { type Decoded, oneOf, string } from '../decode/shape.ts';
import { invalidValue } from '../errors.ts';

/** The number of projected attributes in all indexes of a table together. */
const PROJECTED_MAX = 100;

/** The Projection of an index. */
export const projection = structure('Projection', {
  ProjectionType: optional(oneOf('ALL', 'INCLUDE', 'KEYS_ONLY')),
  NonKeyAttributes: optional(list(string({ min: 1, max: 255 }), { min: 1, max: 20 })),
});

/** Throws ValidationException. */
export function planProjection(parameter: Decoded<typeof projection>): IndexProjection {
  const { ProjectionType: kind, NonKeyAttributes: names } = parameter;
  if (kind === undefined) throw invalidValue('Unknown ProjectionType: null');
  if (kind === 'INCLUDE') {
    if (names === undefined) {
      throw invalidValue('ProjectionType is INCLUDE, but NonKeyAttributes is not specified');
    }
    const twice = names.find((name, i) => names.indexOf(name) < i);
    if (twice !== undefined) throw invalidValue(`Duplicate element in NonKeyAttributes: ${twice}`);
    return { kind, names };
  }
  if (names === undefined) return { kind };
  throw invalidValue(`ProjectionType is ${kind}, but NonKeyAttributes is specified`);
}

/** Checks the constraints that span all indexes of a table. Throws ValidationException. */
export function checkIndexes(
  indexes: readonly { readonly name: string; readonly projection: IndexProjection }[],
): void {
  const names = new Set<string>();
  let projected = 0;
  for (const { name, projection: one } of indexes) {
    if (names.has(name)) throw invalidValue(`Duplicate index name: ${name}`);
    names.add(name);
    if (one.kind === 'INCLUDE') projected += one.names.length;
  }
  if (projected <= PROJECTED_MAX) return;
  throw invalidValue(
    `Number of NonKeyAttributes in all indexes exceeds per-table limit of ${PROJECTED_MAX}`,
  );
}
