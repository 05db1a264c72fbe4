import type {
  AttributeType,
  AttributeValue,
  SetValue,
  UpdateAction,
} from '../../../state/item/index.ts';
import {
  NOWHERE,
  OperandChecks,
  pathRequired,
  UPDATE_FUNCTIONS,
  wrongOperandCount,
} from './operand-checks.ts';
import { PathTree } from './path-tree.ts';
import type { Placeholders } from './placeholders.ts';
import { ExpressionReader } from './reader.ts';

export interface ParsedUpdate {
  readonly actions: readonly UpdateAction[];
  /** The top-level attribute names of the paths that are read and reach into an attribute. */
  readonly nestedHeads: ReadonlySet<string>;
}

/** Parses an UpdateExpression. Throws ValidationException. */
export function parseUpdate(source: string, placeholders: Placeholders): ParsedUpdate {
  const reader = new ExpressionReader('UpdateExpression', source, placeholders);
  const actions = new UpdateParser(reader).parse();
  return { actions, nestedHeads: reader.nestedHeads };
}

interface Node {
  readonly value: SetValue;
  /** The type of the result, as far as it is known without an item. */
  readonly type: AttributeType | undefined;
  readonly wrapped: boolean;
}

class UpdateParser {
  readonly #reader: ExpressionReader;
  readonly #checks: OperandChecks;
  readonly #targets = new PathTree();
  readonly #sections = new Set<string>();

  constructor(reader: ExpressionReader) {
    this.#reader = reader;
    this.#checks = new OperandChecks(reader);
  }

  parse(): readonly UpdateAction[] {
    const actions: UpdateAction[] = [];
    do {
      const section = SECTIONS.find((keyword) => this.#reader.acceptWord(keyword));
      if (section === undefined) throw this.#reader.syntaxError();
      this.#begin(section);
      do actions.push(this.#action(section));
      while (this.#reader.acceptSymbol(','));
    } while (this.#reader.peek().kind !== 'end');
    this.#reader.finish();
    return actions;
  }

  #begin(section: Section): void {
    if (this.#sections.has(section)) {
      this.#reader.note(
        'section',
        `The "${section}" section can only be used once in an update expression;`,
      );
    }
    this.#sections.add(section);
  }

  #action(section: Section): UpdateAction {
    const reader = this.#reader;
    if (SECTIONS.some((keyword) => reader.isWord(keyword))) throw reader.syntaxError();
    const path = reader.path();
    this.#targets.add(path, reader);
    switch (section) {
      case 'SET':
        reader.expectSymbol('=');
        return { kind: 'set', path, value: this.#value().value };
      case 'REMOVE':
        return { kind: 'remove', path };
      case 'ADD':
        return { kind: 'add', path, value: this.#operandOf(section, reader.value()) };
      case 'DELETE':
        return { kind: 'delete', path, value: this.#operandOf(section, reader.value()) };
    }
  }

  /** ADD takes numbers and sets, DELETE sets. */
  #operandOf(section: 'ADD' | 'DELETE', value: AttributeValue): AttributeValue {
    const name = TYPE_NAMES[value.type];
    if (name !== undefined && !(section === 'ADD' && value.type === 'N')) {
      this.#reader.note(
        'action-operand',
        `Incorrect operand type for operator or function; operator: ${section}, operand type: ${name}, typeSet: ALLOWED_FOR_${section}_OPERAND`,
      );
    }
    return value;
  }

  /** Reads an operand, or two with `+` or `-` between them. */
  #value(): Node {
    const left = this.#operand();
    const operator = ['+', '-'].find((symbol) => this.#reader.acceptSymbol(symbol));
    if (operator === undefined) return left;
    this.#reader.countOperator();
    const right = this.#operand();
    if (isArithmetic(left) || isArithmetic(right)) throw this.#reader.syntaxError();
    for (const node of [left, right]) this.#requireType(operator, 'N', node);
    const kind = operator === '+' ? 'plus' : 'minus';
    return nodeOf({ kind, left: left.value, right: right.value }, 'N');
  }

  #operand(): Node {
    const reader = this.#reader;
    if (reader.acceptSymbol('(')) {
      const inner = reader.parenthesized(() => this.#value());
      if (inner.wrapped) reader.noteRedundantParentheses();
      return { ...inner, wrapped: true };
    }
    const { kind } = reader.peek();
    if (kind === 'value') {
      const value = reader.value();
      return nodeOf({ kind: 'value', value }, value.type);
    }
    if (kind === 'word' && reader.isSymbol('(', 1)) return this.#function();
    if (SECTIONS.some((keyword) => reader.isWord(keyword))) throw reader.syntaxError();
    return nodeOf({ kind: 'path', path: reader.path() });
  }

  #function(): Node {
    const reader = this.#reader;
    const name = reader.next().text;
    if (!UPDATE_FUNCTIONS.has(name)) this.#checks.refuseFunction(name);
    reader.countOperator();
    reader.expectSymbol('(');
    const operands = reader.parenthesized(() => {
      const list = [this.#operand()];
      while (reader.acceptSymbol(',')) list.push(this.#operand());
      return list;
    });
    if (operands.some(isArithmetic)) throw reader.syntaxError();
    const [first, second] = operands;
    if (first === undefined || second === undefined || operands.length !== 2) {
      reader.note('operand-count', wrongOperandCount(name, operands.length));
      return NOTHING;
    }
    return name === 'list_append'
      ? this.#listAppend(first, second)
      : this.#ifNotExists(first, second);
  }

  #listAppend(first: Node, second: Node): Node {
    for (const node of [first, second]) this.#requireType('list_append', 'L', node);
    return nodeOf({ kind: 'list_append', first: first.value, second: second.value }, 'L');
  }

  #ifNotExists(first: Node, second: Node): Node {
    if (first.value.kind !== 'path') {
      this.#reader.note('operand-type', pathRequired('if_not_exists'));
      return NOTHING;
    }
    if (second.value.kind === 'list_append') this.#checks.refuseFunction(second.value.kind);
    return nodeOf({ kind: 'if_not_exists', path: first.value.path, otherwise: second.value });
  }

  #requireType(name: string, wanted: AttributeType, { type, value }: Node): void {
    // DynamoDB takes the result of if_not_exists as an operand, and no other.
    if (value.kind === 'list_append') this.#checks.refuseFunction(value.kind);
    if (type !== undefined && type !== wanted) this.#checks.refuseType(name, type);
  }
}

const SECTIONS = ['SET', 'REMOVE', 'ADD', 'DELETE'] as const;
type Section = (typeof SECTIONS)[number];

/** The types that may not follow ADD and DELETE, by their names in messages. */
const TYPE_NAMES: Readonly<Record<AttributeType, string | undefined>> = {
  S: 'STRING',
  N: 'NUMBER',
  B: 'Binary',
  NULL: 'NULL',
  BOOL: 'BOOL',
  L: 'LIST',
  M: 'MAP',
  SS: undefined,
  NS: undefined,
  BS: undefined,
};

/** A placeholder for an invalid value until `finish` throws. */
const NOTHING = nodeOf({ kind: 'path', path: NOWHERE });

function nodeOf(value: SetValue, type?: AttributeType): Node {
  return { value, type, wrapped: false };
}

function isArithmetic({ value }: Node): boolean {
  return value.kind === 'plus' || value.kind === 'minus';
}
