import type { AttributeValue, Comparator, Condition, Operand } from '../../../state/item/index.ts';
import {
  CONDITION_FUNCTIONS,
  misusedFunction,
  NOWHERE,
  OperandChecks,
  wrongOperandCount,
} from './operand-checks.ts';
import type { Placeholders } from './placeholders.ts';
import { type ExpressionKind, ExpressionReader } from './reader.ts';

export interface ParsedCondition {
  readonly condition: Condition;
  /** The top-level attribute names of all paths, and of those that reach into an attribute. */
  readonly heads: ReadonlySet<string>;
  readonly nestedHeads: ReadonlySet<string>;
}

/**
 * Parses a ConditionExpression, a FilterExpression or, before its own rules are applied, a
 * KeyConditionExpression. Throws ValidationException.
 */
export function parseCondition(
  kind: Exclude<ExpressionKind, 'ProjectionExpression' | 'UpdateExpression'>,
  source: string,
  placeholders: Placeholders,
): ParsedCondition {
  const reader = new ExpressionReader(kind, source, placeholders);
  const condition = new ConditionParser(reader).parse();
  return { condition, heads: reader.heads, nestedHeads: reader.nestedHeads };
}

/**
 * The part that was read so far. It may turn out to be an operand or a whole condition, since both
 * may stand in parentheses.
 */
type Node = { readonly functionName: string | undefined; readonly wrapped: boolean } & (
  | { readonly kind: 'operand'; readonly operand: Operand }
  | { readonly kind: 'condition'; readonly condition: Condition }
);

const COMPARATORS: readonly string[] = ['=', '<>', '<', '<=', '>', '>='];
const NOTHING: Operand = { kind: 'value', value: { type: 'NULL' } };

/** Recursive descent, one token of look-ahead: OR, AND, NOT, predicates, operands. */
class ConditionParser {
  readonly #reader: ExpressionReader;
  readonly #checks: OperandChecks;
  /** The bounds that were compared. An expression can have the same large ones in each of its BETWEENs. */
  #bounds: (readonly [low: AttributeValue, high: AttributeValue])[] | undefined;

  constructor(reader: ExpressionReader) {
    this.#reader = reader;
    this.#checks = new OperandChecks(reader);
  }

  parse(): Condition {
    const condition = this.#asCondition(this.#or());
    this.#reader.finish();
    return condition;
  }

  #or(): Node {
    return this.#chain('or', 'OR', () => this.#and());
  }

  #and(): Node {
    return this.#chain('and', 'AND', () => this.#not());
  }

  #chain(kind: 'and' | 'or', keyword: string, next: () => Node): Node {
    const first = next();
    if (!this.#reader.isWord(keyword)) return first;
    const terms = [this.#asCondition(first)];
    while (this.#reader.acceptWord(keyword)) {
      this.#reader.countOperator();
      terms.push(this.#asCondition(next()));
    }
    return conditionNode({ kind, terms });
  }

  #not(): Node {
    if (!this.#reader.acceptWord('NOT')) return this.#predicate();
    this.#reader.countOperator();
    return conditionNode({ kind: 'not', term: this.#asCondition(this.#not()) });
  }

  #predicate(): Node {
    const node = this.#comparisonOrPrimary();
    if (node.kind === 'condition') this.#reader.endCondition();
    return node;
  }

  #comparisonOrPrimary(): Node {
    const first = this.#primary();
    const { kind, text } = this.#reader.peek();
    if (kind === 'symbol' && COMPARATORS.includes(text)) {
      this.#reader.next();
      return conditionNode(this.#comparison(text as Comparator, first));
    }
    if (this.#reader.acceptWord('BETWEEN')) return conditionNode(this.#between(first));
    if (this.#reader.acceptWord('IN')) return conditionNode(this.#in(first));
    return first;
  }

  #comparison(comparator: Comparator, first: Node): Condition {
    this.#reader.countOperator();
    const left = this.#asOperand(first);
    const right = this.#asOperand(this.#primary());
    return this.#checks.comparison(comparator, left, right);
  }

  #between(first: Node): Condition {
    this.#reader.countOperator();
    const operand = this.#asOperand(first);
    const low = this.#asOperand(this.#primary());
    if (!this.#reader.acceptWord('AND')) throw this.#reader.syntaxError();
    const high = this.#asOperand(this.#primary());
    for (const bound of [operand, low, high]) this.#checks.requireOrdered('BETWEEN', bound);
    if (low.kind === 'value' && high.kind === 'value') this.#checkBounds(low.value, high.value);
    return { kind: 'between', operand, low, high };
  }

  #checkBounds(low: AttributeValue, high: AttributeValue): void {
    this.#bounds ??= [];
    if (this.#bounds.some((pair) => pair[0] === low && pair[1] === high)) return;
    this.#bounds.push([low, high]);
    this.#checks.checkBounds(low, high);
  }

  #in(first: Node): Condition {
    this.#reader.countOperator();
    const operand = this.#asOperand(first);
    this.#reader.expectSymbol('(');
    const candidates = this.#reader
      .parenthesized(() => this.#arguments())
      .map((node) => this.#asOperand(node));
    this.#checks.checkCandidates(candidates.length);
    return { kind: 'in', operand, candidates };
  }

  #arguments(): Node[] {
    const nodes = [this.#primary()];
    while (this.#reader.acceptSymbol(',')) nodes.push(this.#primary());
    return nodes;
  }

  /** Reads a value, a path, a function or anything in parentheses. */
  #primary(): Node {
    const reader = this.#reader;
    if (reader.acceptSymbol('(')) return this.#wrapped();
    const token = reader.peek();
    if (token.kind === 'value') return operandNode({ kind: 'value', value: reader.value() });
    if (token.kind === 'word') {
      if (KEYWORDS.has(token.text.toUpperCase())) throw reader.syntaxError();
      if (reader.isSymbol('(', 1)) return this.#function();
    }
    return operandNode({ kind: 'path', path: reader.path() });
  }

  #wrapped(): Node {
    const reader = this.#reader;
    const inner = reader.parenthesized(() => this.#or());
    if (inner.wrapped) reader.noteRedundantParentheses();
    const { text } = reader.peek();
    if (
      inner.kind === 'operand' &&
      inner.operand.kind === 'path' &&
      (text === '.' || text === '[')
    ) {
      return operandNode({ kind: 'path', path: reader.pathTail(inner.operand.path) });
    }
    return { ...inner, wrapped: true };
  }

  #function(): Node {
    const reader = this.#reader;
    const name = reader.next().text;
    const arity = name === 'size' ? 1 : CONDITION_FUNCTIONS.get(name);
    if (arity === undefined) this.#checks.refuseFunction(name);
    reader.countOperator();
    reader.expectSymbol('(');
    const nodes = reader.parenthesized(() => this.#arguments());
    const operands = nodes.map((node) => this.#asOperand(node));
    if (arity === undefined) {
      return conditionNode({ kind: 'attribute_exists', path: NOWHERE }, name);
    }
    if (operands.length !== arity)
      reader.note('operand-count', wrongOperandCount(name, operands.length));
    const first = operands[0] ?? NOTHING;
    if (name === 'size') return operandNode(this.#checks.sizeOf(first), name);
    return conditionNode(this.#checks.call(name, first, operands[1] ?? NOTHING), name);
  }

  #asOperand(node: Node): Operand {
    if (node.kind === 'operand') return node.operand;
    if (node.functionName === undefined) throw this.#reader.syntaxError();
    this.#reader.note('function-misuse', misusedFunction(node.functionName));
    return NOTHING;
  }

  #asCondition(node: Node): Condition {
    if (node.kind === 'condition') return node.condition;
    if (node.functionName === undefined) throw this.#reader.syntaxError();
    this.#reader.note('function-misuse', misusedFunction(node.functionName));
    return { kind: 'attribute_exists', path: NOWHERE };
  }
}

const KEYWORDS: ReadonlySet<string> = new Set(['AND', 'OR', 'NOT', 'BETWEEN', 'IN']);

function operandNode(operand: Operand, functionName?: string): Node {
  return { kind: 'operand', operand, functionName, wrapped: false };
}

function conditionNode(condition: Condition, functionName?: string): Node {
  return { kind: 'condition', condition, functionName, wrapped: false };
}
