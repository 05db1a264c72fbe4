import {
  ApiError,
  type ApiResponse,
  cancellation,
  ERRORS,
  errorResponse,
  shortErrorName,
  tableArn,
} from '../../../api/dynamodb/index.ts';
import { DEFAULT_ARN_SCOPE } from '../../../api/policy/index.ts';
import { utf8 } from '../../../base/bytes/index.ts';
import type { ThrottlingLimit } from '../../../public-types.ts';
import {
  asList,
  failure,
  type Outcome,
  outputOf,
  type SeenRequest,
  success,
} from '../seen-request.ts';
import type { Target } from '../targets.ts';
import {
  COMMON,
  type FaultKind,
  isWrite,
  type MatchedRequest,
  ON_ITEMS,
  TRANSACTIONS,
} from './fault-kind.ts';
import { BATCHES, isDivisible, servePart } from './partial-batch.ts';

const PROVISIONED = `${ERRORS.ProvisionedThroughputExceededException.prefix}ProvisionedThroughputExceededException`;
const THROTTLING = 'com.amazon.coral.availability#ThrottlingException';

/** For each limit: the type of its error, the member with the reasons, the end of a reason, and the message. */
const LIMITS: Readonly<Record<ThrottlingLimit, readonly [string, string, string, string]>> = {
  provisioned: [
    PROVISIONED,
    'ThrottlingReasons',
    'ProvisionedThroughputExceeded',
    'The level of configured provisioned throughput for the table was exceeded. Consider increasing your provisioning level with the UpdateTable API.',
  ],
  partition: [
    THROTTLING,
    'throttlingReasons',
    'KeyRangeThroughputExceeded',
    'Throughput exceeds the current capacity of your table or index. DynamoDB is automatically scaling your table or index so please try again shortly. If exceptions persist, check if you have a hot key: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/bp-partition-key-design.html',
  ],
  'on-demand': [
    THROTTLING,
    'throttlingReasons',
    'MaxOnDemandThroughputExceeded',
    'Throughput exceeds the maximum OnDemandThroughput configured on table or index',
  ],
  account: [
    `${ERRORS.ProvisionedThroughputExceededException.prefix}RequestLimitExceeded`,
    'ThrottlingReasons',
    'AccountLimitExceeded',
    'Throughput exceeds the current throughput limit for your account. Please contact AWS Support at https://aws.amazon.com/support request a limit increase',
  ],
};

export const THROTTLING_LIMITS = Object.keys(LIMITS);

/** A rule that chooses a key, or only some members of a batch or transaction, throttles those. The account's limit refuses whole requests. */
export const throttle: FaultKind = {
  members: [...COMMON, 'limit'],
  begin:
    ({ key, limit = 'provisioned' }, { schemas, isStrict }) =>
    async (passage) => {
      const { request, targets, chosen, strikes, next } = passage;
      if (!strikes()) return next(request);
      const refusal = throttled(request, chosen[0], limit);
      const isPartial = chosen.length < targets.length;
      // SDKs retry a refused request, but neither a cancelled transaction nor a failed statement.
      if (isStrict || limit === 'account' || !(key || isPartial)) return refusal;
      const { operation } = request;
      const error = new ApiError(refusal.error ?? 'ThrottlingException', LIMITS[limit][3]);
      if (TRANSACTIONS.includes(operation)) {
        const errors = targets.map((target) => (chosen.includes(target) ? error : undefined));
        return errorResponse(cancellation(errors), operation);
      }
      if (!isPartial || !operation.startsWith('Batch')) return refusal;
      if (!(await isDivisible(passage, schemas))) return next(request);
      return operation in BATCHES
        ? servePart(passage, new Set(chosen), refusal)
        : failStatements(passage, error);
    },
};

/** Serves a BatchExecuteStatement, whose chosen statements get the error instead. */
async function failStatements(
  { request, targets, chosen, next }: MatchedRequest,
  { name, message }: ApiError,
): Promise<Outcome> {
  // The node refuses a batch with both reads and writes.
  if (isWrite(request) && targets.some((target) => target.isWrite === false)) return next(request);
  const isFailed = targets.map((target) => chosen.includes(target));
  const Statements = asList(request.input['Statements']).filter((_, i) => !isFailed[i]);
  const outcome = await next(request.with({ Statements }));
  const output = outputOf(outcome);
  if (!output) return outcome;
  const served = [...asList(output['Responses'])];
  const Responses = targets.map(({ table }, i) =>
    isFailed[i]
      ? { Error: { Code: shortErrorName(name), Message: message }, TableName: table }
      : served.shift(),
  );
  return success(request, { ...output, Responses });
}

/** DynamoDB's error for a request that exceeds a limit. Operations on streams and on tables have limits of their own. */
export function throttled(
  request: SeenRequest,
  { table = '', index }: Target,
  limit: ThrottlingLimit = 'provisioned',
): ApiResponse {
  const { operation } = request;
  if (operation === 'GetRecords')
    return failure(request, 'LimitExceededException', 'Rate exceeded');
  const [type, member, end, message] = LIMITS[limit];
  const reason = `${index ? 'Index' : 'Table'}${isWrite(request) ? 'Write' : 'Read'}${end}`;
  const resource =
    tableArn(request.raw.arnScope ?? DEFAULT_ARN_SCOPE, table) + (index ? `/index/${index}` : '');
  const body = ON_ITEMS.includes(operation)
    ? { __type: type, message, [member]: [{ reason, resource }] }
    : {
        __type: THROTTLING,
        message: 'The rate of control plane requests made by this account is too high',
      };
  const error =
    body.__type === THROTTLING ? 'ThrottlingException' : 'ProvisionedThroughputExceededException';
  return { status: 400, body: utf8(JSON.stringify(body)), error, operation };
}
