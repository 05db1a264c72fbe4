import { authorizePage } from '../access/items.ts';
import type { Call } from '../call.ts';
import { accept } from '../decode/attributes.ts';
import { optional, structure } from '../decode/collections.ts';
import { boolean, type Decoded, string } from '../decode/shape.ts';
import { validationError } from '../errors.ts';
import { parseCondition } from '../expression/condition.ts';
import type { KeyConditions } from '../expression/key-condition.ts';
import type { Placeholders } from '../expression/placeholders.ts';
import { keyConditionsOf as legacyKeyConditionsOf } from '../legacy/conditions.ts';
import { conditionMap } from '../legacy/shapes.ts';
import { checkParameters, placeholdersOf } from '../plan/expressions.ts';
import { planFilter, refuseKeyFilter } from '../plan/filter.ts';
import { refuseNestedKeys } from '../plan/key.ts';
import { keyConditionsOf, queryRange } from '../plan/key-conditions.ts';
import { checkSelect, readPage } from '../plan/page.ts';
import { planProjection } from '../plan/projection.ts';
import { hasPages, refuseUnprojectedFilter, sourceOf } from '../plan/source.ts';
import { restOfQuery } from '../plan/start-key.ts';
import { withIndexedTable } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { pageParameters } from '../request/parameters.ts';

const input = structure('QueryInput', {
  ...pageParameters,
  KeyConditions: optional(conditionMap),
  QueryFilter: optional(conditionMap),
  KeyConditionExpression: optional(string()),
  ScanIndexForward: optional(boolean()),
});

type Parameters = Decoded<typeof input>;

export const query = operation('Query', input, (parameters, call) => run(parameters, call, false));

/** A Query that reads a global index consistently, for `flotilla sql`. Each page first waits until the index has all writes of its table. */
export const queryIndex = operation('FlotillaQueryIndex', input, (parameters, call) =>
  run(parameters, call, true),
);

function run(parameters: Parameters, call: Call, awaitsIndex: boolean): Promise<Uint8Array> {
  checkParameters(
    parameters,
    ['ProjectionExpression', 'FilterExpression', 'KeyConditionExpression'],
    [
      'AttributesToGet',
      'QueryFilter',
      'ConditionalOperator',
      // The older key conditions may be combined with other expressions.
      ...(parameters.KeyConditionExpression === undefined ? [] : ['KeyConditions']),
    ],
  );
  const startKey = parameters.ExclusiveStartKey && accept(parameters.ExclusiveStartKey);
  checkSelect(parameters);
  const placeholders = placeholdersOf(parameters);
  const conditions = planKeyConditions(parameters, placeholders);
  const filter = planFilter(parameters, parameters.QueryFilter, placeholders);
  const { projection, nestedHeads } = planProjection(parameters, placeholders);
  placeholders.requireAllUsed();

  return withIndexedTable(call, parameters.TableName, parameters.IndexName, (table) => {
    authorizePage(call, 'Query', table, {
      index: parameters.IndexName,
      partitions: (name) => conditions.get(name)?.values,
      select: parameters.Select,
      projection,
      filter: filter.condition,
    });
    const source = sourceOf(table, parameters.IndexName, parameters.ConsistentRead, 'Query');
    const range = queryRange(source, conditions);
    refuseKeyFilter(source, filter, parameters.QueryFilter ? 'QueryFilter' : 'Filter Expression');
    refuseNestedKeys(table, nestedHeads);
    refuseNestedKeys(table, filter.nestedHeads);
    refuseUnprojectedFilter(source, filter.heads);
    const reverse = parameters.ScanIndexForward === false;
    const sort = source.sort[0] && conditions.get(source.sort[0].name);
    call.route?.uses(source.reads, range.partition.hash, 'read', source.partition);
    return readPage(call, parameters, source, {
      range: startKey ? restOfQuery(source, range, sort !== undefined, startKey, reverse) : range,
      goesOn: hasPages(source),
      // The keys of an index may repeat, so that more items can follow at its bound.
      endsAtBound:
        !source.index && sort !== undefined && sort.operator !== '<' && sort.operator !== '>',
      reverse,
      filter,
      projection,
      awaitsIndex,
    });
  });
}

function planKeyConditions(parameters: Parameters, placeholders: Placeholders): KeyConditions {
  const { KeyConditionExpression: expression, KeyConditions: conditions } = parameters;
  if (expression !== undefined) {
    const parsed = parseCondition('KeyConditionExpression', expression, placeholders);
    return keyConditionsOf(parsed.condition);
  }
  if (conditions === undefined) {
    throw validationError(
      'Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.',
    );
  }
  // The key of a global index may have more than two attributes.
  if (conditions.size === 0 || (conditions.size > 2 && parameters.IndexName === undefined)) {
    throw validationError('Conditions can be of length 1 or 2 only');
  }
  return legacyKeyConditionsOf(conditions);
}
