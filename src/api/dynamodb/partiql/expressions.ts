import type { Comparator, Path } from '../../../state/item/index.ts';
import { malformed } from './malformed.ts';
import { readPathTail } from './paths.ts';
import type { TokenReader } from './reader.ts';
import type { Arithmetic, Expression } from './syntax.ts';
import type { Token } from './tokens.ts';
import { readTypeName } from './type-names.ts';
import { classOf, isCallable, problemOfKeyword } from './words.ts';

/** Operator precedence. */
const POWER = { or: 1, and: 2, not: 3, predicate: 4, sum: 5, product: 6 } as const;

const INFIX: ReadonlyMap<string, number> = new Map([
  ['OR', POWER.or],
  ['AND', POWER.and],
  ...['=', '<>', '!=', '<', '<=', '>', '>=', 'IN', 'BETWEEN', 'LIKE', 'IS', 'NOT'].map(
    (operator) => [operator, POWER.predicate] as const,
  ),
  ...['+', '-', '||'].map((operator) => [operator, POWER.sum] as const),
  ...['*', '/', '%'].map((operator) => [operator, POWER.product] as const),
]);

/** A precedence-climbing parser with one token of lookahead. Whether an expression is valid in its context is checked afterwards. */
export class ExpressionParser {
  readonly #reader: TokenReader;
  /** The number of `?` so far. */
  parameters = 0;

  constructor(reader: TokenReader) {
    this.#reader = reader;
  }

  expression(): Expression {
    return this.#reader.nested(() => this.#above(POWER.or));
  }

  /** Reads a document path, which has to be next. */
  path(problem: string): Path {
    const at = this.#reader.expectName(problem);
    const tail = this.#withTail({ kind: 'path', path: [at.text], at });
    return tail.kind === 'path' ? tail.path : [at.text];
  }

  /** Reads operands and the operators between them, as long as these bind at least so strongly. */
  #above(power: number): Expression {
    let left = this.#prefix();
    for (;;) {
      const token = this.#reader.peek();
      const strength = infixPower(token);
      if (strength === undefined || strength < power) return left;
      // Only NOT IN, NOT BETWEEN and NOT LIKE can follow an operand.
      if (this.#reader.isWord('NOT') && !this.#isNegatedPredicate()) return left;
      this.#reader.next();
      this.#reader.countOperator();
      left = this.#infix(token, strength, left);
    }
  }

  #isNegatedPredicate(): boolean {
    return ['IN', 'BETWEEN', 'LIKE'].some((word) => this.#reader.isWord(word, 1));
  }

  #infix(token: Token, power: number, left: Expression): Expression {
    const { at } = left;
    const operator = token.text.toUpperCase();
    switch (operator) {
      case 'AND':
      case 'OR':
        return this.#chain(operator, power, left);
      case 'NOT': {
        const predicate = this.#reader.next();
        return { kind: 'not', term: this.#infix(predicate, power, left), at };
      }
      case 'IN': {
        // One candidate in parentheses is a list, too.
        const candidates = this.#reader.isSymbol('(')
          ? this.#collection('list', ')', 'RIGHT_PAREN')
          : this.#right(power);
        return { kind: 'in', operand: left, candidates, at };
      }
      case 'LIKE':
        return { kind: 'like', left, right: this.#right(power), at };
      case 'BETWEEN': {
        const low = this.#right(power);
        if (!this.#reader.acceptWord('AND')) throw malformed('Expected AND keyword');
        if (this.#reader.peek().kind === 'end') throw malformed('Expected expression after AND');
        return { kind: 'between', operand: left, low, high: this.#above(power + 1), at };
      }
      case 'IS': {
        const isNegated = this.#reader.acceptWord('NOT');
        const test = { kind: 'is', operand: left, type: readTypeName(this.#reader), at } as const;
        return isNegated ? { kind: 'not', term: test, at } : test;
      }
      default: {
        const right = this.#right(power);
        if (power === POWER.predicate) {
          const comparison = (operator === '!=' ? '<>' : operator) as Comparator;
          return { kind: 'comparison', operator: comparison, left, right, at };
        }
        return { kind: 'arithmetic', operator: operator as Arithmetic, left, right, at };
      }
    }
  }

  /** Reads all terms of a chain at once, so that it is no deeper than one of them. */
  #chain(operator: 'AND' | 'OR', power: number, first: Expression): Expression {
    const terms = [first, this.#right(power)];
    while (this.#reader.acceptWord(operator)) {
      this.#reader.countOperator();
      terms.push(this.#right(power));
    }
    return { kind: operator === 'AND' ? 'and' : 'or', terms, at: first.at };
  }

  #right(power: number): Expression {
    if (this.#reader.peek().kind === 'end') {
      throw malformed('Missing right-hand side expression of infix operator');
    }
    return this.#above(power + 1);
  }

  #prefix(): Expression {
    const reader = this.#reader;
    const at = reader.peek();
    let negations = 0;
    while (reader.acceptWord('NOT')) negations++;
    if (negations > 0) {
      for (let i = 0; i < negations; i++) reader.countOperator();
      // Two negations cancel each other out, since a condition is either true or false.
      const term = reader.nested(() => this.#above(POWER.not));
      const negated: Expression = { kind: 'not', term, at };
      return negations % 2 === 1 ? negated : { kind: 'not', term: negated, at };
    }
    return this.#isSign() ? this.#signed() : this.#withTail(this.#term());
  }

  #withTail(begun: Expression): Expression {
    return readPathTail(this.#reader, begun, () => this.expression());
  }

  #isSign(): boolean {
    return this.#reader.isSymbol('+') || this.#reader.isSymbol('-');
  }

  /** Signs before a number belong to it, however many there are. */
  #signed(): Expression {
    const at = this.#reader.peek();
    let isNegative = false;
    let operator: '+' | '-' = '+';
    while (this.#isSign()) {
      operator = this.#reader.next().text === '-' ? '-' : '+';
      if (operator === '-') isNegative = !isNegative;
    }
    const operand = this.#withTail(this.#term());
    if (operand.kind !== 'number') return { kind: 'sign', operator, operand, at };
    return isNegative ? { ...operand, text: negated(operand.text) } : operand;
  }

  #term(): Expression {
    const reader = this.#reader;
    const token = reader.peek();
    switch (token.kind) {
      case 'string':
      case 'number':
        reader.next();
        return { kind: token.kind, text: token.text, at: token };
      case 'quoted':
        reader.next();
        return { kind: 'path', path: [token.text], at: token };
      case 'word':
        return this.#word(token);
      case 'symbol':
        return this.#bracketed(token);
      case 'end':
        throw malformed('Unexpected term');
    }
  }

  #word(token: Token): Expression {
    const reader = this.#reader;
    const wordClass = classOf(token.text);
    const isCall = reader.isSymbol('(', 1);
    if (isCall && (wordClass === 'name' || isCallable(token.text))) return this.#call();
    switch (wordClass) {
      case 'name':
        reader.next();
        return { kind: 'path', path: [token.text], at: token };
      case 'literal':
        reader.next();
        return literal(token);
      case 'operator':
        throw malformed('Unexpected operator');
      case 'keyword':
        throw malformed(problemOfKeyword(token.text));
      case 'clause':
        throw malformed('Unexpected term');
    }
  }

  #call(): Expression {
    const reader = this.#reader;
    const token = reader.next();
    reader.countOperator();
    reader.next();
    const name = token.text.toLowerCase();
    if (name === 'count' && reader.acceptSymbol('*')) {
      reader.expectSymbol(')', 'RIGHT_PAREN');
      return { kind: 'call', name, operands: [], at: token };
    }
    const operands = reader.isSymbol(')') ? [] : this.#members();
    reader.expectSymbol(')', 'RIGHT_PAREN');
    return { kind: 'call', name, operands, at: token };
  }

  #bracketed(token: Token): Expression {
    const reader = this.#reader;
    switch (token.text) {
      case '?':
        reader.next();
        return { kind: 'parameter', position: this.parameters++, at: token };
      case '(': {
        reader.next();
        const [first, ...others] = this.#members();
        reader.expectSymbol(')', 'RIGHT_PAREN');
        if (first && others.length === 0) return first;
        return { kind: 'list', members: first ? [first, ...others] : [], at: token };
      }
      case '[':
        return this.#collection('list', ']', 'RIGHT_BRACKET');
      case '<<':
        return this.#collection('bag', '>>', 'RIGHT_DOUBLE_ANGLE_BRACKET');
      case '{':
        return this.#map();
      case '*':
        throw malformed('Unexpected term');
      default:
        throw malformed(INFIX.has(token.text) ? 'Unexpected operator' : 'Unexpected term');
    }
  }

  #collection(kind: 'list' | 'bag', closing: string, name: string): Expression {
    const at = this.#reader.next();
    const members = this.#reader.isSymbol(closing) ? [] : this.#members();
    this.#reader.expectSymbol(closing, name);
    return { kind, members, at };
  }

  #members(): Expression[] {
    const members = [this.expression()];
    while (this.#reader.acceptSymbol(',')) members.push(this.expression());
    return members;
  }

  #map(): Expression {
    const reader = this.#reader;
    const at = reader.next();
    const entries: [Expression, Expression][] = [];
    if (!reader.isSymbol('}')) {
      do {
        const name = this.expression();
        reader.expectSymbol(':', 'COLON');
        entries.push([name, this.expression()]);
      } while (reader.acceptSymbol(','));
    }
    reader.expectSymbol('}', 'RIGHT_CURLY');
    return { kind: 'map', entries, at };
  }
}

function infixPower({ kind, text }: Token): number | undefined {
  return kind === 'symbol' || kind === 'word' ? INFIX.get(text.toUpperCase()) : undefined;
}

function negated(number: string): string {
  return number.startsWith('-') ? number.slice(1) : `-${number}`;
}

function literal(token: Token): Expression {
  const word = token.text.toUpperCase();
  if (word === 'NULL') return { kind: 'null', at: token };
  if (word === 'MISSING') return { kind: 'missing', at: token };
  return { kind: 'boolean', value: word === 'TRUE', at: token };
}
