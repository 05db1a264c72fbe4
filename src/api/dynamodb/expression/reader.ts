import { byteLengthUtf8 } from '../../../base/bytes/index.ts';
import type { AttributeValue, Path } from '../../../state/item/index.ts';
import { validationError } from '../errors.ts';
import type { Placeholders } from './placeholders.ts';
import { isReserved } from './reserved-words.ts';
import { TokenCursor } from './token-cursor.ts';
import { type Token, type TokenKind, tokenize } from './tokens.ts';

export type ExpressionKind =
  | 'ConditionExpression'
  | 'FilterExpression'
  | 'KeyConditionExpression'
  | 'ProjectionExpression'
  | 'SearchConditionExpression'
  | 'UpdateExpression';

/** The size of the raw text (DynamoDB Developer Guide, "Quotas: Expression parameters"). */
const EXPRESSION_BYTES_MAX = 4096;
/**
 * Operators and functions in one expression (the same page). Recursion in the parsers is counted
 * against it.
 */
const OPERATORS_MAX = 300;
/** Elements of a document path, and parentheses within parentheses. */
const NESTING_MAX = 32;
const PARENTHESES_MAX = OPERATORS_MAX;
const LIST_INDEX_MAX = 0x7fff_ffff;
const REDUNDANT = 'The expression has redundant parentheses;';

/** An error of an expression that follows the grammar. */
export type SemanticIssue =
  | 'parentheses'
  | 'function-name'
  | 'function-misuse'
  | 'reserved'
  | 'section'
  | 'undefined-name'
  | 'undefined-value'
  | 'overlap'
  | 'conflict'
  /** The operand of ADD or DELETE. */
  | 'action-operand'
  | 'operand-count'
  | 'distinct'
  | 'operand-type';

/** Errors in the order in which they are reported. Within one group, the error that comes first in the text is reported. */
type Order = readonly (readonly SemanticIssue[])[];

const OF_CONDITIONS: Order = [
  ['parentheses'],
  ['function-name'],
  ['function-misuse'],
  ['reserved'],
  // Each condition is checked wholly before the next one: see `endCondition`.
  ['undefined-name', 'undefined-value'],
  ['operand-count'],
  ['distinct'],
  ['operand-type'],
];

const OF_PATHS_AND_UPDATES: Order = [
  ['parentheses'],
  ['reserved'],
  ['function-name'],
  ['function-misuse'],
  ['section'],
  ['undefined-name'],
  ['undefined-value'],
  ['overlap'],
  ['conflict'],
  ['action-operand'],
  ['operand-count', 'operand-type'],
];

/** The errors before this group are in the text alone, and are reported wherever they are in it. */
const FIRST_OF_CONDITION = OF_CONDITIONS.findIndex((group) => group.includes('undefined-name'));

function ranksOf(order: Order): ReadonlyMap<SemanticIssue, number> {
  return new Map(order.flatMap((group, rank) => group.map((issue) => [issue, rank])));
}

const CONDITION_RANKS = ranksOf(OF_CONDITIONS);
const OTHER_RANKS = ranksOf(OF_PATHS_AND_UPDATES);

function isCondition(kind: ExpressionKind): boolean {
  return kind !== 'ProjectionExpression' && kind !== 'UpdateExpression';
}

/** Walks over one expression's tokens, reads document paths and values, and collects errors. */
export class ExpressionReader extends TokenCursor<Token> {
  /** The top-level attribute names of all paths, and of those that reach into an attribute. */
  readonly heads = new Set<string>();
  readonly nestedHeads = new Set<string>();
  readonly #kind: ExpressionKind;
  readonly #source: string;
  readonly #placeholders: Placeholders;
  /** Syntax errors come before all of these and stop the parser at once. */
  readonly #ranks: ReadonlyMap<SemanticIssue, number>;
  #operators = 0;
  #openParentheses = 0;
  #issue:
    | { readonly issue: SemanticIssue; readonly rank: number; readonly message: string }
    | undefined;

  /** Throws ValidationException if the text is empty or too long. */
  constructor(kind: ExpressionKind, source: string, placeholders: Placeholders) {
    if (source === '') throw invalidExpression(kind, 'The expression can not be empty;');
    const size = byteLengthUtf8(source);
    if (size > EXPRESSION_BYTES_MAX) {
      const isShown = kind === 'ConditionExpression' && placeholders.messageStyle === 'transaction';
      const shown = isShown ? ` expression size: ${size}` : '';
      throw invalidExpression(
        kind,
        `Expression size has exceeded the maximum allowed size;${shown}`,
      );
    }
    super(tokenize(source));
    this.#kind = kind;
    this.#source = source;
    this.#placeholders = placeholders;
    this.#ranks = isCondition(kind) ? CONDITION_RANKS : OTHER_RANKS;
  }

  expectSymbol(symbol: string): void {
    if (!this.acceptSymbol(symbol)) throw this.syntaxError();
  }

  expect(kind: TokenKind): Token {
    if (this.peek().kind !== kind) throw this.syntaxError();
    return this.next();
  }

  /** Reads by `inner` up to a closing parenthesis. The opening one has been read. */
  parenthesized<T>(inner: () => T): T {
    if (++this.#openParentheses > PARENTHESES_MAX) throw this.#tooManyParentheses();
    const result = inner();
    this.expectSymbol(')');
    this.#openParentheses--;
    return result;
  }

  /** More of them than operators cannot all be needed. They are not read, since that is recursive. */
  #tooManyParentheses(): Error {
    const countOf = (symbol: string) => this.tokens.filter(({ text }) => text === symbol).length;
    if (countOf('(') === countOf(')')) return invalidExpression(this.#kind, REDUNDANT);
    this.at = this.tokens.length - 1;
    return this.syntaxError();
  }

  noteRedundantParentheses(): void {
    this.note('parentheses', REDUNDANT);
  }

  /** Counts an operator or function against the limit. Throws ValidationException. */
  countOperator(): void {
    if (++this.#operators <= OPERATORS_MAX) return;
    if (this.#issue?.issue === 'function-name') this.#throwIssue();
    throw invalidExpression(
      this.#kind,
      `The expression contains too many operators; operator count: ${this.#operators}`,
    );
  }

  /** Reads a document path: `a.b[3].#c`. */
  path(): Path {
    return this.pathTail([this.#pathName()]);
  }

  /** Reads the rest of a path whose beginning has been read. */
  pathTail(begun: Path): Path {
    const path: [string, ...(string | number)[]] = [...begun];
    for (;;) {
      if (this.acceptSymbol('.')) {
        path.push(this.#pathName());
      } else if (this.acceptSymbol('[')) {
        path.push(this.#listIndex());
        this.expectSymbol(']');
      } else {
        break;
      }
      if (path.length > NESTING_MAX) {
        throw invalidExpression(
          this.#kind,
          `The document path has too many nesting elements; nesting levels: ${path.length}`,
        );
      }
    }
    this.heads.add(path[0]);
    if (path.length > 1) this.nestedHeads.add(path[0]);
    return path;
  }

  #pathName(): string {
    const token = this.peek();
    if (token.kind !== 'word' && token.kind !== 'name') throw this.syntaxError();
    this.at++;
    if (token.kind === 'word') {
      if (isReserved(token.text)) {
        this.note(
          'reserved',
          `Attribute name is a reserved keyword; reserved keyword: ${token.text}`,
        );
      }
      return token.text;
    }
    const name = this.#placeholders.name(token.text);
    if (name === undefined) {
      this.note(
        'undefined-name',
        `An expression attribute name used in the document path is not defined; attribute name: ${token.text}`,
      );
    }
    return name ?? token.text;
  }

  #listIndex(): number {
    const { text } = this.expect('number');
    const index = Number(text);
    if (index > LIST_INDEX_MAX) {
      throw invalidExpression(
        this.#kind,
        `List index is not within the allowable range; index: [${text}]`,
      );
    }
    return index;
  }

  /**
   * Reads a `:value`, which has to be next. An undefined one counts as NULL until `finish` throws.
   */
  value(): AttributeValue {
    const { text } = this.expect('value');
    const value = this.#placeholders.value(text, this.#kind === 'ConditionExpression');
    if (value === undefined) {
      this.note(
        'undefined-value',
        `An expression attribute value used in expression is not defined; attribute value: ${text}`,
      );
    }
    return value ?? { type: 'NULL' };
  }

  /**
   * Whether `note` would keep the issue. It keeps the most important one, and the first of its
   * kind.
   */
  wants(issue: SemanticIssue): boolean {
    return this.#issue === undefined || this.#rank(issue) < this.#issue.rank;
  }

  note(issue: SemanticIssue, message: string): void {
    if (this.wants(issue)) this.#issue = { issue, rank: this.#rank(issue), message };
  }

  #rank(issue: SemanticIssue): number {
    return this.#ranks.get(issue) ?? this.#ranks.size;
  }

  /**
   * Must be called when a comparison or a function has been read as a condition. Conditions are judged one
   * after the other: an undefined placeholder or a wrong operand in one of them is reported before any such
   * error of the next.
   */
  endCondition(): void {
    if (this.#issue === undefined) return;
    this.#issue = { ...this.#issue, rank: Math.min(this.#issue.rank, FIRST_OF_CONDITION) };
  }

  /**
   * Must be called last. Throws ValidationException if any token is left or any issue was noted.
   */
  finish(): void {
    if (this.peek().kind !== 'end') throw this.syntaxError();
    this.#throwIssue();
  }

  #throwIssue(): void {
    if (this.#issue !== undefined) throw invalidExpression(this.#kind, this.#issue.message);
  }

  /**
   * The error for the next token. `near` shows the token and its neighbours as they were written.
   */
  syntaxError(): Error {
    const token = this.peek();
    const before = this.tokens[this.at - 1] ?? token;
    const after = this.tokens[this.at + 1] ?? token;
    const near = this.#source.slice(before.start, after.end);
    return invalidExpression(this.#kind, `Syntax error; token: "${token.text}", near: "${near}"`);
  }
}

/** A path as messages show it: `[a, [0], b]`. */
export function showPath(path: Path): string {
  return `[${path.map((part) => (typeof part === 'number' ? `[${part}]` : part)).join(', ')}]`;
}

function invalidExpression(kind: ExpressionKind, problem: string): Error {
  return validationError(`Invalid ${kind}: ${problem}`);
}
