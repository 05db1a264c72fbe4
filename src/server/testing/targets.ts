import { keyEqualitiesOf, summaryOf } from '../../api/dynamodb/index.ts';
import type { FaultRule, StreamValue } from '../../public-types.ts';
import { attributeMapText } from '../../state/item/index.ts';
import {
  asList,
  asObject,
  asString,
  type Document,
  type Item,
  type SeenRequest,
} from './seen-request.ts';

/** The target of a request, or of one member of a batch or a transaction. */
export interface Target {
  readonly table: string | undefined;
  readonly index?: string | undefined;
  /** The key, or for a Query the attributes that must be equal to something. */
  readonly key?: Item | undefined;
  /** A put has the whole item instead, and a statement all attributes that it fixes. */
  readonly item?: Item | undefined;
  /** Set for a statement, whose operation does not tell. */
  readonly isWrite?: boolean;
}

/** Each rule asks for the targets, and statements are costly to parse. */
const KNOWN = new WeakMap<Document, readonly Target[]>();

/** The targets of a request, in the order of its members. */
export function targetsOf(request: SeenRequest): readonly Target[] {
  return KNOWN.getOrInsertComputed(request.input, () => findTargets(request));
}

function findTargets({ operation, input }: SeenRequest): readonly Target[] {
  switch (operation) {
    case 'BatchGetItem':
    case 'BatchWriteItem':
      return membersOfBatch(input).map(({ target }) => target);
    case 'TransactGetItems':
    case 'TransactWriteItems':
      return asList(input['TransactItems']).map((action) => targetIn(onlyMemberOf(action)));
    case 'BatchExecuteStatement':
    case 'ExecuteTransaction':
      return asList(input['Statements'] ?? input['TransactStatements']).flatMap((member) =>
        targetsOfStatement(member).slice(0, 1),
      );
    case 'ExecuteStatement':
      return targetsOfStatement(input);
    case 'Query':
      return [{ ...targetIn(input), key: equalitiesOf(input) }];
    default:
      return [targetIn(input)];
  }
}

export interface BatchMember {
  /** The table as the request names it, which may be by its ARN. */
  readonly name: string;
  readonly member: unknown;
  readonly target: Target;
}

export function membersOfBatch(input: Document): readonly BatchMember[] {
  return Object.entries(asObject(input['RequestItems'])).flatMap(([name, asked]) => {
    const isWrite = Array.isArray(asked);
    return asList(isWrite ? asked : asObject(asked)['Keys']).map((member) => {
      const single = isWrite ? onlyMemberOf(member) : { Key: member };
      return { name, member, target: targetIn({ ...single, TableName: name }) };
    });
  });
}

export function isChosen({ table, index, key }: FaultRule, target: Target): boolean {
  const attributes = target.key ?? target.item ?? {};
  return (
    (table === undefined || table === target.table) &&
    (index === undefined || index === target.index) &&
    Object.entries(key ?? {}).every(([name, value]) => isEqual(value, asObject(attributes[name])))
  );
}

/** `wanted` is typed, and has one member. */
export function isEqual(wanted: StreamValue, { S, N, B }: StreamValue): boolean {
  if (wanted.N === undefined || N === undefined)
    return wanted.N === N && wanted.S === S && wanted.B === B;
  // Longer numbers may differ although they give the same double.
  return wanted.N === N || (Math.max(wanted.N.length, N.length) <= 15 && +wanted.N === +N);
}

function targetIn(input: Document): Target {
  const { TableName, TableArn, ResourceArn, StreamArn, ShardIterator, IndexName, Key, Item } =
    input;
  const named = asString(TableName ?? TableArn ?? ResourceArn ?? StreamArn ?? ShardIterator);
  return {
    table: /:table\/([^/]+)/.exec(named ?? '')?.[1] ?? named,
    index: asString(IndexName),
    key: Key === undefined ? undefined : (asObject(Key) as Item),
    item: Item === undefined ? undefined : (asObject(Item) as Item),
  };
}

function targetsOfStatement(member: unknown): Target[] {
  const { Statement, Parameters } = asObject(member);
  const summary = summaryOf(asString(Statement) ?? '', asList(Parameters));
  if (!summary) return [{ table: undefined }];
  const { fixed, ...common } = summary;
  return fixed.map((item) => ({ ...common, item: JSON.parse(attributeMapText(item)) }));
}

function equalitiesOf(input: Document): Item {
  const names = asObject(input['ExpressionAttributeNames']);
  const values = asObject(input['ExpressionAttributeValues']);
  const terms = keyEqualitiesOf(asString(input['KeyConditionExpression']) ?? '', names, values);
  const legacy = Object.entries(asObject(input['KeyConditions'])).flatMap(([name, condition]) => {
    const { ComparisonOperator, AttributeValueList } = asObject(condition);
    return ComparisonOperator === 'EQ' ? [[name, asList(AttributeValueList)[0]]] : [];
  });
  return Object.fromEntries([...terms, ...legacy]);
}

function onlyMemberOf(value: unknown): Document {
  return asObject(Object.values(asObject(value)).find(Boolean));
}
