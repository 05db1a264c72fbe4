import type { Condition } from './condition.ts';
import { Writer } from './expressions.ts';
import type { Action } from './update.ts';
import type { Attributes, KeyType, Path, Value } from './values.ts';

export interface KeyAttribute {
  readonly name: string;
  readonly type: KeyType;
}

export interface KeyShape {
  /** One attribute, or up to four in a global index. */
  readonly hash: readonly KeyAttribute[];
  /** One attribute or none, or up to four in a global index. */
  readonly range: readonly KeyAttribute[];
}

export interface IndexShape extends KeyShape {
  readonly index: string;
  readonly isGlobal: boolean;
  /** The NonKeyAttributes, none for KEYS_ONLY. Undefined: all attributes. */
  readonly projected: readonly string[] | undefined;
}

export interface TableShape extends KeyShape {
  readonly table: string;
  readonly indexes: readonly IndexShape[];
}

interface OnTable {
  readonly table: string;
}

interface Conditional extends OnTable {
  readonly condition: Condition | undefined;
  /** Whether a failed condition returns the item. */
  readonly returnsItem: boolean;
}

export interface Put extends Conditional {
  readonly kind: 'put';
  readonly item: Attributes;
  readonly returnValues: 'NONE' | 'ALL_OLD';
}

export interface Delete extends Conditional {
  readonly kind: 'delete';
  readonly key: Attributes;
  readonly returnValues: 'NONE' | 'ALL_OLD';
}

export interface Update extends Conditional {
  readonly kind: 'update';
  readonly key: Attributes;
  readonly actions: readonly Action[];
  readonly returnValues: 'NONE' | 'ALL_OLD' | 'ALL_NEW' | 'UPDATED_OLD' | 'UPDATED_NEW';
}

export interface Get extends OnTable {
  readonly kind: 'get';
  readonly key: Attributes;
  readonly projection: readonly Path[] | undefined;
  readonly consistent: boolean;
}

export interface BatchWrite {
  readonly kind: 'batch-write';
  readonly writes: readonly (OnTable &
    (
      | { readonly put: Attributes; readonly remove?: undefined }
      | { readonly put?: undefined; readonly remove: Attributes }
    ))[];
}

export interface BatchGet {
  readonly kind: 'batch-get';
  /** One for each table. */
  readonly reads: readonly (OnTable & {
    readonly keys: readonly Attributes[];
    readonly projection: readonly Path[] | undefined;
    readonly consistent: boolean;
  })[];
}

interface Read extends OnTable {
  readonly index: string | undefined;
  readonly filter: Condition | undefined;
  readonly projection: readonly Path[] | undefined;
  readonly select: string | undefined;
  readonly limit: number | undefined;
  readonly consistent: boolean;
}

/** The condition of a Query on one key attribute. */
export interface KeyCondition {
  readonly name: string;
  readonly is: '=' | '<' | '<=' | '>' | '>=' | 'between' | 'begins_with';
  /** Two for `between`. */
  readonly values: readonly [Value, ...Value[]];
}

export interface Query extends Read {
  readonly kind: 'query';
  readonly keys: readonly KeyCondition[];
  readonly reverse: boolean;
}

export interface Scan extends Read {
  readonly kind: 'scan';
  /** How many segments are read, one after the other. */
  readonly segments: number;
}

export interface CreateIndex extends OnTable {
  readonly kind: 'create-index';
  readonly shape: IndexShape;
}

export interface DropIndex extends OnTable {
  readonly kind: 'drop-index';
  readonly index: string;
}

export type Request =
  Put | Delete | Update | Get | BatchWrite | BatchGet | Query | Scan | CreateIndex | DropIndex;

/** A request in the form of the API. */
export interface Body {
  readonly operation: string;
  readonly body: Readonly<Record<string, unknown>>;
}

/** The request as a client sends it. Pages of a Query or Scan add their ExclusiveStartKey and Segment. */
export function bodyOf(request: Request): Body {
  const writer = new Writer();
  switch (request.kind) {
    case 'put':
    case 'delete':
    case 'update': {
      const { table, condition, returnValues, returnsItem } = request;
      const own =
        request.kind === 'put'
          ? { Item: request.item }
          : request.kind === 'delete'
            ? { Key: request.key }
            : { Key: request.key, UpdateExpression: writer.update(request.actions) };
      return {
        operation: { put: 'PutItem', delete: 'DeleteItem', update: 'UpdateItem' }[request.kind],
        body: {
          TableName: table,
          ...own,
          ConditionExpression: condition && writer.condition(condition),
          ...writer.placeholders(),
          ReturnValues: returnValues,
          ReturnValuesOnConditionCheckFailure: returnsItem ? 'ALL_OLD' : 'NONE',
        },
      };
    }
    case 'get':
      return {
        operation: 'GetItem',
        body: {
          TableName: request.table,
          Key: request.key,
          ProjectionExpression: request.projection && writer.projection(request.projection),
          ...writer.placeholders(),
          ConsistentRead: request.consistent,
        },
      };
    case 'batch-write': {
      const requests: Record<string, object[]> = {};
      for (const { table, put, remove } of request.writes) {
        requests[table] ??= [];
        requests[table].push(
          put ? { PutRequest: { Item: put } } : { DeleteRequest: { Key: remove } },
        );
      }
      return { operation: 'BatchWriteItem', body: { RequestItems: requests } };
    }
    case 'batch-get': {
      const requests = request.reads.map(({ table, keys, projection, consistent }) => {
        const ownWriter = new Writer();
        const read = {
          Keys: keys,
          ProjectionExpression: projection && ownWriter.projection(projection),
          ...ownWriter.placeholders(),
          ConsistentRead: consistent,
        };
        return [table, read];
      });
      return {
        operation: 'BatchGetItem',
        body: { RequestItems: Object.fromEntries(requests) },
      };
    }
    case 'query':
    case 'scan': {
      const keys = request.kind === 'query' && {
        KeyConditionExpression: writer.keyConditions(request.keys),
        ScanIndexForward: !request.reverse,
      };
      return {
        operation: request.kind === 'query' ? 'Query' : 'Scan',
        body: {
          TableName: request.table,
          IndexName: request.index,
          ...keys,
          FilterExpression: request.filter && writer.condition(request.filter),
          ProjectionExpression: request.projection && writer.projection(request.projection),
          ...writer.placeholders(),
          Select: request.select,
          Limit: request.limit,
          ConsistentRead: request.consistent,
        },
      };
    }
    case 'create-index':
      return {
        operation: 'UpdateTable',
        body: {
          TableName: request.table,
          AttributeDefinitions: definitionsOf([request.shape]),
          GlobalSecondaryIndexUpdates: [{ Create: indexBody(request.shape) }],
        },
      };
    case 'drop-index':
      return {
        operation: 'UpdateTable',
        body: {
          TableName: request.table,
          GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: request.index } }],
        },
      };
  }
}

/** The CreateTable of a table. */
export function creationOf(shape: TableShape): Body {
  const locals = shape.indexes.filter(({ isGlobal }) => !isGlobal).map(indexBody);
  const globals = shape.indexes.filter(({ isGlobal }) => isGlobal).map(indexBody);
  return {
    operation: 'CreateTable',
    body: {
      TableName: shape.table,
      AttributeDefinitions: definitionsOf([shape, ...shape.indexes]),
      KeySchema: schemaOf(shape),
      LocalSecondaryIndexes: locals.length > 0 ? locals : undefined,
      GlobalSecondaryIndexes: globals.length > 0 ? globals : undefined,
      BillingMode: 'PAY_PER_REQUEST',
    },
  };
}

function definitionsOf(shapes: readonly KeyShape[]): readonly object[] {
  const types = new Map(
    shapes.flatMap(({ hash, range }) => [...hash, ...range]).map(({ name, type }) => [name, type]),
  );
  return Array.from(types, ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
}

function schemaOf({ hash, range }: KeyShape): readonly object[] {
  return [
    ...hash.map(({ name }) => ({ AttributeName: name, KeyType: 'HASH' })),
    ...range.map(({ name }) => ({ AttributeName: name, KeyType: 'RANGE' })),
  ];
}

function indexBody(shape: IndexShape): object {
  const { index, projected } = shape;
  const Projection =
    projected === undefined
      ? { ProjectionType: 'ALL' }
      : projected.length === 0
        ? { ProjectionType: 'KEYS_ONLY' }
        : { ProjectionType: 'INCLUDE', NonKeyAttributes: projected };
  return { IndexName: index, KeySchema: schemaOf(shape), Projection };
}
