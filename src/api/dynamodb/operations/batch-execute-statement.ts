import type { BatchWrite, ClientAttempt } from '../../../cluster/router/index.ts';
import { memberAttempt } from '../../../cluster/router/index.ts';
import { BATCH_BYTES_MAX } from '../../../state/store/index.ts';
import type { Call } from '../call.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { batchMember } from '../decode/members.ts';
import type { Decoded } from '../decode/shape.ts';
import { JsonBody } from '../encode/body.ts';
import type { Cost } from '../encode/capacity.ts';
import { memberError } from '../encode/member-error.ts';
import { ApiError, orApiError, validationError } from '../errors.ts';
import { requestOf, type StatementRequest } from '../partiql/requests.ts';
import { type ItemStatement, planItem, type RefusedStatement } from '../partiql/single-item.ts';
import type { ParsedStatement } from '../partiql/statements.ts';
import { writtenBy } from '../partiql/writes.ts';
import { BatchCapacity, refuseDuplicates } from '../plan/batch.ts';
import { BatchTurns } from '../plan/batch-turns.ts';
import { chargeWrite, withinLimits } from '../plan/charges.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { withTable } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { returnConsumedCapacity } from '../request/parameters.ts';
import {
  consistentRead,
  onConditionFailure,
  statement,
  statementValues,
} from '../request/statement-parameters.ts';

const STATEMENTS_MAX = 25;

const batchStatement = batchMember(
  structure('BatchStatementRequest', {
    ReturnValuesOnConditionCheckFailure: onConditionFailure,
    Statement: statement,
    Parameters: statementValues,
    ConsistentRead: consistentRead,
  }),
);

type BatchStatement = Decoded<typeof batchStatement>;

const whole = structure('BatchExecuteStatementInput', {
  ReturnConsumedCapacity: optional(returnConsumedCapacity),
  Statements: required(list(batchStatement, { min: 1, max: STATEMENTS_MAX })),
});

const input: typeof whole = {
  ...whole,
  members: { path: ['Statements', '*'], shape: batchStatement },
};

/** A parsed statement, with its action and its item. */
interface Understood {
  readonly request: StatementRequest;
  readonly plan: ItemStatement | RefusedStatement;
}

/** The outcome of a statement. `tableName` is undefined if it did not get as far as to its item. */
interface Outcome {
  readonly tableName: string | undefined;
  /** The item of the response, or the error. */
  readonly result: Uint8Array | undefined | ApiError;
  readonly cost: Cost;
}

export const batchExecuteStatement = operation(
  'BatchExecuteStatement',
  input,
  async ({ Statements: statements, ReturnConsumedCapacity: asked }, call) => {
    const retry = attemptOf(call);
    const turns = new BatchTurns(call);
    const isSmall = call.body.length <= BATCH_BYTES_MAX;
    const parsed = new Map<string, ParsedStatement>();
    const understood = await turns.map(statements, (member) =>
      understand(call, member, parsed).catch(apiErrorOf),
    );
    refuseMixed(understood);
    refuseDuplicates(
      call,
      understood.flatMap((one) =>
        !(one instanceof ApiError) && one.plan.kind === 'ready' ? [one.plan] : [],
      ),
    );
    const written = isSmall ? await writeTogether(call, understood, retry) : [];
    const outcomes = await turns.map(
      understood,
      (one, i) =>
        written[i] ??
        run(call, one, statements[i] as BatchStatement, retry && memberAttempt(retry, i)),
    );
    refuseIfAllHaveToRetry(outcomes);

    const capacity = new BatchCapacity();
    for (const { tableName, cost } of outcomes)
      if (tableName !== undefined && cost !== 0) capacity.add(tableName, cost);
    return new JsonBody()
      .rawList('Responses', outcomes.map(responseOf))
      .member('ConsumedCapacity', capacity.total(asked))
      .finish();
  },
);

/** Rejects with an ApiError if the statement is neither a read nor a write of a table. */
async function understand(
  call: Call,
  member: BatchStatement,
  parsed: Map<string, ParsedStatement>,
): Promise<Understood> {
  const request = requestOf(member.Statement, member.Parameters, undefined, parsed);
  return withTable(call, request.target.table, async (table) => ({
    request,
    plan: planItem(call, request, table, optionsOf(member)),
  }));
}

function optionsOf(member: BatchStatement) {
  return {
    consistent: member.ConsistentRead ?? false,
    returnsOld: member.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
  };
}

/** If all writes are for one table, they share their commands. Resolves with the outcomes by position. A statement without one has not run. */
async function writeTogether(
  call: Call,
  understood: readonly (Understood | ApiError)[],
  retry: ClientAttempt | undefined,
): Promise<Outcome[]> {
  const writes = understood.flatMap((one, position): BatchWrite[] => {
    if (one instanceof ApiError || one.plan.kind !== 'ready') return [];
    const { table, key, operation } = one.plan;
    return operation ? [{ table, key, operation, position }] : [];
  });
  const outcomes: Outcome[] = [];
  if (writes.length < 2 || writes.some(({ table }) => table.id !== writes[0]?.table.id)) return [];
  const work = async () => {
    for (const [i, outcome] of (await call.database.writeBatch(writes, retry, call)).entries()) {
      if (outcome.kind === 'no-table') continue;
      const { table, operation, position } = writes[i] as BatchWrite;
      const cost = chargeWrite(call, table, operation, outcome);
      const result = orApiError(() => writtenBy(operation, outcome).attributes);
      outcomes[position] = { tableName: table.spec.name, result, cost };
    }
  };
  // If the limits refuse the whole, each statement asks them by itself.
  await withinLimits(call, 'write', writes, work, () => {});
  return outcomes;
}

async function run(
  call: Call,
  understood: Understood | ApiError,
  member: BatchStatement,
  retry: ClientAttempt | undefined,
): Promise<Outcome> {
  if (understood instanceof ApiError) return { tableName: undefined, result: understood, cost: 0 };
  const { request, plan: first } = understood;
  const { table: name } = request.target;
  let tableName: string | undefined = name;
  let cost: Cost = 0;
  const onCost = (paid: Cost) => {
    cost = paid;
  };
  const result = await withTable(call, name, async (table) => {
    // Another table may have the name by now.
    const isSame = first.kind === 'refused' || first.table.id === table.id;
    const plan = isSame ? first : planItem(call, request, table, optionsOf(member));
    if (plan.kind === 'ready') return plan.run(retry, onCost);
    if (!plan.namesTable) tableName = undefined;
    throw plan.error;
  }).catch(apiErrorOf);
  return { tableName, result, cost };
}

function apiErrorOf(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  throw error;
}

function refuseMixed(understood: readonly (Understood | ApiError)[]): void {
  const kinds = understood.flatMap((one) => (one instanceof ApiError ? [] : [one.request.kind]));
  const reads = kinds.filter((kind) => kind === 'select').length;
  if (reads === 0 || reads === kinds.length) return;
  throw validationError('Read and write requests together in the same batch is not supported.');
}

/** SDKs repeat a request that fails as a whole, and leave failed statements to the client. */
function refuseIfAllHaveToRetry(outcomes: readonly Outcome[]): void {
  const errors = outcomes.flatMap(({ result }) => (result instanceof ApiError ? [result] : []));
  const temporary = errors.filter(
    ({ name }) => name === 'InternalServerError' || name === 'ThrottlingException',
  );
  if (temporary.length < outcomes.length) return;
  // Only this error indicates that the request may have taken effect.
  throw temporary.find(({ name }) => name === 'InternalServerError') ?? temporary[0];
}

function responseOf({ tableName, result }: Outcome): Uint8Array {
  const isError = result instanceof ApiError;
  return new JsonBody()
    .raw('Error', isError ? memberError(result) : undefined)
    .member('TableName', tableName)
    .raw('Item', isError ? undefined : result)
    .finish();
}
