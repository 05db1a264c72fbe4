import type { KeyAttribute } from '../../../state/controller/index.ts';
import {
  type AttributeValue,
  asFilterValue,
  type Condition,
  namesInCondition,
  type Operand,
} from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import { parseCondition } from '../expression/condition.ts';
import { allOf, conjunctsOf } from '../expression/condition-paths.ts';
import { notDistinct } from '../expression/operand-checks.ts';
import type { Placeholders } from '../expression/placeholders.ts';

const EXPRESSION = 'SearchConditionExpression';
const CONDITIONS_MAX = 50;

/** A test of one attribute. */
interface Predicate {
  readonly term: Condition;
  readonly name: string;
  readonly operator: string;
  readonly values: readonly AttributeValue[];
}

const RANGE_OPERATORS = ['<', '<=', '>', '>=', 'BETWEEN'];

/** Checks what can be seen without the index. Throws ValidationException. */
export function parseSearchCondition(source: string, placeholders: Placeholders): Condition {
  const { condition, nestedHeads } = parseCondition(EXPRESSION, source, placeholders);
  const { length } = predicatesOf(condition);
  if (length > CONDITIONS_MAX)
    throw invalid(
      `The expression contains too many conditions; number of conditions: ${length}, maximum: ${CONDITIONS_MAX}`,
    );
  if (nestedHeads.size > 0)
    throw invalid(`${EXPRESSION} cannot have conditions on nested attributes`);
  return condition;
}

function invalid(problem: string): Error {
  return validationError(`Invalid ${EXPRESSION}: ${problem}`);
}

function notAllowed(name: string): Error {
  return invalid(`The function is not allowed in a search condition; function: ${name}`);
}

function predicatesOf(term: Condition): readonly Predicate[] {
  switch (term.kind) {
    case 'and':
    case 'or':
      return term.terms.flatMap(predicatesOf);
    case 'not':
      return predicatesOf(term.term);
    case 'attribute_exists':
    case 'attribute_not_exists':
      return [{ term, name: term.path[0], operator: term.kind, values: [] }];
    case 'compare': {
      const { left, right, comparator } = term;
      const [subject, other] = left.kind === 'value' ? [right, left] : [left, right];
      return [predicateOf(term, comparator, subject, other)];
    }
    case 'between':
      return [predicateOf(term, 'BETWEEN', term.operand, term.low, term.high)];
    case 'in':
      return [predicateOf(term, 'IN', term.operand, ...term.candidates)];
    default:
      throw notAllowed(term.kind);
  }
}

function predicateOf(
  term: Condition,
  operator: string,
  subject: Operand,
  ...others: readonly Operand[]
): Predicate {
  if ([subject, ...others].some(({ kind }) => kind === 'size')) throw notAllowed('size');
  const isSubject = (other: Operand) =>
    subject.kind === 'path' && other.kind === 'path' && other.path[0] === subject.path[0];
  if (subject.kind === 'path' && others.some(isSubject))
    throw invalid(notDistinct(operator, subject.path));
  const values = others.flatMap((other) => (other.kind === 'value' ? other.value : []));
  if (subject.kind !== 'path' || values.length < others.length)
    throw invalid(`A condition must compare one attribute with values; operator: ${operator}`);
  return { term, name: subject.path[0], operator, values };
}

export interface SearchScope {
  /** The value of the HASH attribute, if the index has one. */
  readonly partition: AttributeValue | undefined;
  /** The rest of the condition. */
  readonly filter: Condition | undefined;
}

/** Checks the condition against the SearchSchema of an index. Throws ValidationException. */
export function planSearchCondition(
  condition: Condition | undefined,
  hash: KeyAttribute | undefined,
  filters: readonly KeyAttribute[],
): SearchScope {
  if (!condition) {
    if (!hash) return { partition: undefined, filter: undefined };
    throw validationError(`${EXPRESSION} must be provided when SearchSchema has a HASH key`);
  }
  const predicates = predicatesOf(condition);
  const terms = conjunctsOf(condition);
  const ofHash = hash && hashPredicate(hash, predicates, terms);
  const schema = hash ? [hash, ...filters] : filters;
  const foreign = [...namesInCondition(condition)].find(
    (one) => !schema.some(({ name }) => name === one),
  );
  if (foreign !== undefined)
    throw validationError(
      `${EXPRESSION} must not contain any attributes that is not in SearchSchema. Invalid attribute: ${foreign}`,
    );
  for (const key of schema)
    for (const predicate of predicates) if (predicate.name === key.name) checkTypes(predicate, key);
  const rest = terms.filter((term) => term !== ofHash?.term).map(withDoubles);
  return { partition: ofHash?.values[0], filter: allOf(rest) };
}

/** Unlike the HASH attribute, filters compare numbers as doubles. */
function withDoubles(term: Condition): Condition {
  const rounded = (operand: Operand): Operand =>
    operand.kind === 'value' ? { kind: 'value', value: asFilterValue(operand.value) } : operand;
  switch (term.kind) {
    case 'and':
    case 'or':
      return { ...term, terms: term.terms.map(withDoubles) };
    case 'not':
      return { ...term, term: withDoubles(term.term) };
    case 'compare':
      return { ...term, left: rounded(term.left), right: rounded(term.right) };
    case 'between':
      return { ...term, low: rounded(term.low), high: rounded(term.high) };
    case 'in':
      return { ...term, candidates: term.candidates.map(rounded) };
    default:
      return term;
  }
}

function hashPredicate(
  { name }: KeyAttribute,
  predicates: readonly Predicate[],
  conjuncts: readonly Condition[],
): Predicate {
  const [first, ...others] = predicates.filter((predicate) => predicate.name === name);
  if (!first)
    throw validationError(`${EXPRESSION} must have all HASH attributes in configured SearchSchema`);
  if (others.length === 0 && first.operator === '=' && conjuncts.includes(first.term)) return first;
  throw validationError(
    `${EXPRESSION} must use = on the HASH attribute, not inside OR or NOT; HASH attribute: ${name}`,
  );
}

function checkTypes({ operator, values }: Predicate, { name, type }: KeyAttribute): void {
  if (type !== 'N' && RANGE_OPERATORS.includes(operator))
    throw validationError(
      `${EXPRESSION} allows this operator only on Number (N) attributes; operator: ${operator}, attribute: ${name}, attribute type: ${type}`,
    );
  const other = values.find((value) => value.type !== type);
  if (other)
    throw validationError(
      `Type of '${name}' attribute in ${EXPRESSION} (${other.type}) does not match type in search schema (${type})`,
    );
}
