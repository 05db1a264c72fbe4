import type { Condition } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import { parseCondition } from '../expression/condition.ts';
import type { Placeholders } from '../expression/placeholders.ts';
import { filterOf } from '../legacy/conditions.ts';
import type { ConditionalOperator, ConditionMap } from '../legacy/shapes.ts';
import { type Source, sourceKeys } from './source.ts';

interface FilterParameters {
  readonly FilterExpression: string | undefined;
  readonly ConditionalOperator?: ConditionalOperator | undefined;
}

export interface PlannedFilter {
  readonly condition: Condition | undefined;
  /** The top-level attribute names of all paths, and of those that reach into an attribute. */
  readonly heads: ReadonlySet<string>;
  readonly nestedHeads: ReadonlySet<string>;
}

/** The filter of a Query or Scan, from the parameter that has it. Throws ValidationException. */
export function planFilter(
  input: FilterParameters,
  legacyFilter: ConditionMap | undefined,
  placeholders: Placeholders,
): PlannedFilter {
  if (input.FilterExpression !== undefined) {
    return parseCondition('FilterExpression', input.FilterExpression, placeholders);
  }
  return {
    condition: filterOf(legacyFilter, input.ConditionalOperator),
    heads: new Set(legacyFilter?.keys()),
    nestedHeads: new Set(),
  };
}

/**
 * Refuses a filter on a key attribute of the table or the index in a Query, since the key condition
 * is for these. The message names `parameter`.
 */
export function refuseKeyFilter(
  source: Source,
  filter: PlannedFilter,
  parameter: 'Filter Expression' | 'QueryFilter',
): void {
  for (const { name } of sourceKeys(source)) {
    if (!filter.heads.has(name)) continue;
    throw validationError(
      `${parameter} can only contain non-primary key attributes: Primary key attribute: ${name}`,
    );
  }
}
