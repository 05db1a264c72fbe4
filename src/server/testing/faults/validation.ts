import { ON_DEMAND_WARM } from '../../../api/dynamodb/index.ts';
import { indexIn } from '../key-schemas.ts';
import {
  ask,
  type Document,
  failure,
  listOf,
  objectOf,
  outputOf,
  textOf,
} from '../seen-request.ts';
import type { FaultKind, Passage } from './fault-kind.ts';

const INVALID = 'One or more parameter values were invalid: ';
const STREAMS_MAX = 100;
const TIME_TO_LIVE_INTERVAL_MS = 3_600_000;
const ON_DEMAND_MINIMUM =
  'initial throughput for OnDemand. See: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/on-demand-capacity-mode.html#on-demand-capacity-mode-initial';
const UNITS = [
  ['ReadUnitsPerSecond', 'ReadCapacityUnits', ON_DEMAND_WARM.read],
  ['WriteUnitsPerSecond', 'WriteCapacityUnits', ON_DEMAND_WARM.write],
] as const;

/** Refuses requests that DynamoDB refuses. The API itself must accept them, since earlier versions did. */
export const awsValidation: FaultKind = {
  members: ['operation', 'table'],
  operations: ['CreateTable', 'UpdateTable', 'UpdateTimeToLive', 'ListStreams'],
  begin(_, { now }) {
    /** For each table, when its time to live may be changed again. */
    const changeableAt = new Map<string | undefined, number>();
    return async (passage) => {
      const { request, chosen, count, next } = passage;
      const [{ table }] = chosen;
      const isTimeToLive = request.operation === 'UpdateTimeToLive';
      const mistake = isTimeToLive
        ? now() < (changeableAt.get(table) ?? 0) &&
          'Time to live has been modified multiple times within a fixed interval'
        : await mistakeIn(passage);
      if (mistake) {
        count();
        return failure(request, 'ValidationException', mistake);
      }
      const outcome = await next(request);
      if (!outputOf(outcome)) return outcome;
      if (isTimeToLive) changeableAt.set(table, now() + TIME_TO_LIVE_INTERVAL_MS);
      else if (request.operation === 'CreateTable') changeableAt.delete(table);
      return outcome;
    };
  },
};

async function mistakeIn({
  request: { operation, input },
  serve,
}: Passage): Promise<string | undefined> {
  const { TableName, Limit, BillingMode, DeletionProtectionEnabled, StreamSpecification } = input;
  if (operation === 'ListStreams') {
    return isBelow(STREAMS_MAX, Limit)
      ? `1 validation error detected: Value at 'limit' failed to satisfy constraint: Member must have value less than or equal to ${STREAMS_MAX}`
      : undefined;
  }
  let table: Document = {};
  let indexes = listOf(input['GlobalSecondaryIndexes']);
  if (operation === 'UpdateTable') {
    if (typeof DeletionProtectionEnabled === 'boolean' && StreamSpecification)
      return `${INVALID}DeletionProtection modification must be the only operation in the request`;
    table = objectOf((await ask(serve, 'DescribeTable', { TableName }))?.['Table']);
    indexes = listOf(input['GlobalSecondaryIndexUpdates'])
      .map(objectOf)
      .map(({ Create, Update }) => Create ?? Update);
  }
  const isOnDemand =
    (BillingMode ?? objectOf(table['BillingModeSummary'])['BillingMode']) === 'PAY_PER_REQUEST';
  const ofIndexes = indexes.map(objectOf).map((index) => {
    const name = textOf(index['IndexName']);
    return warmMistake(`index ${name}`, index, indexIn(table, name), isOnDemand);
  });
  return warmMistake('table', input, table, isOnDemand) ?? ofIndexes.find(Boolean);
}

/** `asked` has the parameters of a table or index, and `present` its description. */
function warmMistake(
  subject: string,
  asked: Document,
  present: Document | undefined,
  isOnDemand: boolean,
): string | undefined {
  for (const [member, capacity, minimum] of UNITS) {
    const units = objectOf(asked['WarmThroughput'])[member];
    const start = `${INVALID}Requested ${member} for WarmThroughput for ${subject} is lower than`;
    if (isBelow(units, objectOf(present?.['WarmThroughput'])[member]))
      return `${start} current WarmThroughput, decreasing WarmThroughput is not supported`;
    if (isOnDemand && isBelow(units, minimum)) return `${start} ${ON_DEMAND_MINIMUM}`;
    if (isBelow(units, objectOf(asked['ProvisionedThroughput'])[capacity]))
      return `${start} ${capacity} of ProvisionedThroughput`;
  }
  return undefined;
}

function isBelow(a: unknown, b: unknown): boolean {
  return typeof a === 'number' && typeof b === 'number' && a < b;
}
