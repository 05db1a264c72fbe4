import type { AttributeValue, Path, SetValue, UpdateAction } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import {
  CONDITION_FUNCTIONS,
  pathRequired,
  wrongOperandCount,
} from '../expression/operand-checks.ts';
import { clashMessage, PathTree } from '../expression/path-tree.ts';
import { unrecognizedFunction } from './conditions.ts';
import type { Constants } from './constants.ts';
import type { Change, Expression } from './syntax.ts';

type Call = Extract<Expression, { kind: 'call' }>;

/** Functions that UpdateItem has as sections of their own. */
const SET_FUNCTIONS: ReadonlyMap<string, 'add' | 'delete'> = new Map([
  ['set_add', 'add'],
  ['set_delete', 'delete'],
]);

/** Translates SET and REMOVE into the actions of an UpdateItem. Throws ValidationException. */
export function updateOf(
  changes: readonly Change[],
  constants: Constants,
): readonly UpdateAction[] {
  const actions = changes.map((change) => actionOf(change, constants));
  refuseClashes(actions);
  return actions;
}

/** Refuses two paths of which one leads into the other. Throws ValidationException. */
export function refuseClashes(parts: readonly { readonly path: Path }[]): void {
  const tree = new PathTree();
  for (const { path } of parts) {
    const clash = tree.insert(path);
    // The later path comes first, unlike in the expressions of other operations.
    if (clash) throw validationError(clashMessage(clash.issue, path, clash.other));
  }
}

function actionOf(change: Change, constants: Constants): UpdateAction {
  if (change.kind === 'remove') return change;
  const { path, value } = change;
  if (value.kind === 'call') {
    const kind = SET_FUNCTIONS.get(value.name);
    if (kind) return { kind, path, value: membersOf(value, path, constants) };
  }
  return { kind: 'set', path, value: setValueOf(value, constants) };
}

/** The members in `SET a = set_add(a, <<…>>)`, whose first argument has to be its target. */
function membersOf(
  { name, operands, at }: Call,
  target: Path,
  constants: Constants,
): AttributeValue {
  const [first, second] = operands;
  const shown = name.toUpperCase();
  if (first === undefined || second === undefined || operands.length !== 2) {
    throw validationError(`${shown} must have exactly two arguments at ${constants.location(at)}`);
  }
  if (first.kind !== 'path' || !isSamePath(first.path, target)) {
    throw validationError(
      `The first argument to ${shown} must equal the assignment value at ${constants.location(at)}`,
    );
  }
  const members = constants.valueOf(second);
  if (members?.type === 'SS' || members?.type === 'NS' || members?.type === 'BS') return members;
  throw validationError(
    `The second argument to ${shown} must be a value with type SET at ${constants.location(first.at)}`,
  );
}

function isSamePath(a: Path, b: Path): boolean {
  return a.length === b.length && a.every((step, i) => step === b[i]);
}

function setValueOf(expression: Expression, constants: Constants): SetValue {
  switch (expression.kind) {
    case 'path':
      return { kind: 'path', path: expression.path };
    case 'arithmetic': {
      const { operator } = expression;
      if (operator !== '+' && operator !== '-') throw unsupportedOperator(operator);
      const left = setValueOf(expression.left, constants);
      const right = setValueOf(expression.right, constants);
      return { kind: operator === '+' ? 'plus' : 'minus', left, right };
    }
    case 'sign':
      throw validationError(wrongOperandCount(expression.operator, 1));
    case 'call':
      return callOf(expression, constants);
    case 'is':
      throw validationError('IS operator is not supported in update expressions');
    case 'comparison':
      throw unsupportedOperator(expression.operator);
    case 'missing':
      throw validationError('MISSING cannot be assigned. Use REMOVE to remove an attribute');
    default: {
      const value = constants.valueOf(expression);
      if (value) return { kind: 'value', value };
      throw unsupportedOperator(expression.kind.toUpperCase());
    }
  }
}

function callOf({ name, operands, at }: Call, constants: Constants): SetValue {
  if (name === 'size' || CONDITION_FUNCTIONS.has(name)) {
    throw validationError(`The function is not allowed in an update expression; function: ${name}`);
  }
  if (name !== 'list_append' && name !== 'if_not_exists') {
    throw unrecognizedFunction(name, constants.location(at));
  }
  const [first, second] = operands;
  if (first === undefined || second === undefined || operands.length !== 2) {
    throw validationError(wrongOperandCount(name, operands.length));
  }
  if (name === 'list_append') {
    return {
      kind: name,
      first: setValueOf(first, constants),
      second: setValueOf(second, constants),
    };
  }
  if (first.kind !== 'path') throw validationError(pathRequired(name));
  return { kind: name, path: first.path, otherwise: setValueOf(second, constants) };
}

function unsupportedOperator(operator: string): Error {
  return validationError(`Unsupported operator in update expression. Operator: ${operator}`);
}
