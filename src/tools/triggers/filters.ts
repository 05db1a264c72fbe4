// The patterns of Lambda's FilterCriteria, which are those of EventBridge.

import { isMembers } from '../formats/portable.ts';

/** Tests a value of the record. Undefined stands for a member that is missing. */
type Test = (value: unknown) => boolean;

const RECORD_MEMBERS = [
  'eventID',
  'eventName',
  'eventVersion',
  'eventSource',
  'eventSourceARN',
  'awsRegion',
  'dynamodb',
  'userIdentity',
];
const CHANGE_MEMBERS = [
  'ApproximateCreationDateTime',
  'Keys',
  'NewImage',
  'OldImage',
  'SequenceNumber',
  'SizeBytes',
  'StreamViewType',
];
/** A misspelt member would match no record, and all records would be skipped for good. */
const KNOWN = new Map([
  ['', RECORD_MEMBERS],
  ['dynamodb', CHANGE_MEMBERS],
]);

const COMPARISONS = new Map<unknown, (value: number, bound: number) => boolean>([
  ['=', (value, bound) => value === bound],
  ['<', (value, bound) => value < bound],
  ['<=', (value, bound) => value <= bound],
  ['>', (value, bound) => value > bound],
  ['>=', (value, bound) => value >= bound],
]);

/** The patterns in a document: one pattern, a list of them, or Lambda's `FilterCriteria`, `Filters` or `Pattern` around them. */
export function patternsIn(document: unknown): (object | string)[] {
  if (Array.isArray(document)) return document.flatMap(patternsIn);
  if (!isMembers(document)) return [document as string];
  const inner = document['FilterCriteria'] ?? document['Filters'] ?? document['Pattern'];
  return inner === undefined ? [document] : patternsIn(inner);
}

/** Returns whether any pattern matches a record; without patterns, all records match. Throws a TypeError that names what is wrong. */
export function compileFilters(patterns: readonly unknown[]): (record: object) => boolean {
  const tests = patterns.map((pattern, i) => {
    try {
      return ofMembers(typeof pattern === 'string' ? JSON.parse(pattern) : pattern, '');
    } catch (error) {
      throw new TypeError(`filter ${i + 1}: ${(error as Error).message}`);
    }
  });
  return (record) => tests.length === 0 || tests.some((test) => test(record));
}

function ofMembers(pattern: unknown, path: string): Test {
  if (!isMembers(pattern) || Object.keys(pattern).length === 0) {
    const form =
      path === '' ? 'an object with members' : 'a list of values, or an object with members';
    throw new Error(`${path || 'a pattern'} must be ${form}`);
  }
  const tests = Object.entries(pattern).map(([name, inner]): Test => {
    if (name === '$or' && Array.isArray(inner) && inner.length > 0) {
      const alternatives = inner.map((one) => ofMembers(one, path));
      return (value) => alternatives.some((test) => test(value));
    }
    const known = KNOWN.get(path);
    const place = path === '' ? name : `${path}.${name}`;
    if (known && !known.includes(name))
      throw new Error(`a record has no ${place}, but ${known.join(', ')}`);
    const test = Array.isArray(inner) ? ofAlternatives(inner, place) : ofMembers(inner, place);
    return (value) =>
      test(isMembers(value) && Object.hasOwn(value, name) ? value[name] : undefined);
  });
  const matches: Test = (value) => tests.every((test) => test(value));
  return (value) => elementsOf(value).some(matches);
}

function ofAlternatives(list: readonly unknown[], path: string): Test {
  if (list.length === 0) throw new Error(`${path} must not be an empty list`);
  const tests = list.map((one) => (isLeaf(one) ? equalTo(one) : ofOperator(one, path)));
  // Only leaves are compared. An object counts as missing.
  return (value) =>
    elementsOf(value).some((one) => tests.some((test) => test(isLeaf(one) ? one : undefined)));
}

/** A list in the record matches if one of its elements does. */
function elementsOf(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) return [value];
  return value.length > 0 ? value : [undefined];
}

function ofOperator(operator: unknown, path: string): Test {
  const [name, operand] = onlyMember(operator) ?? [];
  const test = name === undefined ? undefined : testOf(name, operand);
  if (!test)
    throw new Error(`${path} has ${JSON.stringify(operator)}, which is no valid comparison`);
  return test;
}

function testOf(name: string, operand: unknown): Test | undefined {
  if (name === 'exists')
    return typeof operand === 'boolean' ? (value) => operand === (value !== undefined) : undefined;
  if (name === 'numeric') return ofNumeric(operand);
  if (name !== 'anything-but') return ofText(name, operand);
  const [inner, operands] = onlyMember(operand) ?? [undefined, operand];
  const tests = [operands].flat().map((one) => {
    if (inner !== undefined) return ofText(inner, one);
    return isLeaf(one) ? equalTo(one) : undefined;
  });
  if (tests.length === 0 || tests.includes(undefined)) return undefined;
  return (value) => value !== undefined && !tests.some((test) => test?.(value));
}

function ofText(name: string, operand: unknown): Test | undefined {
  const [inner, innerOperand] = onlyMember(operand) ?? [];
  const isFolded = name === 'equals-ignore-case' || inner === 'equals-ignore-case';
  const text = isFolded && (name === 'prefix' || name === 'suffix') ? innerOperand : operand;
  if (typeof text !== 'string') return undefined;
  const fold = (one: string) => (isFolded ? one.toLowerCase() : one);
  const wanted = fold(text);
  const test = new Map<string, (value: string) => boolean>([
    ['equals-ignore-case', (value) => value === wanted],
    ['prefix', (value) => value.startsWith(wanted)],
    ['suffix', (value) => value.endsWith(wanted)],
    ['wildcard', ofWildcard(wanted)],
  ]).get(name);
  return test && ((value) => typeof value === 'string' && test(fold(value)));
}

/** `*` stands for any text, and a backslash takes the next character literally. A regular expression could take very long on a large value. */
function ofWildcard(pattern: string): (value: string) => boolean {
  const parts = [''];
  for (const [token] of pattern.matchAll(/\\.|./gsu)) {
    if (token === '*') parts.push('');
    else parts[parts.length - 1] += token.replace(/^\\(?=.)/su, '');
  }
  const [first = '', ...middle] = parts;
  const last = middle.pop();
  return (value) => {
    if (last === undefined) return value === first;
    if (!value.startsWith(first)) return false;
    let at = first.length;
    for (const part of middle) {
      const found = value.indexOf(part, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    return value.length - last.length >= at && value.endsWith(last);
  };
}

function ofNumeric(operand: unknown): Test | undefined {
  if (!Array.isArray(operand) || ![2, 4].includes(operand.length)) return undefined;
  const tests: ((value: number) => boolean)[] = [];
  for (let i = 0; i < operand.length; i += 2) {
    const compare = COMPARISONS.get(operand[i]);
    const bound: unknown = operand[i + 1];
    if (!compare || typeof bound !== 'number') return undefined;
    tests.push((value) => compare(value, bound));
  }
  return (value) => typeof value === 'number' && tests.every((test) => test(value));
}

function equalTo(wanted: unknown): Test {
  return (value) => value === wanted;
}

function onlyMember(value: unknown): readonly [string, unknown] | undefined {
  const entries = isMembers(value) ? Object.entries(value) : [];
  return entries.length === 1 ? entries[0] : undefined;
}

function isLeaf(value: unknown): boolean {
  return value === null || ['string', 'number', 'boolean'].includes(typeof value);
}
