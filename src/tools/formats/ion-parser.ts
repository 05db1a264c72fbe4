// ion-js needs the whole file in memory, and a fault ends its reader without a line number, so that it cannot continue after a bad
// row.

import { quotedExcerpt } from '../../base/bytes/index.ts';
import { ExactNumber, JsonParser, SyntaxFault } from '../../base/json/index.ts';
import { decodeBase64 } from '../../state/item/index.ts';
import { INCOMPLETE } from './text-window.ts';

const VERSION_MARK = '$ion_1_0';
const SET_MARK = /^\$dynamodb_([SNB])S$/;
const SYMBOL = /[A-Za-z_$][\w$]*/y;
const NULL_TYPE = /\.[a-z]*/y;
/** Numbers and timestamps are made of these. */
const NUMERIC = /[\w.+:-]*/y;
const DECIMAL = /^-?(?:0|[1-9]\d*)(?:\.\d*)?(?:[dDeE][+-]?\d+)?$/;
const OTHER_BASE = /^(-?)(0x[\da-f]{1,200}|0b[01]{1,800})$/i;
const BLOB = /[\w+/=\s]*/y;
const UNESCAPED = { '"': /[^"\\\n\r]*/y, "'": /[^'\\\n\r]*/y, "'''": /[^'\\]*/y };
const ESCAPE =
  /\\(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4}|\r\n?|[\n0abtnfrv?'"/\\])/y;
const ESCAPED: Readonly<Record<string, string>> = {
  0: '\0',
  a: '\x07',
  b: '\b',
  t: '\t',
  n: '\n',
  f: '\f',
  r: '\r',
  v: '\v',
  '\n': '',
  '\r': '',
};

/** The text form of Ion 1.0, which extends JSON. Blobs become bytes, and lists with DynamoDB's annotations become sets. */
export class IonParser extends JsonParser {
  override readonly takesLastComma = true;

  override next(): string {
    for (;;) {
      const first = super.next();
      if (first !== '/') return first;
      const { text } = this.window;
      if (this.#isAt('//')) this.at = this.window.afterLine(this.at);
      else if (this.#isAt('/*')) {
        const end = text.indexOf('*/', this.at + 2);
        if (end < 0 && !this.window.isComplete) throw INCOMPLETE;
        if (end < 0) throw new SyntaxFault('a comment is not closed', this.at);
        this.at = end + 2;
      } else return first;
    }
  }

  override nextAtTop(): string {
    while (this.next() === '$' && this.#isAt(VERSION_MARK)) this.at += VERSION_MARK.length;
    return this.next();
  }

  override value(depth = 0): unknown {
    let type: string | undefined;
    for (let mark = this.#annotation(); mark !== undefined; mark = this.#annotation())
      type ??= SET_MARK.exec(mark)?.[1];
    const value = this.#isAt('{{') ? this.#blob() : super.value(depth);
    return type === undefined ? value : this.#setOf(type, value);
  }

  override name(): string {
    const first = this.next();
    const name =
      first === '"' || first === "'" ? this.#text() : this.match(SYMBOL) || this.fail('a name');
    this.expect(':');
    return name;
  }

  protected override scalar(first: string): unknown {
    if (first === '"' || this.#isAt("'''")) return this.#text();
    if (/[\d+-]/.test(first)) return this.#number();
    const word = first === "'" ? this.#text() : this.match(SYMBOL) || this.fail('a value');
    if (first === "'" || !['true', 'false', 'null'].includes(word))
      return this.#noType(`the symbol ${quotedExcerpt(word)}`);
    if (word !== 'null') return word === 'true';
    this.match(NULL_TYPE);
    return null;
  }

  #annotation(): string | undefined {
    const first = this.next();
    const start = this.at;
    const mark = first === "'" ? this.#text() : this.match(SYMBOL);
    if (this.at > start && this.next() === ':' && this.#isAt('::')) {
      this.at += 2;
      return mark;
    }
    this.at = start;
    return undefined;
  }

  #number(): unknown {
    const written = this.match(NUMERIC);
    const text = written.replaceAll(/(?<=[\da-f])_(?=[\da-f])/gi, '');
    if (DECIMAL.test(text)) return new ExactNumber(text.replace(/d/i, 'e'));
    const [, sign, digits] = OTHER_BASE.exec(text) ?? [];
    return digits
      ? new ExactNumber(`${sign}${BigInt(digits)}`)
      : this.#noType(quotedExcerpt(written));
  }

  #blob(): unknown {
    this.at += 2;
    const decoded = decodeBase64(this.match(BLOB).replaceAll(/\s/g, ''));
    if (!this.#isAt('}}')) this.fail('Base64 and "}}"');
    this.at += 2;
    if (decoded.ok) return decoded.bytes;
    this.problem ??= decoded.message;
    return null;
  }

  #setOf(type: string, value: unknown): unknown {
    const fits = (one: unknown) =>
      type === 'S'
        ? typeof one === 'string'
        : one instanceof (type === 'N' ? ExactNumber : Uint8Array);
    if (!Array.isArray(value) || !value.every(fits)) return this.#noType(`this $dynamodb_${type}S`);
    const set = new Set(value);
    if (set.size < value.length) this.problem ??= 'a set has an element twice';
    return set;
  }

  /** A string, a symbol in quotes, or long strings, which are joined. */
  #text(): string {
    if (!this.#isAt("'''")) return this.#quoted(this.next() === '"' ? '"' : "'");
    let text = '';
    do text += this.#quoted("'''");
    while (this.next() === "'" && this.#isAt("'''"));
    return text;
  }

  #quoted(quote: keyof typeof UNESCAPED): string {
    let text = '';
    for (this.at += quote.length; ; ) {
      const run = this.match(UNESCAPED[quote]);
      text += quote.length === 1 ? run : run.replaceAll(/\r\n?/g, '\n');
      if (this.#isAt(quote)) break;
      if (this.#isAt("'")) text += this.window.text[this.at++];
      else text += this.#isAt('\\') ? this.#escape() : this.fail('the closing quote');
    }
    this.at += quote.length;
    return text;
  }

  #escape(): string {
    this.window.need(this.at + '\\U00000000'.length);
    const written = this.match(ESCAPE) || this.fail('an escape of Ion');
    const letter = written.charAt(1);
    if ('xuU'.includes(letter)) return String.fromCodePoint(Number.parseInt(written.slice(2), 16));
    return ESCAPED[letter] ?? letter;
  }

  #isAt(text: string): boolean {
    this.window.need(this.at + text.length);
    return this.window.text.startsWith(text, this.at);
  }

  #noType(what: string): null {
    this.problem ??= `DynamoDB has no type for ${what}`;
    return null;
  }
}
