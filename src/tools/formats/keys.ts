import { quotedExcerpt } from '../../base/bytes/index.ts';
import {
  type AttributeValue,
  attributeMapText,
  firstNonFloat,
  fitsItemLimit,
  type Item,
  ItemView,
  isTooLarge,
  jsonLengthOf,
  type KeyType,
  lengthOfList,
  MAX_ITEM_BYTES,
  MAX_PARTITION_KEY_BYTES,
  MAX_SORT_KEY_BYTES,
  measuresWithinLimit,
  PUT_JSON_BYTES_MAX,
  parseAttributeMap,
  parseAttributeValue,
  sizeOfItem,
  sizeOfValue,
  storedFormOf,
  vectorRulesOf,
} from '../../state/item/index.ts';
import { type Members, objectsOf } from './members.ts';
import type { Row } from './rows.ts';
import { vectorIndexesOf } from './vector-indexes.ts';

const PROBLEM_LENGTH_MAX = 200;
/** No value has a hundred times its size as JSON, so that an item of this size is within both limits. */
const SMALL_ITEM_BYTES = PUT_JSON_BYTES_MAX / 100;

export interface KeyAttribute {
  readonly name: string;
  readonly type: KeyType;
  readonly bytesMax: number;
  /** An item may lack the key of an index. */
  readonly isOfIndex: boolean;
  /** Set for the attribute of a vector index, which is a list of this many numbers. */
  readonly dimensions?: number;
  /** Set for a filter attribute of a vector index. */
  readonly mayBeEmpty?: boolean;
}

/** The keys in the input of CreateTable or the description of a table: its partition key, its sort key, and those of its indexes. */
export function keysOfTable(table: Members): KeyAttribute[] {
  const definitions = objectsOf(table['AttributeDefinitions']);
  const types = new Map(definitions.map((one) => [one['AttributeName'], one['AttributeType']]));
  const indexes = [table['GlobalSecondaryIndexes'], table['LocalSecondaryIndexes']].flatMap(
    objectsOf,
  );
  const ordinary = [table, ...indexes].flatMap((owner) =>
    objectsOf(owner['KeySchema']).map(({ AttributeName, KeyType }) => ({
      name: String(AttributeName),
      type: types.get(AttributeName) as KeyType,
      bytesMax: KeyType === 'HASH' ? MAX_PARTITION_KEY_BYTES : MAX_SORT_KEY_BYTES,
      isOfIndex: owner !== table,
    })),
  );
  return [
    ...ordinary,
    ...vectorIndexesOf(table).flatMap(({ partition, vector }) => vectorRulesOf(partition, vector)),
  ];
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
  if (parsed.ok) return checkedRow(line, parsed.value, keys);
  const name = Object.keys(typed).find((one) => !parseAttributeValue(typed[one]).ok);
  const reason = parsed.problem.message.slice(0, PROBLEM_LENGTH_MAX);
  return { line, problem: name === undefined ? reason : `${quotedExcerpt(name)}: ${reason}` };
}

/** Checks the keys and the size of an item whose values are valid. */
export function checkedRow(line: number, item: Item, keys: readonly KeyAttribute[]): Row {
  const problem = problemOf(item, keys);
  return problem === undefined ? { line, item } : { line, problem };
}

function problemOf(item: Item, keys: readonly KeyAttribute[]): string | undefined {
  for (const key of keys) {
    const problem = keyProblemOf(item.get(key.name), key);
    const role = key.dimensions ? 'vector' : key.isOfIndex ? 'index key' : 'key';
    if (problem) return `the ${role} ${quotedExcerpt(key.name)} ${problem}`;
  }
  if (!(item instanceof ItemView) && measuresWithinLimit(item, SMALL_ITEM_BYTES)) return undefined;
  if (item instanceof ItemView ? isTooLarge(item.stored) : !fitsItemLimit(item))
    return `the item has ${sizeOfItem(item)} bytes, and the limit is ${MAX_ITEM_BYTES}`;
  const length = jsonLengthOf(storedFormOf(item));
  if (length <= PUT_JSON_BYTES_MAX) return undefined;
  return `the item has ${length} bytes as JSON, where numbers have all their digits, and the limit is ${PUT_JSON_BYTES_MAX}`;
}

function keyProblemOf(value: AttributeValue | undefined, key: KeyAttribute): string | undefined {
  if (!value) return key.isOfIndex ? undefined : 'is missing';
  if (key.dimensions) return vectorProblemOf(value, key.dimensions);
  if (value.type !== key.type) return `has the type ${value.type}, and the table needs ${key.type}`;
  const size = sizeOfValue(value);
  if (size === 0 && !key.mayBeEmpty) return 'is empty';
  return size > key.bytesMax ? `has ${size} bytes, and the limit is ${key.bytesMax}` : undefined;
}

function vectorProblemOf(value: AttributeValue, dimensions: number): string | undefined {
  if (value.type !== 'L') return `has the type ${value.type}, and the index needs a list`;
  const length = lengthOfList(value);
  if (length !== dimensions) return `has ${length} elements, and the index needs ${dimensions}`;
  const at = firstNonFloat(value);
  return at < 0 ? undefined : `has no 32-bit floating-point number at position ${at}`;
}

/** The type of the column that has this attribute in CSV. Undefined: it is not a key. */
export function columnTypeOf(
  keys: readonly KeyAttribute[],
  name: string,
): KeyType | 'JSON' | undefined {
  const key = keys.find((one) => one.name === name);
  return key?.dimensions ? 'JSON' : key?.type;
}
