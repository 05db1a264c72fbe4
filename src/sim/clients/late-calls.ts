import { tableDefinition } from '../definitions.ts';
import { type Request, requestOf } from './requests.ts';

export const LATE_TABLE = 'retried';

export function createTableRequest(TableName: string): Request {
  return requestOf('CreateTable', tableDefinition(TableName, { pk: 'S' }, ['pk']));
}

/** A call, and a newer one after which a second execution of the first would show. */
export interface LateCall {
  readonly call: Request;
  readonly newer: Request;
  /** Its response must never change after `newer`. */
  readonly read: Request;
}

const TableName = LATE_TABLE;
const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${LATE_TABLE}`;
const ConditionExpression = 'attribute_exists(pk)';

const keyOf = (name: string) => ({ pk: { S: name } });
const oldItem = (name: string) => ({ ...keyOf(name), v: { S: 'old' } });
/** These items are in several shards, and some of them share one. */
const several = (name: string) => [name, ...[1, 2, 3, 4, 5].map((i) => `${name}.${i}`)];
const insert = (name: string) => ({
  Statement: `INSERT INTO ${TableName} VALUE {'pk': '${name}'}`,
});

function onItem(
  operation: string,
  parameters: (name: string) => object,
  newer: 'put' | 'delete' = 'put',
) {
  return (name: string): LateCall => ({
    call: requestOf(operation, parameters(name)),
    newer:
      newer === 'put'
        ? requestOf('PutItem', { TableName, Item: { ...keyOf(name), v: { S: 'new' } } })
        : requestOf('DeleteItem', { TableName, Key: keyOf(name) }),
    read: requestOf('GetItem', { TableName, Key: keyOf(name), ConsistentRead: true }),
  });
}

/** The kinds of calls whose attempts are delayed. Each is made from a name that no other call uses. */
export const LATE_CALLS: Readonly<Record<string, (name: string) => LateCall>> = {
  'a put': onItem('PutItem', (name) => ({ TableName, Item: oldItem(name) })),
  'a put whose condition failed': onItem('PutItem', (name) => ({
    TableName,
    Item: oldItem(name),
    ConditionExpression,
  })),
  'an increment': onItem('UpdateItem', (name) => ({
    TableName,
    Key: keyOf(name),
    AttributeUpdates: { n: { Action: 'ADD', Value: { N: '1' } } },
  })),
  'a delete': onItem('DeleteItem', (name) => ({ TableName, Key: keyOf(name) })),
  'a batch': onItem('BatchWriteItem', (name) => ({
    RequestItems: {
      [TableName]: several(name).map((one) => ({ PutRequest: { Item: oldItem(one) } })),
    },
  })),
  'a transaction of one item': onItem('TransactWriteItems', (name) => ({
    TransactItems: [{ Put: { TableName, Item: oldItem(name) } }],
  })),
  'a transaction': onItem('TransactWriteItems', (name) => ({
    ClientRequestToken: name,
    TransactItems: several(name).map((one) => ({ Put: { TableName, Item: oldItem(one) } })),
  })),
  'a cancelled transaction': onItem('TransactWriteItems', (name) => ({
    TransactItems: several(name).map((one) => ({
      Put: { TableName, Item: oldItem(one), ...(one === name && { ConditionExpression }) },
    })),
  })),
  'a statement': onItem('ExecuteStatement', insert, 'delete'),
  'a batch of statements': onItem(
    'BatchExecuteStatement',
    (name) => ({ Statements: [insert(name)] }),
    'delete',
  ),
  'a transaction of statements': onItem(
    'ExecuteTransaction',
    (name) => ({ TransactStatements: [insert(name)] }),
    'delete',
  ),
  'a tag': tagCall,
};

export function tagCall(name: string): LateCall {
  return {
    call: requestOf('TagResource', { ResourceArn, Tags: [{ Key: name, Value: 'old' }] }),
    newer: requestOf('UntagResource', { ResourceArn, TagKeys: [name] }),
    read: requestOf('ListTagsOfResource', { ResourceArn }),
  };
}
