import { type ExportFilter, encodeFilter } from '../../../cluster/backups/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import { attributeMapText, hashToHex } from '../../../state/item/index.ts';
import { accept } from '../decode/attributes.ts';
import { optional, structure } from '../decode/collections.ts';
import { type Decoded, string } from '../decode/shape.ts';
import { parseCondition } from '../expression/condition.ts';
import { checkParameters, placeholdersOf } from '../plan/expressions.ts';
import { planFilter, refuseKeyFilter } from '../plan/filter.ts';
import { refuseNestedKeys } from '../plan/key.ts';
import { keyConditionsOf, queryRange } from '../plan/key-conditions.ts';
import { planProjection } from '../plan/projection.ts';
import { sourceOf } from '../plan/source.ts';
import { expressionPlaceholders } from '../request/parameters.ts';

export const filterSpecification = structure('FilterSpecification', {
  KeyConditionExpression: optional(string()),
  FilterExpression: optional(string()),
  ProjectionExpression: optional(string()),
  ...expressionPlaceholders,
});

/** The specification in the JSON of the API, in which it is stored, compared with that of a repeated request, and described. */
export function filterInJson(given: Decoded<typeof filterSpecification>): object {
  const { ExpressionAttributeNames: names, ExpressionAttributeValues: parsed } = given;
  const values = parsed && new Map(Array.from(parsed, ([name, value]) => [name, accept(value)]));
  return {
    ...given,
    ExpressionAttributeNames: names && Object.fromEntries(names),
    ExpressionAttributeValues: values && (JSON.parse(attributeMapText(values)) as object),
  };
}

/** Checks the expressions by the rules of Query, or of Scan if there is no key condition. Undefined: they leave out nothing. */
export function planExportFilter(
  given: Decoded<typeof filterSpecification> | undefined,
  table: Table,
): ExportFilter | undefined {
  if (!given) return undefined;
  checkParameters(
    given,
    ['ProjectionExpression', 'FilterExpression', 'KeyConditionExpression'],
    [],
  );
  const placeholders = placeholdersOf(given);
  const { KeyConditionExpression: text } = given;
  const key =
    text === undefined
      ? undefined
      : parseCondition('KeyConditionExpression', text, placeholders).condition;
  const filter = planFilter(given, undefined, placeholders);
  const { projection, nestedHeads } = planProjection(given, placeholders);
  placeholders.requireAllUsed();
  const source = sourceOf(table, undefined, undefined);
  const hash = key && hashToHex(queryRange(source, keyConditionsOf(key)).partition.hash);
  if (key) refuseKeyFilter(source, filter, 'Filter Expression');
  refuseNestedKeys(table, new Set([...nestedHeads, ...filter.nestedHeads]));
  const conditions = [key ?? [], filter.condition ?? []].flat();
  return conditions.length > 0 || projection
    ? encodeFilter(conditions, projection, hash)
    : undefined;
}
