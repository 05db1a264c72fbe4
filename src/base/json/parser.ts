import { quotedExcerpt } from '../bytes/index.ts';

type Members = Readonly<Record<string, unknown>>;

/** A typed item of 32 levels has twice as many in JSON. */
const DEPTH_MAX = 100;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const WORD = /[\w.+-]*/y;
const UNESCAPED = /[ !#-[\]-\uffff]*/y;
/** The bound keeps the stack of the pattern small. */
const ESCAPES = /(?:\\(?:["\\/bfnrt]|u[\da-fA-F]{4})[ !#-[\]-\uffff]*){1,1000}/y;
const WORDS = new Map<string, unknown>([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** A text, or the part of a file that has been read. */
export interface ParsedText {
  readonly text: string;
  /** Where parsing begins. */
  readonly at: number;
  readonly isComplete: boolean;
  /** Throws if the character at this position has yet to be read. */
  need(at: number): void;
  /** The position after the end of the line that has this one. */
  afterLine(at: number): number;
}

/** A text that is all there. */
export function wholeText(text: string): ParsedText {
  return { text, at: 0, isComplete: true, need() {}, afterLine: () => text.length };
}

/** A number with all its digits. It converts itself as the `NumberValue` of the AWS SDK does. */
export class ExactNumber {
  /** It is not private, so that a number in a typed item does not pass for an empty map. */
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  toAttributeValue(): Members {
    return { N: this.text };
  }
}

/** Parses a value of JSON in a window. Unlike JSON.parse, it rounds no number, notices a repeated name, and says where a fault is. */
export class JsonParser {
  at = 0;
  /** Set if the value is well-formed, but can be no item. */
  problem: string | undefined;
  protected readonly window: ParsedText;
  /** Whether a comma may follow the last element. */
  readonly takesLastComma: boolean = false;
  readonly #bytesMax: number;
  /** An item with the members and elements since the last restart has at least this size, whether it is typed or plain. */
  #bytesMin = 0;

  /** A value that certainly has more than `bytesMax` bytes as an item is a fault. */
  constructor(window: ParsedText, bytesMax: number) {
    this.window = window;
    this.#bytesMax = bytesMax;
  }

  /** Begins again at the position of the window. */
  restart(): this {
    this.at = this.window.at;
    this.problem = undefined;
    this.#bytesMin = 0;
    return this;
  }

  /** Skips white space, and returns the next character. It is empty at the end of the file. */
  next(): string {
    const { text } = this.window;
    let unit = text.charCodeAt(this.at);
    // Files that were joined have a byte order mark at the beginning of each part.
    while (unit === 0x20 || unit === 0x0a || unit === 0x0d || unit === 0x09 || unit === 0xfeff)
      unit = text.charCodeAt(++this.at);
    this.window.need(this.at);
    return text.charAt(this.at);
  }

  /** Like {@link next}, between the values of a file. */
  nextAtTop(): string {
    return this.next();
  }

  take(character: string): boolean {
    if (this.next() !== character) return false;
    this.at++;
    return true;
  }

  expect(character: string): void {
    if (!this.take(character)) this.fail(`"${character}"`);
  }

  fail(expected: string): never {
    const found = nameOfCharacter(this.window.text.codePointAt(this.at));
    throw new SyntaxFault(`expected ${expected}, found ${found}`, this.at);
  }

  value(depth = 0): unknown {
    if (depth > DEPTH_MAX) throw new SyntaxFault('the value has too many levels', this.at);
    const first = this.next();
    if (first === '{') return this.object(depth);
    return first === '[' ? this.list(depth) : this.scalar(first);
  }

  /** The name of a member, with its colon. */
  name(): string {
    const name = this.next() === '"' ? this.#string() : this.fail('a name in double quotes');
    this.expect(':');
    return name;
  }

  /** After an element: whether another one follows. If not, the closing bracket is taken. */
  goesOn(end: string): boolean {
    if (this.take(',')) return !(this.takesLastComma && this.take(end));
    if (!this.take(end)) this.fail(`"," or "${end}"`);
    return false;
  }

  protected object(depth: number): Members {
    const members: Record<string, unknown> = {};
    this.at++;
    if (this.take('}')) return members;
    let count = 0;
    do {
      const name = this.name();
      // The first name may be that of a type.
      if (count++ > 0) this.#weigh(name.length || 1);
      const value = this.value(depth + 1);
      if (Object.hasOwn(members, name))
        this.problem ??= `the name ${quotedExcerpt(name)} occurs twice`;
      if (name !== '__proto__') members[name] = value;
      else Object.defineProperty(members, name, { value, enumerable: true, configurable: true });
    } while (this.goesOn('}'));
    return members;
  }

  protected list(depth: number): unknown[] {
    const elements: unknown[] = [];
    this.at++;
    if (this.take(']')) return elements;
    do {
      if (elements.length > 0 || this.next() === '[') this.#weigh(1);
      elements.push(this.value(depth + 1));
    } while (this.goesOn(']'));
    return elements;
  }

  /** A row of millions of tiny values would take seconds and gigabytes before its size is known. */
  #weigh(bytes: number): void {
    this.#bytesMin += bytes;
    if (this.#bytesMin > this.#bytesMax)
      throw new SyntaxFault('the row has more values than fit into an item of 400 KB', this.at);
  }

  protected scalar(first: string): unknown {
    if (first === '"') return this.#string();
    const start = this.at;
    const word = this.match(WORD);
    if (WORDS.has(word)) return WORDS.get(word);
    this.at = start;
    if (word === '') this.fail('a value');
    if (this.match(NUMBER) === word) return new ExactNumber(word);
    throw new SyntaxFault(`expected a value, found ${quotedExcerpt(word)}`, start);
  }

  /** Takes what a sticky pattern matches, which may be nothing. The character after it is known. */
  protected match(pattern: RegExp): string {
    const start = this.at;
    pattern.lastIndex = start;
    if (pattern.test(this.window.text)) this.at = pattern.lastIndex;
    this.window.need(this.at);
    return this.window.text.slice(start, this.at);
  }

  #string(): string {
    const { text } = this.window;
    const start = this.at++;
    const plain = this.match(UNESCAPED);
    while (text[this.at] === '\\') {
      this.window.need(this.at + '\\u0000'.length);
      if (this.match(ESCAPES) === '') this.fail('an escape of JSON, such as \\\\ for a backslash');
    }
    if (text[this.at] !== '"') this.fail('the closing double quote');
    this.at++;
    const hasEscapes = this.at - start > plain.length + 2;
    return hasEscapes ? (JSON.parse(text.slice(start, this.at)) as string) : plain;
  }
}

/** A row is not well-formed. `at` is a position in the window's text. */
export class SyntaxFault {
  readonly reason: string;
  readonly at: number;

  constructor(reason: string, at: number) {
    this.reason = reason;
    this.at = at;
  }
}

/** Describes the character at which a parser stopped, for an error message. */
function nameOfCharacter(codePoint: number | undefined): string {
  if (codePoint === undefined) return 'the end of the file';
  const character = String.fromCodePoint(codePoint);
  if (character === '\n') return 'the end of the line';
  if (!/[\p{C}\p{Z}]/u.test(character)) return JSON.stringify(character);
  return `the character U+${codePoint.toString(16).toUpperCase().padStart(4, '0')}`;
}

/** Says where a text that `JSON.parse` refuses stops being JSON, as `line 2, column 7: expected …`. Many errors of V8 have no position. */
export function jsonFault(text: string): string {
  const parser = new JsonParser(wholeText(text), Number.POSITIVE_INFINITY);
  try {
    parser.value();
    // Only the parser takes a byte order mark for white space.
    if (parser.next() === '') parser.at = text.indexOf('\ufeff');
    return parser.fail('the end of the file');
  } catch (fault) {
    if (!(fault instanceof SyntaxFault)) throw fault;
    const lines = text.slice(0, fault.at).split('\n');
    return `line ${lines.length}, column ${[...(lines.at(-1) ?? '')].length + 1}: ${fault.reason}`;
  }
}
