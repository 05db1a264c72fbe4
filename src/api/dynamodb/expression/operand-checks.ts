import {
  type AttributeType,
  type AttributeValue,
  type Comparator,
  type Condition,
  compareValues,
  evaluateSize,
  type Operand,
  type Path,
} from '../../../state/item/index.ts';
import { type ExpressionReader, showPath } from './reader.ts';

/** A placeholder for a missing path until the reader throws. */
export const NOWHERE: Path = [''];

const IN_OPERANDS_MAX = 100;

/**
 * The functions that are conditions, with the number of their operands. `size` is an operand. Names of functions are case-sensitive,
 * unlike keywords.
 */
export const CONDITION_FUNCTIONS: ReadonlyMap<string, number> = new Map([
  ['attribute_exists', 1],
  ['attribute_not_exists', 1],
  ['attribute_type', 2],
  ['begins_with', 2],
  ['contains', 2],
]);
export const UPDATE_FUNCTIONS: ReadonlySet<string> = new Set(['if_not_exists', 'list_append']);

const TYPES: readonly AttributeType[] = ['B', 'NULL', 'SS', 'BOOL', 'L', 'BS', 'N', 'NS', 'S', 'M'];

/**
 * The rules of operators and functions for their operands, as far as they can be checked without an
 * item.
 */
export class OperandChecks {
  readonly #reader: Pick<ExpressionReader, 'note'>;

  constructor(reader: Pick<ExpressionReader, 'note'>) {
    this.#reader = reader;
  }

  /** DynamoDB knows all functions everywhere, and allows each in either conditions or updates. */
  refuseFunction(name: string): void {
    const isKnown = name === 'size' || CONDITION_FUNCTIONS.has(name) || UPDATE_FUNCTIONS.has(name);
    if (isKnown) this.#reader.note('function-misuse', misusedFunction(name));
    else this.#reader.note('function-name', `Invalid function name; function: ${name}`);
  }

  comparison(comparator: Comparator, left: Operand, right: Operand): Condition {
    this.#requireDistinct(comparator, left, right);
    if (comparator !== '=' && comparator !== '<>') {
      this.requireOrdered(comparator, left);
      this.requireOrdered(comparator, right);
    }
    return { kind: 'compare', comparator, left, right };
  }

  /** The condition of one of the `CONDITION_FUNCTIONS`. */
  call(name: string, first: Operand, second: Operand): Condition {
    switch (name) {
      case 'attribute_exists':
      case 'attribute_not_exists':
        return { kind: name, path: this.asPath(name, first) };
      case 'attribute_type':
        return this.#typeIs(first, this.typeName(second));
      case 'begins_with':
        this.#requireDistinct(name, first, second);
        for (const operand of [first, second]) this.#requireStringOrBinary(name, operand);
        return { kind: name, operand: first, prefix: second };
      default:
        this.#requireDistinct(name, first, second);
        return { kind: 'contains', operand: first, member: second };
    }
  }

  checkCandidates(count: number): void {
    if (count <= IN_OPERANDS_MAX) return;
    this.#reader.note(
      'operand-count',
      `The IN operator is provided with too many operands; number of operands: ${count}`,
    );
  }

  checkBounds(low: AttributeValue, high: AttributeValue): void {
    const order = compareValues(low, high);
    if (order !== undefined && order <= 0) return;
    const rule =
      order === undefined
        ? 'requires same data type for lower and upper bounds'
        : 'requires upper bound to be greater than or equal to lower bound';
    this.#reader.note(
      'operand-type',
      `The BETWEEN operator ${rule}; lower bound operand: ${showValue(low)}, upper bound operand: ${showValue(high)}`,
    );
  }

  asPath(name: string, operand: Operand): Path {
    if (operand.kind === 'path') return operand.path;
    this.#reader.note('operand-type', pathRequired(name));
    return NOWHERE;
  }

  /**
   * The operand `size(…)`. A value of the request has its size here already. DynamoDB counts these, too, although
   * its documentation speaks of paths.
   */
  sizeOf(operand: Operand): Operand {
    if (operand.kind === 'path') return { kind: 'size', path: operand.path };
    const count = operand.kind === 'value' ? evaluateSize(operand.value) : undefined;
    if (count === undefined) {
      this.refuseType('size', typeOf(operand) ?? 'N');
      return { kind: 'size', path: NOWHERE };
    }
    return { kind: 'value', value: count };
  }

  /** The condition `attribute_type(…)`. The type of a value of the request is known already. */
  #typeIs(operand: Operand, type: AttributeType): Condition {
    if (operand.kind !== 'value') {
      return { kind: 'attribute_type', path: this.asPath('attribute_type', operand), type };
    }
    const [left, right] = [operand.value.type, type].map(
      (value): Operand => ({ kind: 'value', value: { type: 'S', value } }),
    ) as [Operand, Operand];
    return { kind: 'compare', comparator: '=', left, right };
  }

  typeName(operand: Operand): AttributeType {
    if (operand.kind !== 'value' || operand.value.type !== 'S') {
      this.refuseType('attribute_type', typeOf(operand) ?? '{NS,SS,L,BS,N,M,B,BOOL,NULL,S}');
      return 'S';
    }
    const name = operand.value.value;
    const type = TYPES.find((candidate) => candidate === name);
    if (type !== undefined) return type;
    this.#reader.note(
      'operand-type',
      `Invalid attribute type name found; type: ${name}, valid types: {${TYPES.join(',')}}`,
    );
    return 'S';
  }

  refuseType(name: string, type: string): void {
    this.#reader.note(
      'operand-type',
      `Incorrect operand type for operator or function; operator or function: ${name}, operand type: ${type}`,
    );
  }

  #requireStringOrBinary(name: string, operand: Operand): void {
    const type = typeOf(operand);
    if (type !== undefined && type !== 'S' && type !== 'B') this.refuseType(name, type);
  }

  requireOrdered(operator: string, operand: Operand): void {
    const type = typeOf(operand);
    if (type === undefined || type === 'S' || type === 'N' || type === 'B') return;
    this.refuseType(operator, type);
  }

  #requireDistinct(operator: string, left: Operand, right: Operand): void {
    if (left.kind !== 'path' || right.kind !== 'path') return;
    if (showPath(left.path) === showPath(right.path))
      this.#reader.note('distinct', notDistinct(operator, left.path));
  }
}

export function notDistinct(operator: string, first: Path): string {
  return `The first operand must be distinct from the remaining operands for this operator or function; operator: ${operator}, first operand: ${showPath(first)}`;
}

/** The type of an operand, as far as it is known without an item. */
function typeOf(operand: Operand): AttributeType | undefined {
  if (operand.kind === 'value') return operand.value.type;
  return operand.kind === 'size' ? 'N' : undefined;
}

function showValue(value: AttributeValue): string {
  const content = value.type === 'S' || value.type === 'N' ? value.value : '…';
  return `AttributeValue: {${value.type}:${content}}`;
}

export function misusedFunction(name: string): string {
  return `The function is not allowed to be used this way in an expression; function: ${name}`;
}

export function wrongOperandCount(name: string, count: number): string {
  return `Incorrect number of operands for operator or function; operator or function: ${name}, number of operands: ${count}`;
}

export function pathRequired(name: string): string {
  return `Operator or function requires a document path; operator or function: ${name}`;
}
