import { sizeOfValue } from '../../../state/item/index.ts';
import { accept } from '../decode/attributes.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { batchMember } from '../decode/members.ts';
import { type Decoded, string } from '../decode/shape.ts';
import { ApiError, validationError } from '../errors.ts';
import { authorizeStatement } from '../partiql/authorize-statement.ts';
import { requestOf, type StatementRequest } from '../partiql/requests.ts';
import { BatchTurns } from '../plan/batch-turns.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { type Tables, tableNotFound, withTables } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { returnConsumedCapacity } from '../request/parameters.ts';
import { onConditionFailure, statement, statementValues } from '../request/statement-parameters.ts';
import { identityOf } from '../transactions/identity.ts';
import {
  ACTIONS_MAX,
  allFitting,
  refuseTooLarge,
  runGets,
  runWrites,
  TOKEN_LENGTH_MAX,
} from '../transactions/run.ts';
import { isRead, planStatement } from '../transactions/statements.ts';

const member = batchMember(
  structure('ParameterizedStatement', {
    Statement: statement,
    Parameters: statementValues,
    ReturnValuesOnConditionCheckFailure: onConditionFailure,
  }),
);

const whole = structure('ExecuteTransactionInput', {
  ClientRequestToken: optional(string({ min: 1, max: TOKEN_LENGTH_MAX })),
  ReturnConsumedCapacity: optional(returnConsumedCapacity),
  TransactStatements: required(list(member, { min: 1, max: ACTIONS_MAX })),
});

const input: typeof whole = {
  ...whole,
  members: { path: ['TransactStatements', '*'], shape: member },
};

interface ParsedMember {
  readonly request: StatementRequest;
  readonly returnsOld: boolean;
}

export const executeTransaction = operation(
  'ExecuteTransaction',
  input,
  async (parameters, call) => {
    const { TransactStatements: statements, ReturnConsumedCapacity: detail } = parameters;
    const attempt = attemptOf(call);
    const turns = new BatchTurns(call);
    const parsed = await turns.each(statements, (one, i): ParsedMember => {
      // The error of a parameter does not name its statement.
      for (const value of one.Parameters ?? []) accept(value);
      return {
        request: atPosition(i, () => requestOf(one.Statement, one.Parameters, 'transaction')),
        returnsOld: one.ReturnValuesOnConditionCheckFailure === 'ALL_OLD',
      };
    });
    refuseTooLarge(await turns.each(statements, sizeOf));
    const identity = await identityOf(call, attempt, parameters, parsed, turns);
    const names = parsed.map(({ request }) => request.target.table);
    const run = async (tables: Tables) => {
      for (const { request, returnsOld } of parsed) {
        const table = tables.get(request.target.table);
        if (table) authorizeStatement(call, request, table, returnsOld);
      }
      const members = allFitting(call, await plan(parsed, tables, turns), names);
      const gets = members.filter((one) => 'shown' in one);
      if (gets.length > 0) return runGets(call, gets, { detail, names });
      const actions = members.filter((one) => 'action' in one);
      return (await runWrites(call, actions, identity, { detail, names }))
        .member('Responses', [])
        .finish();
    };
    return withTables(call, names, run, 'may be missing');
  },
);

/** Rejects with the ApiError of an invalid statement. The error for a missing table has a lower priority, and is returned as a member. */
async function plan(parsed: readonly ParsedMember[], tables: Tables, turns: BatchTurns) {
  const members = await turns.each(parsed, ({ request, returnsOld }, i) => {
    const table = tables.get(request.target.table);
    return table ? atPosition(i, () => planStatement(request, table, returnsOld)) : tableNotFound();
  });
  const reads = parsed.filter(({ request }) => isRead(request)).length;
  if (reads === 0 || reads === parsed.length) return members;
  throw validationError(
    'ExecuteTransaction API does not support both read and write operations in the same request.',
  );
}

function atPosition<T>(position: number, step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof ApiError) || error.name !== 'ValidationException') throw error;
    throw validationError(`Validation failed in TransactStatements[${position}]: ${error.message}`);
  }
}

function sizeOf({ Statement: text, Parameters: values = [] }: Decoded<typeof member>): number {
  return values.reduce((sum, one) => sum + (one.ok ? sizeOfValue(one.value) : 0), text.length);
}
