import {
  type AttributeValue,
  attributeMapText,
  fitsItemLimit,
  type Item,
  type KeyType,
  MAX_ITEM_BYTES,
  MAX_PARTITION_KEY_BYTES,
  MAX_SORT_KEY_BYTES,
  parseAttributeMap,
  parseAttributeValue,
  sizeOfItem,
  sizeOfValue,
} from '../../state/item/index.ts';
import { type Members, objectsOf } from './members.ts';
import { type Row, shown } from './rows.ts';

const PROBLEM_LENGTH_MAX = 200;

export interface KeyAttribute {
  readonly name: string;
  readonly type: KeyType;
  readonly bytesMax: number;
  /** An item may lack the key of an index. */
  readonly isOfIndex: boolean;
}

/** The keys in the input of CreateTable or the description of a table: its partition key, its sort key, and those of its indexes. */
export function keysOfTable(table: Members): KeyAttribute[] {
  const definitions = objectsOf(table['AttributeDefinitions']);
  const types = new Map(definitions.map((one) => [one['AttributeName'], one['AttributeType']]));
  const indexes = [table['GlobalSecondaryIndexes'], table['LocalSecondaryIndexes']].flatMap(
    objectsOf,
  );
  return [table, ...indexes].flatMap((owner) =>
    objectsOf(owner['KeySchema']).map(({ AttributeName, KeyType }) => ({
      name: String(AttributeName),
      type: types.get(AttributeName) as KeyType,
      bytesMax: KeyType === 'HASH' ? MAX_PARTITION_KEY_BYTES : MAX_SORT_KEY_BYTES,
      isOfIndex: owner !== table,
    })),
  );
}

/** The key of an item in the JSON of the API. Equal keys have equal texts. */
export function keyText(item: Item, keys: readonly KeyAttribute[]): string {
  const key = new Map<string, AttributeValue>();
  for (const { name, isOfIndex } of keys) {
    const value = isOfIndex ? undefined : item.get(name);
    if (value) key.set(name, value);
  }
  return attributeMapText(key);
}

/** `Order ID`, `order_id` and `orderId` are the same in this form. */
export function foldedName(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[\s_-]/g, '');
}

/** Checks an item in the JSON of the API, as PutItem would. */
export function rowOf(line: number, typed: Members, keys: readonly KeyAttribute[]): Row {
  const parsed = parseAttributeMap(typed);
  if (parsed.ok) {
    const problem = problemOf(parsed.value, keys);
    return problem === undefined ? { line, item: parsed.value } : { line, problem };
  }
  const name = Object.keys(typed).find((one) => !parseAttributeValue(typed[one]).ok);
  const reason = parsed.problem.message.slice(0, PROBLEM_LENGTH_MAX).replaceAll(/\p{Cc}/gu, ' ');
  return { line, problem: name === undefined ? reason : `${shown(name)}: ${reason}` };
}

function problemOf(item: Item, keys: readonly KeyAttribute[]): string | undefined {
  for (const key of keys) {
    const problem = keyProblemOf(item.get(key.name), key);
    if (problem) return `the ${key.isOfIndex ? 'index key' : 'key'} ${shown(key.name)} ${problem}`;
  }
  if (fitsItemLimit(item)) return undefined;
  return `the item has ${sizeOfItem(item)} bytes, and the limit is ${MAX_ITEM_BYTES}`;
}

function keyProblemOf(value: AttributeValue | undefined, key: KeyAttribute): string | undefined {
  if (!value) return key.isOfIndex ? undefined : 'is missing';
  if (value.type !== key.type) return `has the type ${value.type}, and the table needs ${key.type}`;
  const size = sizeOfValue(value);
  if (size === 0) return 'is empty';
  return size > key.bytesMax ? `has ${size} bytes, and the limit is ${key.bytesMax}` : undefined;
}
