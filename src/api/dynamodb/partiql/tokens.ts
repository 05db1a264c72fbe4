import type { TokenOf } from '../expression/token-cursor.ts';
import { malformed } from './malformed.ts';

export type TokenKind =
  /** An unquoted word: a name, a keyword or a function. */
  | 'word'
  /** A name in double quotes, and a text in single ones. `text` is the content. */
  | 'quoted'
  | 'string'
  /** A number without sign. */
  | 'number'
  | 'symbol'
  | 'end';

export type Token = TokenOf<TokenKind>;

/**
 * Splits a statement into tokens and looks at each character once (J2). Comments and spaces
 * separate tokens. The last token is `end`. Throws ValidationException for a character or a number
 * that cannot be read.
 */
export function tokenize(source: string): readonly Token[] {
  const tokens: Token[] = [];
  let at = 0;
  const add = (kind: TokenKind, end: number, text = source.slice(at, end)) => {
    tokens.push({ kind, text, start: at, end });
    at = end;
  };
  while (at < source.length) {
    const character = source.charAt(at);
    const next = source.charAt(at + 1);
    if (SPACES.includes(character)) {
      at++;
    } else if (character === '-' && next === '-') {
      at = positionOf('\n', source, at) ?? source.length;
    } else if (character === '/' && next === '*') {
      const end = positionOf('*/', source, at + 2);
      if (end === undefined) throw malformed();
      at = end + 2;
    } else if (character === "'" || character === '"') {
      const end = endOfQuoted(source, at, character);
      const content = source.slice(at + 1, end - 1).replaceAll(character + character, character);
      add(character === "'" ? 'string' : 'quoted', end, content);
    } else if (isDigit(character) || (character === '.' && isDigit(next))) {
      add('number', endOfNumber(source, at));
    } else if (isWordStart(character)) {
      add('word', endOfWord(source, at));
    } else if (DOUBLE_SYMBOLS.includes(character + next)) {
      add('symbol', at + 2);
    } else if (SYMBOLS.includes(character)) {
      add('symbol', at + 1);
    } else {
      throw malformed();
    }
  }
  tokens.push({ kind: 'end', text: '', start: at, end: at });
  return tokens;
}

const SPACES = ' \t\n\r\f\v';
const SYMBOLS = '()[]{},:.;?=<>+-*/%';
const DOUBLE_SYMBOLS: readonly string[] = ['<<', '>>', '<>', '<=', '>=', '!=', '||'];

function positionOf(text: string, source: string, from: number): number | undefined {
  const position = source.indexOf(text, from);
  return position < 0 ? undefined : position;
}

/** The offset after the closing quote. A doubled quote is a part of the content. */
function endOfQuoted(source: string, start: number, quote: string): number {
  for (let from = start + 1; ; ) {
    const end = positionOf(quote, source, from);
    if (end === undefined) throw malformed();
    if (source.charAt(end + 1) !== quote) return end + 1;
    from = end + 2;
  }
}

const INT32_MAX = 0x7fff_ffff;

/**
 * The offset after `1`, `1.5`, `.5`, `1.` or `1e-5`. The exponent has to fit into 32 bits, and so
 * has the scale: the digits after the point less the exponent.
 */
function endOfNumber(source: string, start: number): number {
  let end = endOfDigits(source, start);
  let scale = 0;
  if (source.charAt(end) === '.') {
    const point = end;
    end = endOfDigits(source, point + 1);
    scale = end - point - 1;
  }
  if (source.charAt(end).toLowerCase() !== 'e') return end;
  const sign = source.charAt(end + 1);
  const digits = sign === '+' || sign === '-' ? end + 2 : end + 1;
  const last = endOfDigits(source, digits);
  const exponent = Number(source.slice(end + 1, last));
  if (last === digits || !isInt32(exponent) || !isInt32(scale - exponent)) throw malformed();
  return last;
}

function isInt32(value: number): boolean {
  return value >= -INT32_MAX - 1 && value <= INT32_MAX;
}

function endOfDigits(source: string, start: number): number {
  let end = start;
  while (isDigit(source.charAt(end))) end++;
  return end;
}

function endOfWord(source: string, start: number): number {
  let end = start;
  while (isWordStart(source.charAt(end)) || isDigit(source.charAt(end))) end++;
  return end;
}

/** These return false past the end, where the character is empty. */
function isDigit(character: string): boolean {
  return character >= '0' && character <= '9';
}

function isWordStart(character: string): boolean {
  return (
    (character >= 'a' && character <= 'z') ||
    (character >= 'A' && character <= 'Z') ||
    character === '_' ||
    character === '$'
  );
}
