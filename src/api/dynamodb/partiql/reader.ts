import { validationError } from '../errors.ts';
import { TokenCursor } from '../expression/token-cursor.ts';
import { malformed } from './malformed.ts';
import type { SourceLocation } from './syntax.ts';
import { type Token, tokenize } from './tokens.ts';
import { classOf } from './words.ts';

/**
 * Parentheses, lists, maps, sets and calls within each other. Everything that walks over a
 * statement recurses no deeper (B4).
 */
const NESTING_MAX = 300;
/** Operators and functions in a condition, or in the values of a SET. */
const OPERATORS_MAX = 300;

/** Walks over the tokens of one statement. */
export class TokenReader extends TokenCursor<Token> {
  readonly #source: string;
  #nesting = 0;
  #operators = 0;
  #firstProblem: { readonly problem: string; readonly at: SourceLocation | undefined } | undefined;

  /** Throws ValidationException if a character cannot be read. */
  constructor(source: string) {
    super(tokenize(source));
    this.#source = source;
  }

  /** `name` is the symbol's name in the message. */
  expectSymbol(symbol: string, name: string): void {
    if (!this.acceptSymbol(symbol)) throw malformed(`Expected ${name}`);
  }

  /** Whether a name is next: a quoted one, or a word that is not reserved. */
  isName(): boolean {
    const { kind, text } = this.peek();
    return kind === 'quoted' || (kind === 'word' && classOf(text) === 'name');
  }

  expectName(problem: string): Token {
    if (!this.isName()) throw malformed(problem);
    return this.next();
  }

  /** Reads by `inner`, one level deeper. Throws ValidationException at too many levels. */
  nested<T>(inner: () => T): T {
    if (++this.#nesting > NESTING_MAX) {
      throw malformed(`Expressions are nested deeper than ${NESTING_MAX} levels`);
    }
    const result = inner();
    this.#nesting--;
    return result;
  }

  countOperator(): void {
    this.#operators++;
  }

  /** Reads a clause, whose operators are counted by themselves. */
  clause<T>(inner: () => T): T {
    this.#operators = 0;
    const result = inner();
    if (this.#operators > OPERATORS_MAX) {
      const count = OPERATORS_MAX + 1;
      this.noteProblem(`The expression contains too many operators; operator count: ${count}`);
    }
    return result;
  }

  /**
   * Notes an error of a statement that follows the grammar. It is reported by `finish`, since any error of the grammar comes first,
   * wherever it occurs. The message ends with the place, which is looked up only for the one that is reported, as that takes time by
   * the length of the statement.
   */
  noteProblem(problem: string, at?: SourceLocation): void {
    this.#firstProblem ??= { problem, at };
  }

  location(at: SourceLocation): string {
    return formatLocation(this.#source, at);
  }

  /** Must be called last. Throws ValidationException if any token is left, or for the first complaint. */
  finish(): void {
    if (this.acceptSymbol(';') && this.peek().kind !== 'end') {
      throw malformed('Unexpected token after semicolon. (Only one query is allowed.)');
    }
    if (this.peek().kind !== 'end') throw malformed('Unexpected token after expression');
    if (!this.#firstProblem) return;
    const { problem, at } = this.#firstProblem;
    throw validationError(at ? `${problem} at ${formatLocation(this.#source, at)}` : problem);
  }
}

/** The position of a token in error messages: `line:column:length`, counted in characters from 1. */
export function formatLocation(source: string, { start, end }: SourceLocation): string {
  const before = source.slice(0, start);
  const lineStart = before.lastIndexOf('\n') + 1;
  const line = before.split('\n').length;
  return `${line}:${characters(before.slice(lineStart)) + 1}:${characters(source.slice(start, end))}`;
}

function characters(text: string): number {
  return [...text].length;
}
