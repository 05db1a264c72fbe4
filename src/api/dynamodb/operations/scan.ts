import { authorizePage } from '../access/items.ts';
import { accept, attributeValue } from '../decode/attributes.ts';
import { map, optional, structure } from '../decode/collections.ts';
import { integer } from '../decode/shape.ts';
import { conditionMap } from '../legacy/shapes.ts';
import { checkParameters, placeholdersOf } from '../plan/expressions.ts';
import { planFilter } from '../plan/filter.ts';
import { refuseNestedKeys } from '../plan/key.ts';
import { checkSelect, readPage } from '../plan/page.ts';
import { planProjection } from '../plan/projection.ts';
import { checkSegment, segmentRange } from '../plan/scan-segment.ts';
import { sourceOf } from '../plan/source.ts';
import { restOfScan } from '../plan/start-key.ts';
import { withIndexedTable } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { pageParameters } from '../request/parameters.ts';

const input = structure('ScanInput', {
  ...pageParameters,
  ScanFilter: optional(conditionMap),
  TotalSegments: optional(integer({ min: 1, max: 1_000_000, unseen: 'TotalSegments' })),
  Segment: optional(integer({ min: 0, max: 999_999, unseen: 'Segment' })),
  // Scan still has the older messages for these.
  ExpressionAttributeValues: optional(map(attributeValue('older'))),
});

export const scan = operation('Scan', input, (parameters, call) => {
  checkParameters(
    parameters,
    ['ProjectionExpression', 'FilterExpression'],
    ['AttributesToGet', 'ScanFilter', 'ConditionalOperator'],
  );
  const startKey =
    parameters.ExclusiveStartKey &&
    accept(parameters.ExclusiveStartKey, 'The provided starting key is invalid: ');
  checkSelect(parameters);
  checkSegment(parameters.Segment, parameters.TotalSegments);
  const placeholders = placeholdersOf(parameters, 'older');
  const filter = planFilter(parameters, parameters.ScanFilter, placeholders);
  const { projection, nestedHeads } = planProjection(parameters, placeholders);
  placeholders.requireAllUsed();

  return withIndexedTable(call, parameters.TableName, parameters.IndexName, (table) => {
    authorizePage(call, 'Scan', table, {
      index: parameters.IndexName,
      partitions: undefined,
      select: parameters.Select,
      projection,
      filter: filter.condition,
    });
    const source = sourceOf(table, parameters.IndexName, parameters.ConsistentRead);
    refuseNestedKeys(table, nestedHeads);
    refuseNestedKeys(table, filter.nestedHeads);
    const { Segment: segment = 0, TotalSegments: totalSegments = 1 } = parameters;
    const range = segmentRange(source.id, segment, totalSegments);
    return readPage(call, parameters, source, {
      range: startKey ? restOfScan(source, range, startKey, { segment, totalSegments }) : range,
      goesOn: true,
      segments: totalSegments,
      reverse: false,
      filter,
      projection,
    });
  });
});
