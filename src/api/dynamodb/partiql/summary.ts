import {
  type AttributeValue,
  type Condition,
  type Item,
  parseAttributeValue,
  pathsOf,
} from '../../../state/item/index.ts';
import { ApiError } from '../errors.ts';
import { topLevelNames } from '../expression/condition-paths.ts';
import { partitionKeyValues } from './key-reads.ts';
import { requestOf } from './requests.ts';
import type { Target } from './syntax.ts';

/** Longer statements are refused before they are parsed. UTF-16 code units. */
const LENGTH_MAX = 2 * 8192;

export interface StatementSummary extends Target {
  readonly isWrite: boolean;
  /** The inserted item, or the attributes that the WHERE fixes. The first attribute with several values gives an entry for each. */
  readonly fixed: readonly Item[];
}

/** The target of a statement, for the controls of tests. Undefined if it is refused whatever its table is. */
export function summaryOf(
  text: string,
  parameters: readonly unknown[],
): StatementSummary | undefined {
  if (text.length > LENGTH_MAX) return undefined;
  try {
    const values = parameters.map((one) => parseAttributeValue(one, 'older'));
    const request = requestOf(text, values, 'transaction');
    const fixed = request.kind === 'insert' ? [request.item] : fixedBy(request.where);
    return { ...request.target, isWrite: request.kind !== 'select', fixed };
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

function fixedBy(where: Condition | undefined): Item[] {
  let items = [new Map<string, AttributeValue>()];
  if (!where) return items;
  for (const name of topLevelNames(pathsOf(where))) {
    const values = [...(partitionKeyValues(where, name)?.values() ?? [])];
    if (values.length === 1 || (values.length > 1 && items.length === 1))
      items = items.flatMap((item) => values.map((value) => new Map(item).set(name, value)));
  }
  return items;
}
