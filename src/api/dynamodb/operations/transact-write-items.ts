import { TRANSACTION_BYTES_MAX } from '../../../cluster/router/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import { authorizeWrite } from '../access/items.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { batchMember } from '../decode/members.ts';
import { type Decoded, string } from '../decode/shape.ts';
import { refuseRepeated } from '../expression/placeholders.ts';
import { BatchTurns } from '../plan/batch-turns.ts';
import { itemCollections } from '../plan/item-collections.ts';
import { attemptOf } from '../plan/retry-token.ts';
import { withTables } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { returnConsumedCapacity, returnItemCollectionMetrics } from '../request/parameters.ts';
import {
  idempotentParts,
  parseAction,
  planAction,
  transactWriteItem,
} from '../transactions/actions.ts';
import { identityOf } from '../transactions/identity.ts';
import {
  ACTIONS_MAX,
  allFitting,
  refuseTooLarge,
  runWrites,
  TOKEN_LENGTH_MAX,
} from '../transactions/run.ts';
import { lengthAtLeast, lengthAtMost } from '../validate/violations.ts';

const requestToken: ReturnType<typeof string> = {
  ...string(),
  decisive: true,
  check({ length }, _path, violations) {
    if (length === 0) violations.addUnseen('ClientRequestToken', lengthAtLeast(1));
    if (length > TOKEN_LENGTH_MAX)
      violations.addUnseen('ClientRequestToken', lengthAtMost(TOKEN_LENGTH_MAX));
  },
};

const member = batchMember<Decoded<typeof transactWriteItem>>({
  ...transactWriteItem,
  check(value, path, violations) {
    transactWriteItem.check(value, path, violations);
    if (value.Put ?? value.Update ?? value.Delete ?? value.ConditionCheck) return;
    const rule = 'TransactWriteRequest should contain Delete or Put or Update or ConditionCheck';
    violations.add('', 'transactItems', rule);
  },
});

const whole = structure('TransactWriteItemsInput', {
  ClientRequestToken: optional(requestToken),
  ReturnConsumedCapacity: optional(returnConsumedCapacity),
  ReturnItemCollectionMetrics: optional(returnItemCollectionMetrics),
  TransactItems: required(
    list(member, { min: 1, max: ACTIONS_MAX, unseen: () => 'TransactItems' }),
  ),
});

const input: typeof whole = {
  ...whole,
  members: { path: ['TransactItems', '*'], shape: member },
  items: { path: ['TransactItems', '*', 'Put'] },
};

const ACTIONS = {
  put: 'PutItem',
  update: 'UpdateItem',
  delete: 'DeleteItem',
  check: 'ConditionCheckItem',
  get: 'GetItem',
} as const;

export const transactWriteItems = operation(
  'TransactWriteItems',
  input,
  async (parameters, call) => {
    const attempt = attemptOf(call);
    const turns = new BatchTurns(call);
    const parsed = await turns.each(parameters.TransactItems, (one) => parseAction(call, one));
    refuseTooLarge(parsed.map(({ size }) => size));
    const repeatedBytes = parsed.reduce((sum, one) => sum + one.repeatedBytes, 0);
    refuseRepeated(repeatedBytes, TRANSACTION_BYTES_MAX);
    const identity = await identityOf(
      call,
      attempt,
      parameters,
      parsed.map(idempotentParts),
      turns,
    );
    const names = parsed.map(({ tableName }) => tableName);
    return withTables(call, names, async (tables) => {
      for (const { tableName, attributes, action } of parsed) {
        authorizeWrite(
          call,
          ACTIONS[action.kind],
          tables.get(tableName) as Table,
          attributes,
          action.kind === 'get' ? {} : action,
        );
      }
      const planned = parsed.map((one) => planAction(one, tables.get(one.tableName) as Table));
      const actions = allFitting(call, planned, names);
      const detail = parameters.ReturnConsumedCapacity;
      const body = await runWrites(call, actions, identity, { detail, names });
      const { ReturnItemCollectionMetrics: asked } = parameters;
      if (asked !== 'SIZE') return body.finish();
      const written = actions.flatMap(({ table, key, action }, i) =>
        action.kind === 'check' ? [] : { table, key, tableName: names[i] as string },
      );
      return body
        .raw('ItemCollectionMetrics', await itemCollections(call, asked, written))
        .finish();
    });
  },
);
