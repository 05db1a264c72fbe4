import { globalIndexesOf, localIndexesOf, type Table } from '../../../state/controller/index.ts';
import {
  type AttributeValue,
  type Condition,
  encodeBase64,
  type Item,
  namesInCondition,
  namesInUpdate,
  type Projection,
  type ReturnValues,
  type Update,
} from '../../../state/item/index.ts';
import {
  type DynamoDbAction,
  EVERY,
  type RequestContext,
  type Values,
} from '../../policy/index.ts';
import type { Call } from '../call.ts';
import { keyAttributes } from '../key-attributes.ts';
import { arnOf, authorize, type CallerContext } from './authorize.ts';

// The facts of reads and writes. They come from the parsed request, in which placeholders are replaced and legacy parameters are
// translated. The request has not been checked against the table yet, because those errors would show the table's keys and indexes.

/** Authorizes the read of one item. */
export function authorizeGet(
  call: Call,
  action: DynamoDbAction,
  table: Table,
  key: Item,
  projection: Projection | undefined,
): void {
  noteKeys(call, table, key);
  authorize(call, action, table.spec, () => ({
    leadingKeys: textsOf([key.get(table.spec.partitionKey.name)]),
    attributes: projection ? [...key.keys(), ...projection.map(([head]) => head)] : EVERY,
    select: projection ? 'SPECIFIC_ATTRIBUTES' : 'ALL_ATTRIBUTES',
  }));
}

/** The values that a request allows for the partition key of this name. Undefined: any. */
export type Partitions = (name: string) => readonly (AttributeValue | undefined)[] | undefined;

export interface PageAccess {
  readonly index?: string | undefined;
  readonly partitions?: Partitions | undefined;
  readonly select?: string | undefined;
  readonly projection?: Projection | undefined;
  readonly filter?: Condition | undefined;
}

/** Authorizes a Query, a Scan or a SELECT. The key attributes always count, since LastEvaluatedKey shows them. */
export function authorizePage(
  call: CallerContext,
  action: DynamoDbAction,
  table: Table,
  page: PageAccess,
): void {
  const factsOf = (): RequestContext => {
    const index = [...localIndexesOf(table), ...globalIndexesOf(table)].find(
      ({ name }) => name === page.index,
    );
    const keys = [...(index?.partition ?? []), ...keyAttributes(table), ...(index?.sort ?? [])].map(
      ({ name }) => name,
    );
    const partitions = page.partitions?.(keys[0] as string);
    const whole = index ? 'ALL_PROJECTED_ATTRIBUTES' : 'ALL_ATTRIBUTES';
    const select = page.select ?? (page.projection ? 'SPECIFIC_ATTRIBUTES' : whole);
    let returned: readonly string[] | undefined = page.projection?.map(([head]) => head);
    if (select === 'COUNT') returned = [];
    if (select === 'ALL_PROJECTED_ATTRIBUTES') returned = index?.projected;
    return {
      leadingKeys: textsOf(partitions),
      furtherKeys: index?.partition.slice(1).map(({ name }) => textsOf(page.partitions?.(name))),
      attributes: returned ? [...keys, ...returned, ...namesInCondition(page.filter)] : EVERY,
      select,
      isFullTableScan: partitions === undefined,
    };
  };
  if (call.trail?.keys) {
    const { leadingKeys = EVERY } = factsOf();
    for (const key of leadingKeys === EVERY ? [] : leadingKeys)
      call.trail.noteKey(arnOf(table.spec.name, page.index), [key]);
  }
  authorize(call, action, table.spec, factsOf, page.index);
}

export interface WriteAccess {
  readonly condition?: Condition | undefined;
  readonly update?: Update | undefined;
  readonly returnValues?: ReturnValues | undefined;
  readonly returnItemOnConditionFailure?: boolean;
}

/**
 * Authorizes a write or the check of a condition. `subject` is the item or the key, or the partitions that a WHERE names. A write that
 * returns attributes also needs the right to read them (Z3). For UPDATED_OLD and UPDATED_NEW, an Allow of UpdateItem can give it.
 */
export function authorizeWrite(
  call: Call,
  action: DynamoDbAction,
  table: Table,
  subject: Item | Partitions,
  write: WriteAccess,
): void {
  const { spec } = table;
  const { returnValues = 'NONE', returnItemOnConditionFailure: returnsOld } = write;
  noteKeys(call, table, subject);
  authorize(call, action, spec, () => ({
    ...touchedBy(table, subject, write),
    returnValues: returnsOld ? [returnValues, 'ALL_OLD'] : [returnValues],
  }));
  if (returnValues === 'NONE' && !returnsOld) return;
  authorize(call, action.startsWith('PartiQL') ? 'PartiQLSelect' : 'GetItem', spec, () => {
    const { leadingKeys, attributes } = touchedBy(table, subject, write);
    const read: RequestContext = { leadingKeys, isFullTableScan: false };
    if (returnsOld || returnValues.startsWith('ALL_')) {
      return { ...read, attributes: EVERY, select: 'ALL_ATTRIBUTES' };
    }
    return { ...read, attributes, select: 'SPECIFIC_ATTRIBUTES', returnedByUpdate: returnValues };
  });
}

function noteKeys({ trail }: Call, table: Table, subject: Item | Partitions): void {
  if (!trail?.keys) return;
  const texts = keyAttributes(table).flatMap(({ name }) => {
    const found = textsOf(typeof subject === 'function' ? subject(name) : [subject.get(name)]);
    return found === EVERY ? [] : found.slice(0, 1);
  });
  if (texts.length > 0) trail.noteKey(arnOf(table.spec.name, undefined), texts);
}

function touchedBy(
  { spec }: Table,
  subject: Item | Partitions,
  { condition, update = [] }: WriteAccess,
): RequestContext {
  const { name } = spec.partitionKey;
  const isWhere = typeof subject === 'function';
  return {
    leadingKeys: textsOf(isWhere ? subject(name) : [subject.get(name)]),
    attributes: [
      ...(isWhere ? [] : subject.keys()),
      ...namesInCondition(condition),
      ...namesInUpdate(update),
    ],
  };
}

/** Partition keys as policies write them. A request that names no proper key counts as one for every key. */
function textsOf(values: ReturnType<Partitions> = []): Values {
  const texts: string[] = [];
  for (const value of values) {
    if (value?.type === 'S' || value?.type === 'N') texts.push(value.value);
    else if (value?.type === 'B') texts.push(encodeBase64(value.value));
    else return EVERY;
  }
  return texts.length > 0 ? texts : EVERY;
}
