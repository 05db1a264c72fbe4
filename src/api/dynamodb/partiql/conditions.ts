import type { Condition, Operand } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import {
  CONDITION_FUNCTIONS,
  misusedFunction,
  OperandChecks,
  wrongOperandCount,
} from '../expression/operand-checks.ts';
import type { Constants } from './constants.ts';
import type { Expression } from './syntax.ts';
import { shownType, TESTED_TYPES } from './type-names.ts';

const NOT_A_CONDITION = 'WHERE clause must contain an expression that resolves to a boolean';

const NO_OPERAND: Operand = { kind: 'value', value: { type: 'NULL' } };

/** The rules for operands are those of the other expressions. The first error is thrown at once. */
const CHECKS = new OperandChecks({
  note(_issue, message) {
    throw validationError(message);
  },
});

/**
 * Translates the expression after WHERE into the tree that other operations use. Throws
 * ValidationException.
 */
export function conditionOf(expression: Expression, constants: Constants): Condition {
  return new Translator(constants).condition(expression);
}

/** The error for an operator that only has a meaning in a SET, or none. */
function unsupportedOperator(operator: string): Error {
  return validationError(`Unsupported operator in Condition Expression. Operator: ${operator}`);
}

export function unrecognizedFunction(name: string, location: string): Error {
  return validationError(`Unrecognized function: ${name} at ${location}`);
}

class Translator {
  readonly #constants: Constants;

  constructor(constants: Constants) {
    this.#constants = constants;
  }

  condition(expression: Expression): Condition {
    switch (expression.kind) {
      case 'and':
      case 'or':
        return {
          kind: expression.kind,
          terms: expression.terms.map((term) => this.condition(term)),
        };
      case 'not':
        return { kind: 'not', term: this.condition(expression.term) };
      case 'comparison':
        return this.#comparison(expression);
      case 'between': {
        const operand = this.#operand(expression.operand);
        const low = this.#operand(expression.low);
        const high = this.#operand(expression.high);
        for (const one of [operand, low, high]) CHECKS.requireOrdered('BETWEEN', one);
        if (low.kind === 'value' && high.kind === 'value') {
          CHECKS.checkBounds(low.value, high.value);
        }
        return { kind: 'between', operand, low, high };
      }
      case 'in':
        return this.#in(expression);
      case 'is':
        return this.#is(expression);
      case 'call':
        return this.#function(expression);
      case 'like':
        throw unsupportedOperator('LIKE');
      default:
        // Reports what is wrong within the operand, if anything is.
        this.#operand(expression);
        throw validationError(NOT_A_CONDITION);
    }
  }

  #comparison({
    operator,
    left: first,
    right: second,
  }: Extract<Expression, { kind: 'comparison' }>): Condition {
    if (isCondition(first)) return this.#compared(first, operator, second);
    if (isCondition(second)) return this.#compared(second, operator, first);
    return CHECKS.comparison(operator, this.#operand(first), this.#operand(second));
  }

  /** `attribute_exists(a) = true` is the condition itself, and `= false` is its opposite. */
  #compared(expression: Expression, operator: string, other: Expression): Condition {
    const term = this.condition(expression);
    const value = this.#constants.valueOf(other);
    if (value?.type !== 'BOOL' || (operator !== '=' && operator !== '<>')) {
      throw validationError('A condition can only be compared with true or false, by = or <>');
    }
    return value.value === (operator === '=') ? term : { kind: 'not', term };
  }

  #in({ operand, candidates }: Extract<Expression, { kind: 'in' }>): Condition {
    if (candidates.kind !== 'list' || candidates.members.length === 0) {
      throw validationError(
        'IN operator must have a path on its left side and a list with at least one member on its right side',
      );
    }
    CHECKS.checkCandidates(candidates.members.length);
    return {
      kind: 'in',
      operand: this.#operand(operand),
      candidates: candidates.members.map((member) => this.#operand(member)),
    };
  }

  #is({ operand: tested, type }: Extract<Expression, { kind: 'is' }>): Condition {
    if (tested.kind === 'parameter') {
      throw validationError(
        'The left hand side argument to IS must be a Variable Reference, Literal, or Path',
      );
    }
    const wanted = TESTED_TYPES.get(type);
    if (wanted === undefined && type !== 'missing') {
      throw validationError(
        `Unsupported data type for IS operator: ${shownType(type)}. Supported data types are ` +
          `[MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST] at ${this.#constants.location(tested.at)}`,
      );
    }
    const operand = this.#operand(tested);
    if (operand.kind === 'path') {
      return wanted
        ? { kind: 'attribute_type', path: operand.path, type: wanted }
        : { kind: 'attribute_not_exists', path: operand.path };
    }
    const isOfType = operand.kind === 'value' && operand.value.type === wanted;
    return { kind: isOfType ? 'and' : 'or', terms: [] };
  }

  #function({ name, operands, at }: Extract<Expression, { kind: 'call' }>): Condition {
    const wanted = CONDITION_FUNCTIONS.get(name);
    if (wanted === undefined) {
      if (name === 'size') throw validationError(misusedFunction(name));
      throw unrecognizedFunction(name, this.#constants.location(at));
    }
    if (operands.length !== wanted) throw validationError(wrongOperandCount(name, operands.length));
    const [first = NO_OPERAND, second = NO_OPERAND] = operands.map((one) => this.#operand(one));
    if (name !== 'attribute_type') return CHECKS.call(name, first, second);
    // Unlike an expression, a statement cannot ask for the type of a value.
    const type = CHECKS.typeName(second);
    return { kind: name, path: CHECKS.asPath(name, first), type };
  }

  #operand(expression: Expression): Operand {
    switch (expression.kind) {
      case 'path':
        return { kind: 'path', path: expression.path };
      case 'arithmetic':
      case 'sign':
        throw unsupportedOperator(expression.operator);
      case 'missing':
        throw validationError('MISSING can only be compared by IS');
      case 'call': {
        const { name, operands, at } = expression;
        if (CONDITION_FUNCTIONS.has(name)) throw validationError(misusedFunction(name));
        if (name !== 'size') throw unrecognizedFunction(name, this.#constants.location(at));
        const [operand] = operands;
        if (operand === undefined || operands.length !== 1) {
          throw validationError(wrongOperandCount(name, operands.length));
        }
        return { kind: 'size', path: CHECKS.asPath(name, this.#operand(operand)) };
      }
      default: {
        const value = this.#constants.valueOf(expression);
        if (value === undefined) {
          throw validationError('A condition cannot be an operand of this operator or function');
        }
        return { kind: 'value', value };
      }
    }
  }
}

function isCondition(expression: Expression): boolean {
  switch (expression.kind) {
    case 'and':
    case 'or':
    case 'not':
    case 'comparison':
    case 'between':
    case 'in':
    case 'is':
    case 'like':
      return true;
    case 'call':
      return CONDITION_FUNCTIONS.has(expression.name);
    default:
      return false;
  }
}
