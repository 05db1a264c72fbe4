// csv-parse cannot continue after a bad row: a stray quote takes the following rows with it, and they are not reported. It also
// counts a CRLF within quotes as two lines.

import { SyntaxFault } from '../../../base/json/index.ts';
import { INCOMPLETE, type TextWindow } from '../text-window.ts';

const [LF, CR, SPACE, QUOTE] = [0x0a, 0x0d, 0x20, 0x22];
/** Spreadsheets have 16 384 columns. */
const CELLS_MAX = 65_536;

export interface Dialect {
  readonly delimiter: string;
  /** A quote within a cell that does not begin with one is a fault, and so are blanks around quotes. */
  readonly isStrict: boolean;
  /** Whether the blanks after a delimiter belong to it. */
  readonly skipsBlanks: boolean;
}

export interface CsvRecord {
  readonly cells: string[];
  /** The columns of the cells that are in quotes. */
  readonly quoted: number[];
  /** The position after its line end. */
  readonly end: number;
}

/** Parses the record of RFC 4180 that begins at this position. Lines may end in any of the three ways. */
export function recordAt(window: TextWindow, start: number, dialect: Dialect): CsvRecord {
  const { text } = window;
  const delimiter = dialect.delimiter.charCodeAt(0);
  const mayHaveBlanks = !dialect.isStrict && delimiter !== SPACE;
  const cells: string[] = [];
  const quoted: number[] = [];
  for (let at = start; ; at++) {
    let first = at;
    while (mayHaveBlanks && text.charCodeAt(first) === SPACE) first++;
    if (text.charCodeAt(first) === QUOTE) {
      const close = closingQuote(window, first);
      quoted.push(cells.length);
      cells.push(text.slice(first + 1, close).replaceAll('""', '"'));
      at = close + 1;
      while (mayHaveBlanks && text.charCodeAt(at) === SPACE) at++;
    } else {
      const from = dialect.skipsBlanks ? first : at;
      for (; at < text.length; at++) {
        const unit = text.charCodeAt(at);
        if (unit === delimiter || unit === LF || unit === CR) break;
        if (unit === QUOTE && dialect.isStrict)
          throw new SyntaxFault('a cell with a quote must be in quotes', at);
      }
      cells.push(text.slice(from, at));
    }
    window.need(at + 1);
    const unit = text.charCodeAt(at);
    if (at === text.length) return { cells, quoted, end: at };
    if (unit === CR && text.charCodeAt(at + 1) === LF) return { cells, quoted, end: at + 2 };
    if (unit === CR || unit === LF) return { cells, quoted, end: at + 1 };
    if (unit !== delimiter) throw new SyntaxFault('a quote within quotes must be doubled', at);
    if (cells.length === CELLS_MAX)
      throw new SyntaxFault(`the row has more than ${CELLS_MAX} cells`, at);
  }
}

function closingQuote(window: TextWindow, opening: number): number {
  for (let at = opening + 1; ; at += 2) {
    at = window.text.indexOf('"', at);
    if (at < 0 && !window.isComplete) throw INCOMPLETE;
    if (at < 0) throw new SyntaxFault('a quote is not closed', opening);
    window.need(at + 1);
    if (window.text.charCodeAt(at + 1) !== QUOTE) return at;
  }
}
