import {
  type AttributeValue,
  attributeMapText,
  type Condition,
  type Operand,
  type Path,
  type SetValue,
  type UpdateAction,
} from '../../state/item/index.ts';
import type { Members } from '../../tools/formats/index.ts';

/** Writes parsed conditions and updates as PartiQL, or as the expressions of a Scan. Texts must be used in the order in which they are made. */
export class Printer {
  /** The values of the placeholders so far. */
  readonly values: Members[] = [];
  readonly #names = new Map<string, string>();
  readonly #isPartiQL: boolean;

  constructor(language: 'partiql' | 'expression') {
    this.#isPartiQL = language === 'partiql';
  }

  /** The members of a request that explain the placeholders of its expressions. */
  get placeholders(): object {
    const values = this.values.map((value, i) => [`:${i}`, value]);
    return {
      ExpressionAttributeNames: Object.fromEntries(Array.from(this.#names, (one) => one.reverse())),
      ExpressionAttributeValues: values.length > 0 ? Object.fromEntries(values) : undefined,
    };
  }

  name(name: string): string {
    if (this.#isPartiQL) return `"${name.replaceAll('"', '""')}"`;
    return this.#names.getOrInsert(name, `#${this.#names.size}`);
  }

  condition(one: Condition): string {
    const list = (...operands: readonly Operand[]) => operands.map(this.#operand).join(', ');
    switch (one.kind) {
      case 'compare':
        return `${this.#operand(one.left)} ${one.comparator} ${this.#operand(one.right)}`;
      case 'between':
        return `${list(one.operand)} BETWEEN ${list(one.low)} AND ${list(one.high)}`;
      case 'in': {
        const [open, close] = this.#isPartiQL ? '[]' : '()';
        return `${list(one.operand)} IN ${open}${list(...one.candidates)}${close}`;
      }
      case 'attribute_type':
        return `${one.kind}(${this.#path(one.path)}, ${this.#value({ type: 'S', value: one.type })})`;
      case 'begins_with':
      case 'contains':
        return `${one.kind}(${list(one.operand, 'prefix' in one ? one.prefix : one.member)})`;
      case 'not':
        return `NOT (${this.condition(one.term)})`;
      case 'and':
      case 'or': {
        const terms = one.terms.map((term) => `(${this.condition(term)})`);
        if (terms.length > 0) return terms.join(` ${one.kind.toUpperCase()} `);
        // A constant such as `1 IS NULL` is parsed to an AND or OR of nothing.
        const [a, b] = ['a', 'b'].map((value) => this.#value({ type: 'S', value }));
        return `${a} ${one.kind === 'and' ? '<' : '>'} ${b}`;
      }
      case 'item_equals':
        throw new Error('no statement compares a whole item');
      default:
        return `${one.kind}(${this.#path(one.path)})`;
    }
  }

  /** Only PartiQL has this form. */
  action(action: UpdateAction): string {
    const path = this.#path(action.path);
    if (action.kind === 'remove') return `REMOVE ${path}`;
    if (action.kind === 'set') return `SET ${path} = ${this.#operand(action.value)}`;
    return `SET ${path} = set_${action.kind}(${path}, ${this.#value(action.value)})`;
  }

  readonly #operand = (one: SetValue): string => {
    switch (one.kind) {
      case 'value':
        return this.#value(one.value);
      case 'path':
        return this.#path(one.path);
      case 'size':
        return `size(${this.#path(one.path)})`;
      case 'if_not_exists':
        return `if_not_exists(${this.#path(one.path)}, ${this.#operand(one.otherwise)})`;
      case 'list_append':
        return `list_append(${this.#operand(one.first)}, ${this.#operand(one.second)})`;
      default: {
        const [left, right] = [one.left, one.right].map(this.#operand);
        return `${left} ${one.kind === 'plus' ? '+' : '-'} ${'left' in one.right ? `(${right})` : right}`;
      }
    }
  };

  #path([head, ...steps]: Path): string {
    const textOf = (step: string | number) =>
      typeof step === 'number' ? `[${step}]` : `.${this.name(step)}`;
    return this.name(head) + steps.map(textOf).join('');
  }

  #value(value: AttributeValue): string {
    const count = this.values.push(JSON.parse(attributeMapText(new Map([['v', value]]))).v);
    return this.#isPartiQL ? '?' : `:${count - 1}`;
  }
}
