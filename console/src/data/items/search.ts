// A scan or a query as the user describes it, its form in the URL, and its request.
import { parseAttributeValue } from '../../../../src/state/item/index.ts';
import type { Request } from '../code/snippets.ts';
import { isGlobalIndex, keysOf, type TableDescription } from '../tables/description.ts';
import { parsePlainValue } from '../values/text.ts';

export const OPERATORS = [
  ['=', 'equals'],
  ['<>', 'does not equal'],
  ['<', 'is less than'],
  ['<=', 'is at most'],
  ['>', 'is greater than'],
  ['>=', 'is at least'],
  ['between', 'is between'],
  ['begins_with', 'begins with'],
  ['in', 'is one of'],
  ['contains', 'contains'],
  ['not_contains', 'does not contain'],
  ['exists', 'exists'],
  ['not_exists', 'does not exist'],
  ['type', 'has the type'],
] as const;

/** `size` compares the size of the attribute with a number, and `JSON` is any value in plain JSON. */
export const OPERAND_TYPES = [
  ['S', 'String'],
  ['N', 'Number'],
  ['B', 'Binary'],
  ['BOOL', 'Boolean'],
  ['NULL', 'Null'],
  ['JSON', 'JSON'],
  ['size', 'Size'],
] as const;

export type Operator = (typeof OPERATORS)[number][0];
export type OperandType = (typeof OPERAND_TYPES)[number][0];

export const SORT_OPERATORS: readonly Operator[] = [
  '=',
  '<',
  '<=',
  '>',
  '>=',
  'between',
  'begins_with',
];

export interface Comparison {
  readonly operator: Operator;
  readonly value: string;
  /** The upper bound of `between`. */
  readonly upper: string;
}

export interface Filter extends Comparison {
  /** As in `address.lines[0]`. A name in double quotes may have any character. */
  readonly path: string;
  readonly type: OperandType;
}

export interface Search {
  readonly mode: 'scan' | 'query';
  /** Empty for the table itself. */
  readonly index: string;
  /** One for each attribute of the key, in its order. That of a sort key counts only if it has a value. */
  readonly keys: readonly Comparison[];
  readonly filters: readonly Filter[];
  readonly matchesAny: boolean;
  readonly isDescending: boolean;
  readonly isConsistent: boolean;
}

export const NO_COMPARISON: Comparison = { operator: '=', value: '', upper: '' };
export const NEW_FILTER: Filter = { ...NO_COMPARISON, path: '', type: 'S' };

export function searchIn(query: URLSearchParams): Search {
  const comparison = ([operator, value = '', upper = '']: readonly string[]): Comparison => ({
    operator: OPERATORS.find(([one]) => one === operator)?.[0] ?? '=',
    value,
    upper,
  });
  return {
    mode: query.get('mode') === 'query' ? 'query' : 'scan',
    index: query.get('index') ?? '',
    keys: listsIn(query.get('keys')).map(comparison),
    filters: listsIn(query.get('filters')).map(([path = '', type, ...rest]) => ({
      ...comparison(rest),
      path,
      type: OPERAND_TYPES.find(([one]) => one === type)?.[0] ?? 'S',
    })),
    matchesAny: query.get('match') === 'any',
    isDescending: query.get('order') === 'descending',
    isConsistent: query.get('consistent') === 'true',
  };
}

/** The parameters of the URL. Those with their default are empty. */
export function queryOf(search: Search): Record<string, string> {
  const isQuery = search.mode === 'query';
  const parts = ({ operator, value, upper }: Comparison) =>
    operator === 'between' ? [operator, value, upper] : [operator, value];
  const text = (lists: readonly string[][]) => (lists.length > 0 ? JSON.stringify(lists) : '');
  return {
    mode: isQuery ? 'query' : '',
    index: search.index,
    keys: isQuery ? text(search.keys.map(parts)) : '',
    filters: text(search.filters.map((one) => [one.path, one.type, ...parts(one)])),
    match: search.matchesAny ? 'any' : '',
    order: isQuery && search.isDescending ? 'descending' : '',
    consistent: search.isConsistent ? 'true' : '',
  };
}

/** Throws an Error that says what is wrong with the form. */
export function requestOf(table: TableDescription, search: Search): Request {
  const expression = new Placeholders();
  const isQuery = search.mode === 'query';
  const keyTerms = (isQuery ? keysOf(table, search.index) : []).flatMap((key, i) => {
    const comparison = search.keys[i] ?? NO_COMPARISON;
    if (comparison.value !== '' || (comparison.operator === 'between' && comparison.upper !== ''))
      return [termOf({ ...comparison, path: pathOf(key.name), type: key.type }, expression)];
    if (key.isPartition)
      throw new Error(`A query needs a value for the partition key ${key.name}.`);
    return [];
  });
  const filterTerms = search.filters.map((filter) => termOf(filter, expression));
  const isConsistent = search.isConsistent && !isGlobalIndex(table, search.index);
  return {
    operation: isQuery ? 'Query' : 'Scan',
    input: {
      TableName: table.TableName,
      IndexName: search.index || undefined,
      KeyConditionExpression: keyTerms.join(' AND ') || undefined,
      FilterExpression: filterTerms.join(search.matchesAny ? ' OR ' : ' AND ') || undefined,
      ...expression.members(),
      ScanIndexForward: isQuery && search.isDescending ? false : undefined,
      ConsistentRead: isConsistent || undefined,
    },
  };
}

/** Whether a change of these attributes may take an item out of the results, or move it within them. */
export function dependsOn(
  table: TableDescription,
  search: Search,
  changed: readonly string[],
): boolean {
  const { ExpressionAttributeNames = {} } = requestOf(table, search).input as {
    ExpressionAttributeNames?: object;
  };
  const names = [
    ...Object.values(ExpressionAttributeNames),
    ...keysOf(table, search.index).map(({ name }) => name),
  ];
  return changed.some((name) => names.includes(name));
}

/** The path of the attribute with this name. */
export function pathOf(name: string): string {
  return /^\s|\s$|[.["\p{Cc}]/u.test(name) ? JSON.stringify(name) : name;
}

/** Whether the operator compares with values of a type that the user chooses. */
export function hasOperand(operator: Operator): boolean {
  return operator !== 'exists' && operator !== 'not_exists' && operator !== 'type';
}

class Placeholders {
  readonly #names: string[] = [];
  readonly #values: unknown[] = [];

  name(name: string): string {
    if (!this.#names.includes(name)) this.#names.push(name);
    return `#n${this.#names.indexOf(name)}`;
  }

  value(value: unknown): string {
    return `:v${this.#values.push(value) - 1}`;
  }

  members(): object {
    const map = (prefix: string, list: readonly unknown[]) =>
      list.length > 0 ? Object.fromEntries(list.map((one, i) => [prefix + i, one])) : undefined;
    return {
      ExpressionAttributeNames: map('#n', this.#names),
      ExpressionAttributeValues: map(':v', this.#values),
    };
  }
}

function termOf(filter: Filter, placeholders: Placeholders): string {
  const { operator, type, value } = filter;
  const path = pathExpression(filter.path, placeholders);
  const left = type === 'size' ? `size(${path})` : path;
  const operand = (text: string) => placeholders.value(operandOf(filter, text));
  switch (operator) {
    case 'exists':
    case 'not_exists':
      return `attribute_${operator}(${path})`;
    case 'type':
      return `attribute_type(${path}, ${placeholders.value({ S: value })})`;
    case 'begins_with':
    case 'contains':
      return `${operator}(${left}, ${operand(value)})`;
    case 'not_contains':
      return `NOT contains(${left}, ${operand(value)})`;
    case 'between':
      return `${left} BETWEEN ${operand(value)} AND ${operand(filter.upper)}`;
    case 'in':
      return `${left} IN (${listIn(value, type).map(operand).join(', ')})`;
    default:
      return `${left} ${operator} ${operand(value)}`;
  }
}

const STRING = String.raw`"(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*"`;
const STEP = new RegExp(String.raw`(?:^|\.)(?:(${STRING})|([^.["]+))((?:\[\d+\])*)`, 'guy');
const ELEMENT = new RegExp(String.raw`\s*(?:(${STRING})\s*|([^,]*))(?:,|$)`, 'guy');

function pathExpression(text: string, placeholders: Placeholders): string {
  const path = text.trim();
  if (path === '') throw new Error('Each filter needs the name of an attribute.');
  const steps = [...path.matchAll(STEP)];
  if (steps.map(([step]) => step).join('') !== path || path.startsWith('.'))
    throw new Error(`${path} is not a path. Put a name with dots or brackets in double quotes.`);
  return steps
    .map(([, quoted, bare = '', indexes]) => {
      return placeholders.name(quoted ? (JSON.parse(quoted) as string) : bare) + indexes;
    })
    .join('.');
}

/** The values between commas. One in double quotes may have commas itself. */
function listIn(text: string, type: OperandType): string[] {
  const elements = [...text.matchAll(ELEMENT)].flatMap(([, quoted, bare = '']) => {
    if (quoted) return [type === 'JSON' ? quoted : (JSON.parse(quoted) as string)];
    return bare.trim() === '' ? [] : [bare.trim()];
  });
  return elements.length > 0 ? elements : [''];
}

function operandOf({ type, path }: Filter, text: string): unknown {
  const trimmed = text.trim();
  const refuse = (expected: string) => new Error(`The value for ${path} must be ${expected}.`);
  if (type === 'S') return { S: text };
  if (type === 'NULL') return { NULL: true };
  if (type === 'JSON') return parsePlainValue(text);
  if (type === 'BOOL') {
    if (trimmed !== 'true' && trimmed !== 'false') throw refuse('true or false');
    return { BOOL: trimmed === 'true' };
  }
  const value = type === 'B' ? { B: trimmed } : { N: trimmed };
  if (parseAttributeValue(value).ok) return value;
  throw refuse(type === 'B' ? 'in Base64' : 'a number of at most 38 digits');
}

/** Returns no lists if the text is not what {@link queryOf} writes. */
function listsIn(text: string | null): string[][] {
  try {
    const lists: unknown = JSON.parse(text ?? '[]');
    return Array.isArray(lists) ? lists.filter(Array.isArray).map((list) => list.map(String)) : [];
  } catch {
    return [];
  }
}
