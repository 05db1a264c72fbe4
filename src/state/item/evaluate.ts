import { equalValues } from './compare.ts';
import { Constants } from './constants.ts';
import type { Comparator, Condition, Operand, Path } from './expression.ts';
import { valueAt } from './path.ts';
import { DIRECT, type Relations } from './relations.ts';
import { RememberedRelations } from './remembered.ts';
import type { AttributeValue, Item } from './value.ts';
import { type Meter, STEPS, textSteps } from './work.ts';

/**
 * The maximum number of levels in a condition or in the value of a SET action. DynamoDB allows 300 operators in an expression,
 * which cannot have more levels than this. The limit is also far below the depth that would exhaust the stack.
 */
export const MAX_EXPRESSION_LEVELS = 512;

const NOTHING: Item = new Map();

/** Results are memoized once an evaluation has taken this many steps. Ordinary conditions end long before. */
const DIRECT_STEPS_MAX = 32 * 1024;

type Search = Extract<Condition, { kind: 'contains' }>;

/**
 * Evaluates one condition on any number of items. A missing item is treated as one without attributes. If an operand is missing or its
 * type does not support the operation, the comparison is false. The exception is `<>`, which is true if an operand is missing.
 *
 * Conditions have at most {@link MAX_EXPRESSION_LEVELS} levels. The parser and the decoder check this.
 */
export class ConditionEvaluator implements Meter {
  /** The work of the last evaluation. */
  steps = 0;
  readonly #condition: Condition;
  readonly #stepsMax: number;
  #item = NOTHING;
  #relations: Relations = DIRECT;
  #constants: Constants | undefined;
  #searches: readonly Search[] | undefined;

  constructor(condition: Condition, stepsMax: number) {
    this.#condition = condition;
    this.#stepsMax = stepsMax;
  }

  /** Returns whether the item meets the condition, or undefined if the evaluation takes more than `stepsMax` steps. */
  evaluate(item: Item | undefined): boolean | undefined {
    this.steps = 0;
    this.#item = item ?? NOTHING;
    this.#relations = DIRECT;
    const result = this.#meets(this.#condition);
    return this.steps > this.#stepsMax ? undefined : result;
  }

  /** Counts a term. Returns false if the budget is used up, after which results mean nothing. */
  #begin(): boolean {
    this.steps += STEPS.term;
    if (this.steps > DIRECT_STEPS_MAX && this.#relations === DIRECT) {
      this.#constants ??= new Constants();
      this.#relations = new RememberedRelations((value) => this.#searchedIn(value));
    }
    return this.steps <= this.#stepsMax;
  }

  #meets(condition: Condition): boolean {
    if (!this.#begin()) return false;
    switch (condition.kind) {
      case 'compare':
        return this.#compare(condition.comparator, condition.left, condition.right);
      case 'between': {
        const value = this.#valueOf(condition.operand);
        const low = this.#valueOf(condition.low);
        const high = this.#valueOf(condition.high);
        if (!value || !low || !high) return false;
        return this.#ordered('<=', low, value) && this.#ordered('<=', value, high);
      }
      case 'in':
        return this.#isIn(condition.operand, condition.candidates);
      case 'attribute_exists':
        return this.#at(condition.path) !== undefined;
      case 'attribute_not_exists':
        return this.#at(condition.path) === undefined;
      case 'attribute_type':
        return this.#at(condition.path)?.type === condition.type;
      case 'begins_with': {
        const value = this.#valueOf(condition.operand);
        const prefix = this.#valueOf(condition.prefix);
        return !!value && !!prefix && this.#relations.beginsWith(value, prefix, this);
      }
      case 'contains': {
        const value = this.#valueOf(condition.operand);
        const member = this.#valueOf(condition.member);
        return !!value && !!member && this.#relations.contains(value, member, this);
      }
      case 'and':
        return condition.terms.every((term) => this.#meets(term));
      case 'or':
        return condition.terms.some((term) => this.#meets(term));
      case 'not':
        return !this.#meets(condition.term);
      case 'item_equals':
        return equalValues(
          { type: 'M', value: condition.item },
          { type: 'M', value: this.#item },
          this,
        );
    }
  }

  #isIn(operand: Operand, candidates: readonly Operand[]): boolean {
    const value = this.#valueOf(operand);
    if (!value) return false;
    for (const candidate of candidates) {
      if (!this.#begin()) return false;
      const other = this.#valueOf(candidate);
      if (other && this.#relations.equal(value, other, this)) return true;
    }
    return false;
  }

  #compare(comparator: Comparator, left: Operand, right: Operand): boolean {
    const a = this.#valueOf(left);
    const b = this.#valueOf(right);
    if (a && b) {
      if (comparator === '=') return this.#relations.equal(a, b, this);
      if (comparator === '<>') return !this.#relations.equal(a, b, this);
      return this.#ordered(comparator, a, b);
    }
    if (comparator !== '<>') return false;
    // A missing attribute differs from everything, also from another missing one. A missing size differs from nothing.
    return (a !== undefined || left.kind !== 'size') && (b !== undefined || right.kind !== 'size');
  }

  #ordered(comparator: '<' | '<=' | '>' | '>=', a: AttributeValue, b: AttributeValue): boolean {
    const order = this.#relations.order(a, b, this);
    if (order === undefined) return false;
    switch (comparator) {
      case '<':
        return order < 0;
      case '<=':
        return order <= 0;
      case '>':
        return order > 0;
      case '>=':
        return order >= 0;
    }
  }

  #valueOf(operand: Operand): AttributeValue | undefined {
    if (operand.kind === 'value') {
      const constants = this.#relations === DIRECT ? undefined : this.#constants;
      return constants ? constants.shared(operand.value) : operand.value;
    }
    const value = this.#at(operand.path);
    return operand.kind === 'size' ? value && evaluateSize(value) : value;
  }

  #at(path: Path): AttributeValue | undefined {
    for (const step of path) {
      this.steps +=
        typeof step === 'string' ? STEPS.lookup + textSteps(step.length) : STEPS.element;
    }
    return valueAt(this.#item, path);
  }

  /** The values that any term of the condition searches in this one. */
  *#searchedIn(value: AttributeValue): Iterable<AttributeValue> {
    this.#searches ??= searchesOf(this.#condition);
    for (const { operand, member } of this.#searches) {
      if (!this.#begin()) return;
      const wanted = this.#valueOf(operand) === value && this.#valueOf(member);
      if (wanted) yield wanted;
    }
  }
}

function searchesOf(condition: Condition): readonly Search[] {
  if (condition.kind === 'contains') return [condition];
  if (condition.kind === 'not') return searchesOf(condition.term);
  return 'terms' in condition ? condition.terms.flatMap(searchesOf) : [];
}

/**
 * The result of `size(…)`: the length of a string, the number of bytes of a binary, or the number of members of a collection. The other
 * types have none.
 */
export function evaluateSize(value: AttributeValue): AttributeValue | undefined {
  if (value.type === 'N' || value.type === 'BOOL' || value.type === 'NULL') return undefined;
  return count(value.type === 'M' ? value.value.size : value.value.length);
}

function count(size: number): AttributeValue {
  return { type: 'N', value: String(size) };
}
