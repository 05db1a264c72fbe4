import { nameOfCharacter } from '../../base/bytes/index.ts';

// The errors of JSON.parse differ between versions of Node.js, and many of them have no position.

const SPACE = /[ \t\n\r]*/y;
const LITERAL = /true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
/** A run of characters that need no escape, or one escape. */
const STRING_PART = /[ !#-[\]-\uffff]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4}/y;

/** Says where a text stops being JSON, as `line 2, column 7: expected …`. Returns undefined if it is JSON. */
export function jsonFault(text: string): string | undefined {
  const scanner = new Scanner(text);
  const expected = scanner.document();
  if (expected === undefined) return undefined;
  const lines = text.slice(0, scanner.at).split('\n');
  const column = [...(lines.at(-1) ?? '')].length + 1;
  const found = nameOfCharacter(text.codePointAt(scanner.at));
  return `line ${lines.length}, column ${column}: expected ${expected}, found ${found}`;
}

/** Its methods return what was expected at the first fault, where `at` then points, or undefined if there is no fault. */
class Scanner {
  at = 0;
  readonly #text: string;
  /** The closing brackets of the arrays and objects that are open. Recursion would limit their depth. */
  readonly #open: (']' | '}')[] = [];

  constructor(text: string) {
    this.#text = text;
  }

  document(): string | undefined {
    do {
      const depth = this.#open.length;
      const fault = this.#memberName() ?? this.#value();
      if (fault) return fault;
      if (this.#open.length > depth) continue;
      for (let end = this.#open.at(-1); end && !this.#take(','); end = this.#open.at(-1)) {
        if (!this.#take(end)) return `"," or "${end}"`;
        this.#open.pop();
      }
    } while (this.#open.length > 0);
    this.#match(SPACE);
    return this.at < this.#text.length ? 'the end of the file' : undefined;
  }

  #memberName(): string | undefined {
    if (this.#open.at(-1) !== '}') return undefined;
    if (!this.#take('"')) return 'a name in double quotes';
    return this.#restOfString() ?? (this.#take(':') ? undefined : '":"');
  }

  /** For a non-empty array or object, it consumes only the opening bracket. */
  #value(): string | undefined {
    if (this.#take('"')) return this.#restOfString();
    if (this.#match(LITERAL)) return undefined;
    const end = this.#take('[') ? ']' : this.#take('{') ? '}' : undefined;
    if (end === undefined) return 'a value';
    if (!this.#take(end)) this.#open.push(end);
    return undefined;
  }

  #restOfString(): string | undefined {
    while (this.#match(STRING_PART));
    if (this.#text[this.at] === '\\') return 'an escape of JSON, such as \\\\ for a backslash';
    if (this.#text[this.at] !== '"') return 'the closing double quote';
    this.at++;
    return undefined;
  }

  /** Skips white space, and then this character if it is the next one. */
  #take(character: string): boolean {
    this.#match(SPACE);
    if (this.#text[this.at] !== character) return false;
    this.at++;
    return true;
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.at;
    if (!pattern.test(this.#text)) return false;
    this.at = pattern.lastIndex;
    return true;
  }
}
