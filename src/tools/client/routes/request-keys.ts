import type { AttributeOf } from './key-hash.ts';

/** No valid request has more keys, and the rest of a larger one is not looked at. */
const KEYS_MAX = 100;
/** A name, or the end of an ARN. */
const TABLE_NAME = /(?:^|:table\/)([\w.-]{3,255})$/;
/** `<=` and `>=` do not match, since their first character is no part of a name. A match begins only with a name, so that it takes linear time. */
const EQUALITY = /(?<![\w#:])([#:]?\w+)[\s)]*=[\s(]*([#:]?\w+)/g;

/** One partition key that a request uses. */
export interface RequestKey {
  readonly table: string;
  readonly index: string | undefined;
  readonly attributeOf: AttributeOf;
}

export interface RequestKeys {
  readonly use: 'write' | 'read';
  /** In the order of the request. */
  readonly keys: readonly RequestKey[];
}

/** Nothing is assumed about the input, which no one has validated yet. */
type Members = Readonly<Record<string, unknown>>;

/** The operations that are routed, with their use of keys and the way to find these. */
const OPERATIONS = new Map<string, readonly [RequestKeys['use'], (input: Members) => RequestKey[]]>(
  [
    ['PutItem', ['write', keyOfRequest]],
    ['UpdateItem', ['write', keyOfRequest]],
    ['DeleteItem', ['write', keyOfRequest]],
    ['GetItem', ['read', keyOfRequest]],
    [
      'Query',
      ['read', (input) => keyOf(input['TableName'], queriedAttributes(input), input['IndexName'])],
    ],
    ['TransactWriteItems', ['write', keysOfTransaction]],
    ['TransactGetItems', ['read', keysOfTransaction]],
    ['BatchWriteItem', ['write', (input) => keysOfBatch(input, writesIn)]],
    ['BatchGetItem', ['read', (input) => keysOfBatch(input, readsIn)]],
  ],
);

/** `target` is the header X-Amz-Target. */
export function isRouted(target: string): boolean {
  return OPERATIONS.has(operationIn(target));
}

/** Finds the partition keys in the input of an operation. Undefined if the operation is not routed. */
export function requestKeys(target: string, input: unknown): RequestKeys | undefined {
  const [use, keysIn] = OPERATIONS.get(operationIn(target)) ?? [];
  return use && keysIn && { use, keys: keysIn(Object(input)) };
}

function operationIn(target: string): string {
  return target.slice(target.indexOf('.') + 1);
}

function keyOf(nameOrArn: unknown, attributeOf: AttributeOf, index?: unknown): RequestKey[] {
  const table = typeof nameOrArn === 'string' ? TABLE_NAME.exec(nameOrArn)?.[1] : undefined;
  if (table === undefined) return [];
  return [{ table, index: typeof index === 'string' ? index : undefined, attributeOf }];
}

function keyOfItem(table: unknown, { Key, Item }: Members): RequestKey[] {
  const attributes: Members = Object(Key ?? Item);
  return keyOf(table, (name) => attributes[name]);
}

function keyOfRequest(request: Members): RequestKey[] {
  return keyOfItem(request['TableName'], request);
}

function keysOfTransaction({ TransactItems }: Members): RequestKey[] {
  return boundedList(TransactItems).map(unionMember).flatMap(keyOfRequest);
}

function keysOfBatch(
  { RequestItems }: Members,
  membersOf: (ofTable: unknown) => readonly Members[],
): RequestKey[] {
  return Object.entries(Object(RequestItems))
    .slice(0, KEYS_MAX)
    .flatMap(([table, ofTable]) => membersOf(ofTable).flatMap((one) => keyOfItem(table, one)));
}

function writesIn(ofTable: unknown): Members[] {
  return boundedList(ofTable).map(unionMember);
}

function readsIn(ofTable: unknown): Members[] {
  return boundedList(Object(ofTable).Keys).map((Key) => ({ Key }));
}

function boundedList(list: unknown): readonly unknown[] {
  return Array.isArray(list) ? list.slice(0, KEYS_MAX) : [];
}

/** The one member that is set in a union such as `{ Put }` or `{ DeleteRequest }`. */
function unionMember(union: unknown): Members {
  return Object(Object.values(Object(union)).find(Boolean));
}

/** Finds the value that a Query compares an attribute with, in its expression or in its legacy conditions. */
function queriedAttributes(input: Members): AttributeOf {
  const { KeyConditionExpression: expression, KeyConditions: conditions } = input;
  if (typeof expression !== 'string')
    return (name) => Object(conditions)[name]?.AttributeValueList?.[0];
  const names: Members = Object(input['ExpressionAttributeNames']);
  const values: Members = Object(input['ExpressionAttributeValues']);
  return (name) => {
    for (const [, left = '', right = ''] of expression.matchAll(EQUALITY)) {
      const [path, value] = left.startsWith(':') ? [right, left] : [left, right];
      if ((path.startsWith('#') ? names[path] : path) === name) return values[value];
    }
    return undefined;
  };
}
