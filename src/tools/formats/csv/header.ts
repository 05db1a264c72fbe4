import { quotedExcerpt } from '../../../base/bytes/index.ts';
import { SyntaxFault } from '../../../base/json/index.ts';
import { foldedName } from '../keys.ts';
import type { ReadOptions } from '../options.ts';
import { FormatError } from '../rows.ts';
import type { TextWindow } from '../text-window.ts';
import { textAt } from './cells.ts';
import { type CsvRecord, type Dialect, recordAt } from './records.ts';
import { unprotectedText } from './write.ts';

const DELIMITERS = [',', ';', '\t', '|'];
/** The number of lines that are searched for the header. */
const LINES_MAX = 100;
/** Excel's way to name the delimiter. */
const DELIMITER_LINE = /^"?sep=(.)"?\s*$/i;

export interface Header {
  readonly dialect: Dialect;
  /** The attribute of each column. It is empty for a column without a name. */
  readonly names: readonly string[];
  /** The cells as they are written. There are none if the file has no header. */
  readonly written: readonly string[];
}

interface Candidate extends CsvRecord {
  readonly start: number;
  readonly dialect: Dialect;
}

/** Reads the header, and leaves the window after it. Undefined: the file is empty. */
export async function readHeader(
  window: TextWindow,
  options: ReadOptions,
): Promise<Header | undefined> {
  const { isStrict = false, header, notice } = options;
  if (await window.read(() => isBlankToEnd(window))) return undefined;
  let { delimiter } = options;
  if (isStrict) delimiter ??= ',';
  else {
    const end = await window.read(() => window.afterLine(window.at));
    const named = DELIMITER_LINE.exec(window.text.slice(window.at, end))?.[1];
    if (named !== undefined) window.advance(end);
    delimiter ??= named;
  }
  const dialects = (delimiter === undefined ? DELIMITERS : [delimiter]).map((one) => ({
    delimiter: one,
    isStrict,
    skipsBlanks: false,
  }));
  if (header) {
    const first = await window.read(() => widestAt(window, window.at, dialects));
    const dialect = first?.dialect ?? (dialects[0] as Dialect);
    return {
      dialect,
      names: namesOf(
        isStrict ? header : header.map((name) => unprotectedText(name.trim())),
        options,
        undefined,
      ),
      written: [],
    };
  }
  const found = await window.read(() =>
    isStrict ? widestAt(window, window.at, dialects) : search(window, dialects, options),
  );
  if (!found) throw new FormatError('the quotes of the header are not in order', window.line);
  const line = window.lineAt(found.start);
  if (/[^\s,;|]/.test(window.text.slice(window.at, found.start)))
    notice?.(`the header is in line ${line}, and the lines above it are passed over`);
  window.advance(found.end);
  const { cells, quoted, dialect } = found;
  // Blanks within quotes belong to a name.
  const exact = new Set(quoted);
  const trimmed = cells.map((cell, i) => (exact.has(i) ? cell : cell.trim()));
  const names = isStrict
    ? cells
    : trimmed.map((_, i) => textAt({ cells: trimmed, quoted }, i, window, options));
  const skipsBlanks =
    !isStrict &&
    cells.length > 1 &&
    cells.slice(1).every((cell, i) => cell.startsWith(' ') && !exact.has(i + 1));
  return {
    dialect: { ...dialect, skipsBlanks },
    names: namesOf(names, options, line),
    written: cells,
  };
}

function isBlankToEnd(window: TextWindow): boolean {
  if (/\S/.test(window.text)) return false;
  window.need(window.text.length);
  return true;
}

/** The header is the first line that names the keys. A title may name them too, but has fewer cells than the header below it. */
function search(
  window: TextWindow,
  dialects: readonly Dialect[],
  { keys }: ReadOptions,
): Candidate {
  const wanted = keys.filter((key) => !key.isOfIndex).map(({ name }) => name);
  const width = ({ cells }: CsvRecord) => cells.filter((cell) => cell.trim() !== '').length;
  const hasKeys = ({ cells }: CsvRecord) => {
    const names = cells.map((cell) => foldedName(unprotectedText(cell)));
    return wanted.every((name) => names.includes(foldedName(name)));
  };
  let found: Candidate | undefined;
  let widest: Candidate | undefined;
  for (let lines = 0, at = window.at; lines < LINES_MAX && at < window.text.length; lines++) {
    // A row that fits the header ends the search, whatever another delimiter would make of it.
    if (found && found.cells.length > 1) {
      const row = widestAt(window, at, [found.dialect]);
      const fits = row?.cells.length === found.cells.length && width(row) <= width(found);
      if (fits && width(row) > 0) break;
    }
    const named = widestAt(window, at, dialects, hasKeys);
    if (named && (!found || width(named) > width(found))) found = named;
    const any = widestAt(window, at, dialects);
    if (any && (!widest || width(any) > width(widest))) widest = any;
    // No title is as wide as the rows below it.
    if (found && any && at > found.start && width(any) > 0 && width(any) <= width(found)) break;
    at = window.afterLine(at);
  }
  if (found) return found;
  const has = widest ? `; this line has ${quotedExcerpt(widest.cells.join(', '))}` : '';
  const reason = `no header names the key ${wanted.map(quotedExcerpt).join(' and ')}${has}`;
  throw new FormatError(reason, window.lineAt(widest?.start ?? window.at), 'header');
}

/** The record in the dialect in which it has the most cells. */
function widestAt(
  window: TextWindow,
  start: number,
  dialects: readonly Dialect[],
  fits: (record: CsvRecord) => boolean = () => true,
): Candidate | undefined {
  let best: Candidate | undefined;
  for (const dialect of dialects) {
    try {
      const record = recordAt(window, start, dialect);
      if (record.cells.length > (best?.cells.length ?? 0) && fits(record))
        best = { ...record, start, dialect };
    } catch (error) {
      if (!(error instanceof SyntaxFault)) throw error;
    }
  }
  return best;
}

function namesOf(
  cells: readonly string[],
  options: ReadOptions,
  line: number | undefined,
): string[] {
  const { keys, isStrict, notice } = options;
  const names = [...cells];
  const isKey = (name: string) => keys.some((key) => key.name === name);
  for (const { name: key } of isStrict ? [] : keys) {
    if (names.includes(key)) continue;
    const [name, other] = names.filter((one) => foldedName(one) === foldedName(key) && !isKey(one));
    if (name === undefined) continue;
    if (other !== undefined)
      throw new FormatError(
        `both ${quotedExcerpt(name)} and ${quotedExcerpt(other)} could be the key ${quotedExcerpt(key)}`,
        line,
      );
    notice?.(`${quotedExcerpt(name)} is taken for the key ${quotedExcerpt(key)}`);
    names[names.indexOf(name)] = key;
  }
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name))
      throw new FormatError(`two columns have the name ${quotedExcerpt(name)}`, line);
    if (name !== '') seen.add(name);
  }
  // A delimiter at the end of each line makes no column.
  return isStrict ? names : names.slice(0, names.findLastIndex((name) => name !== '') + 1);
}
