// The patterns of Lambda's FilterCriteria, which are those of EventBridge and its library, event-ruler.

import { BlockList, isIP } from 'node:net';
import { isMembers, type Members } from '../formats/portable.ts';

/** Tests a value of the record. Undefined stands for a member that is missing. */
type Test = (value: unknown) => boolean;

/** A pattern without `$or`, and without dots in its names. */
interface Rule {
  readonly test?: Test;
  readonly members: ReadonlyMap<string, Rule>;
}

/** A rule matches by a value that was `found`, or only because members are `absent`. */
type Match = 'found' | 'absent' | 'no';

const ANYTHING: Rule = { members: new Map() };
const RULES_MAX = 10_000;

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
/** A misspelt member would match no record, and all records would be skipped permanently. */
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
  const rules = patterns.flatMap((pattern, i) => {
    try {
      return rulesOf(typeof pattern === 'string' ? JSON.parse(pattern) : pattern, [], [ANYTHING]);
    } catch (error) {
      throw new TypeError(`filter ${i + 1}: ${(error as Error).message}`);
    }
  });
  return (record) => rules.length === 0 || rules.some((rule) => match(rule, [record]) !== 'no');
}

/** The rules of a pattern, one for each choice among its `$or`s, added to those that there are. A path that comes again replaces its values. */
function rulesOf(
  pattern: unknown,
  path: readonly string[],
  before: readonly Rule[],
): readonly Rule[] {
  if (!isMembers(pattern) || Object.keys(pattern).length === 0) {
    const form =
      path.length === 0 ? 'an object with members' : 'a list of values, or an object with members';
    throw new Error(`${path.join('.') || 'a pattern'} must be ${form}`);
  }
  return Object.entries(pattern).reduce((rules, [name, inner]) => {
    if (name === '$or' && Array.isArray(inner) && inner.length > 0) {
      const chosen = inner.flatMap((one) => rulesOf(one, path, rules));
      if (chosen.length > RULES_MAX) throw new Error(`$or has more than ${RULES_MAX} combinations`);
      return chosen;
    }
    const place = [...path, ...name.split('.')];
    assertKnown(place);
    if (!Array.isArray(inner)) return rulesOf(inner, place, rules);
    const test = ofAlternatives(inner, place.join('.'));
    return rules.map((rule) => withTest(rule, place, test));
  }, before);
}

function assertKnown(path: readonly string[]): void {
  for (const [i, name] of path.entries()) {
    const known = KNOWN.get(path.slice(0, i).join('.'));
    if (known && !known.includes(name))
      throw new Error(`a record has no ${path.slice(0, i + 1).join('.')}, but ${known.join(', ')}`);
  }
}

function withTest(rule: Rule, [name, ...rest]: readonly string[], test: Test): Rule {
  if (name === undefined) return { ...rule, test };
  const inner = withTest(rule.members.get(name) ?? ANYTHING, rest, test);
  return { ...rule, members: new Map(rule.members).set(name, inner) };
}

function ofAlternatives(list: readonly unknown[], path: string): Test {
  if (list.length === 0) throw new Error(`${path} must not be an empty list`);
  const tests = list.map((one) => (isLeaf(one) ? equalTo(one) : ofOperator(one, path)));
  return (value) => tests.some((test) => test(value));
}

/** Matches the values that a record has at the path of a rule. Names with dots can put several there. */
function match(rule: Rule, values: readonly unknown[]): Match {
  const own = rule.test ? matchLeaves(rule.test, values.flat().filter(isLeaf)) : 'absent';
  if (own === 'no' || rule.members.size === 0) return own;
  const objects = values.filter(isMembers);
  const elements = values.filter(Array.isArray).flat().filter(isMembers);
  if (elements.length === 0) return both(own, matchMembers(rule, objects));
  // Values must be found in one element of a list. Without them, what must be missing must be missing in all.
  const matches = elements.map((element) => matchMembers(rule, [...objects, element]));
  if (matches.includes('found')) return 'found';
  return matches.includes('no') ? 'no' : own;
}

/** Only leaves are compared. An object counts as missing. */
function matchLeaves(test: Test, leaves: readonly unknown[]): Match {
  if (leaves.length === 0) return test(undefined) ? 'absent' : 'no';
  return leaves.some(test) ? 'found' : 'no';
}

function matchMembers(rule: Rule, objects: readonly Members[]): Match {
  let all: Match = 'absent';
  for (const [name, inner] of rule.members) {
    const values = objects.flatMap((object) => valuesAt(object, name));
    all = both(all, match(inner, values));
    if (all === 'no') break;
  }
  return all;
}

/** A dot in the name of an attribute is nesting, too. */
function valuesAt(object: Members, name: string): unknown[] {
  const prefix = `${name}.`;
  return Object.keys(object)
    .filter((key) => key === name || key.startsWith(prefix))
    .map((key) => (key === name ? object[key] : { [key.slice(prefix.length)]: object[key] }));
}

function both(a: Match, b: Match): Match {
  return a === 'no' || b === 'absent' ? a : b;
}

function ofOperator(operator: unknown, path: string): Test {
  const [name, operand] = onlyMember(operator) ?? [];
  const test = name === undefined ? undefined : compileComparison(name, operand);
  if (!test)
    throw new Error(`${path} has ${JSON.stringify(operator)}, which is no valid comparison`);
  return test;
}

function compileComparison(name: string, operand: unknown): Test | undefined {
  if (name === 'exists')
    return typeof operand === 'boolean' ? (value) => operand === (value !== undefined) : undefined;
  if (name === 'numeric') return ofNumeric(operand);
  if (name === 'cidr') return ofAddresses(operand);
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
    ['exactly', (value) => value === wanted],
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

function ofAddresses(operand: unknown): Test | undefined {
  const [, network = '', bits] =
    /^(.+)\/(\d+)$/.exec(typeof operand === 'string' ? operand : '') ?? [];
  const version = isIP(network);
  if (version === 0 || Number(bits) > (version === 4 ? 32 : 128)) return undefined;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const block = new BlockList();
  block.addSubnet(network, Number(bits), family);
  return (value) =>
    typeof value === 'string' && isIP(value) === version && block.check(value, family);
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
