import {
  type AttributeType,
  type AttributeValue,
  type Condition,
  compareValues,
  evaluateSize,
  type Operand,
  type Path,
} from '../../../state/item/index.ts';
import { type ExpressionReader, showPath } from './reader.ts';

/** A placeholder for a missing path until the reader throws. */
export const NOWHERE: Path = [''];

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
    this.#reader.note(
      'operand-type',
      `Operator or function requires a document path; operator or function: ${name}`,
    );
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
      this.#refuseType('size', typeOf(operand) ?? 'N');
      return { kind: 'size', path: NOWHERE };
    }
    return { kind: 'value', value: count };
  }

  /** The condition `attribute_type(…)`. The type of a value of the request is known already. */
  typeIs(operand: Operand, type: AttributeType): Condition {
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
      this.#refuseType('attribute_type', typeOf(operand) ?? '{NS,SS,L,BS,N,M,B,BOOL,NULL,S}');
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

  #refuseType(name: string, type: string): void {
    this.#reader.note(
      'operand-type',
      `Incorrect operand type for operator or function; operator or function: ${name}, operand type: ${type}`,
    );
  }

  requireStringOrBinary(name: string, operand: Operand): void {
    const type = typeOf(operand);
    if (type !== undefined && type !== 'S' && type !== 'B') this.#refuseType(name, type);
  }

  requireOrdered(operator: string, operand: Operand): void {
    const type = typeOf(operand);
    if (type === undefined || type === 'S' || type === 'N' || type === 'B') return;
    this.#refuseType(operator, type);
  }

  requireDistinct(operator: string, left: Operand, right: Operand): void {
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
