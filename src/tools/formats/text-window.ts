import { decode, Undecodable } from './decoding.ts';
import type { ReadOptions } from './options.ts';
import { type Bytes, FormatError } from './rows.ts';

/** The most characters of a row with the white space before it. An item of 400 KB can take 14 million in indented JSON. */
const ROW_LENGTH_MAX = 16 * 1024 * 1024;
const [LF, CR] = [0x0a, 0x0d];
const LINE_END = /\r\n?|\n/g;

/** A parser throws this when it needs more text. It is then called again from the same place. */
export const INCOMPLETE = new Error('the text ends within a row');

/** The part of a file's text that is being parsed. Parsers are synchronous, and see at least a whole row in the end. */
export class TextWindow {
  text = '';
  /** Everything before this position is done. */
  at = 0;
  /** The line of that position. */
  line = 1;
  /** Whether `text` reaches the end of the file. */
  isComplete = false;
  byteOrderMark: 'utf-8' | 'wider' | undefined;
  readonly #source: AsyncGenerator<string>;
  readonly #lengthMax: number;

  constructor(bytes: Bytes, options: Pick<ReadOptions, 'encoding' | 'isStrict' | 'rowLengthMax'>) {
    this.#lengthMax = options.rowLengthMax ?? ROW_LENGTH_MAX;
    this.#source = decode(bytes, options, (isUtf8) => {
      this.byteOrderMark = isUtf8 ? 'utf-8' : 'wider';
    });
  }

  /** Calls a parser until it has enough text. The text doubles each time, so that the work stays linear. */
  async read<T>(parse: () => T): Promise<T> {
    for (;;) {
      try {
        return parse();
      } catch (error) {
        if (error !== INCOMPLETE || this.isComplete) throw error;
      }
      const length = this.text.length - this.at;
      if (length > this.#lengthMax) {
        const reason = `a row is longer than ${this.#lengthMax / 2 ** 20} MiB, or a quote or bracket is not closed`;
        throw new FormatError(`${reason}; an item has at most 400 KB`, this.line);
      }
      await this.fill(Math.min(2 * length, this.#lengthMax) + 1);
    }
  }

  /** Reads until there are `length` characters after `at`, or the file ends. This changes all positions. */
  async fill(length: number): Promise<void> {
    let held = this.text.length - this.at;
    if (this.isComplete || held >= length) return;
    const parts = [this.text.slice(this.at)];
    let fault: Undecodable | undefined;
    try {
      while (!this.isComplete && held < length) {
        const next = await this.#source.next();
        if (next.done) this.isComplete = true;
        else parts.push(next.value);
        held += next.done ? 0 : next.value.length;
      }
    } catch (error) {
      if (!(error instanceof Undecodable)) throw error;
      fault = error;
    }
    [this.text, this.at] = [parts.join(''), 0];
    if (fault)
      throw new FormatError(fault.message, this.lineAt(held) + fault.linesAhead, 'encoding');
  }

  /** Throws {@link INCOMPLETE} unless the character at this position is known, or the file ends before it. */
  need(position: number): void {
    if (position >= this.text.length && !this.isComplete) throw INCOMPLETE;
  }

  advance(to: number): void {
    this.line = this.lineAt(to);
    this.at = to;
  }

  lineAt(position: number): number {
    const { text } = this;
    let { line } = this;
    for (let i = this.at; i < position; i++) {
      const unit = text.charCodeAt(i);
      if (unit === LF || (unit === CR && text.charCodeAt(i + 1) !== LF)) line++;
    }
    return line;
  }

  /** The position after the end of the line that has this position. */
  afterLine(position: number): number {
    LINE_END.lastIndex = position;
    const end = LINE_END.test(this.text) ? LINE_END.lastIndex : this.text.length;
    this.need(end);
    return end;
  }

  async close(): Promise<void> {
    await this.#source.return(undefined);
  }
}
