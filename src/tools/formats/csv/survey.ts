import { quotedExcerpt } from '../../../base/bytes/index.ts';
import { parseNumber } from '../../../state/item/index.ts';
import { columnTypeOf } from '../keys.ts';
import type { Column, DecimalMark, ReadOptions } from '../options.ts';
import { type Bytes, FormatError } from '../rows.ts';
import { TextWindow } from '../text-window.ts';
import { hasTypedJson, isBlank, parseBooleanCell, parseNumberCell } from './cells.ts';
import { readHeader } from './header.ts';
import { recordsOf } from './read.ts';

const MARKS = ['point', 'comma'] as const;
const INTEGER = /^(?:0|-?[1-9]\d{0,37})$/;
/** Postal codes, telephone numbers, long identifiers and text that was protected from a spreadsheet. As numbers, they would be changed. */
const CODE = /^(?:[-+−]?0\d[\d.,eE]*|\+\d[\d ]{5,}|'.*|\d+[eE]\d+)$/;

const DOTTED_DATE = /^\d\d?\.\d\d?\.(?:\d{4}|\d\d)(?: |$)/;

interface Example {
  readonly file: string;
  readonly line: number;
  readonly cell: string;
}

/** Statistics on the cells of one column. */
class Tally {
  cells = 0;
  truths = 0;
  hasCode = false;
  hasInteger = false;
  hasDottedDate = false;
  hasTypedJson = false;
  hasEmptyCollection = false;
  readonly numbers = { point: 0, comma: 0 };
  /** The first cell that is not a number with this mark. */
  readonly other: Partial<Record<DecimalMark, Example>> = {};
  /** The first cell that is a different number with each mark, such as 1,234. */
  ambiguous: Example | undefined;
  /** The first of those that ends with a zero, such as 12.500. */
  padded: Example | undefined;
  /** The first number that has a comma. */
  withComma: Example | undefined;

  add(cell: string, file: string, line: number): void {
    this.cells++;
    if (INTEGER.test(cell)) {
      this.hasInteger = true;
      this.numbers.point++;
      this.numbers.comma++;
      return;
    }
    if (parseBooleanCell(cell) !== undefined) this.truths++;
    const example = { file, line, cell };
    const [point, comma] = MARKS.map((mark) => {
      const number = parseNumberCell(cell, mark);
      if (number === undefined) this.other[mark] ??= example;
      else this.numbers[mark]++;
      return number;
    });
    const number = point ?? comma;
    this.hasCode ||=
      CODE.test(cell) || (number !== undefined && /^\d+$/.test(cell) && !parseNumber(number).ok);
    this.hasDottedDate ||= DOTTED_DATE.test(cell);
    this.hasTypedJson ||= hasTypedJson(cell);
    this.hasEmptyCollection ||= cell === '[]' || cell === '{}';
    if (point !== undefined && comma !== undefined && point !== comma) {
      this.ambiguous ??= example;
      if (cell.endsWith('0')) this.padded ??= example;
    }
    if (number !== undefined && cell.includes(',')) this.withComma ??= example;
  }

  /** The mark with which more cells are numbers. */
  get better(): DecimalMark | undefined {
    const { point, comma } = this.numbers;
    return point === comma ? undefined : point > comma ? 'point' : 'comma';
  }
}

/**
 * Reads CSV files to their ends, and decides the type of each column that has none in `keys` or `types`. A column has numbers or truth
 * values if all its cells have, and otherwise text. Throws a FormatError, which names the file, where either choice could be wrong.
 */
export async function surveyColumns(
  files: Iterable<{ readonly name: string; readonly bytes: Bytes }>,
  options: ReadOptions,
): Promise<Map<string, Column>> {
  const tallies = new Map<string, Tally>();
  const delimiters = new Set<string>();
  let hasLoneColumn = false;
  let areExports = true;
  for (const { name, bytes } of files) {
    const window = new TextWindow(bytes, options);
    try {
      const header = await readHeader(window, options);
      if (!header) continue;
      delimiters.add(header.dialect.delimiter);
      hasLoneColumn ||= header.names.length === 1;
      // Spreadsheets write tabs in UTF-16 or without a byte order mark, and `flotilla export` in UTF-8 with one.
      areExports &&= header.dialect.delimiter === '\t' && window.byteOrderMark === 'utf-8';
      for (const column of header.names) tallies.set(column, tallies.get(column) ?? new Tally());
      const own = header.names.map((column) => tallies.get(column) as Tally);
      for await (const record of recordsOf(window, header, options)) {
        if (record.problem !== undefined) continue;
        for (const [i, tally] of own.entries()) {
          const cell = record.cells[i] as string;
          if (!isBlank(cell)) tally.add(cell.trim(), name, record.line);
        }
      }
    } catch (error) {
      throw error instanceof FormatError ? error.in(name) : error;
    } finally {
      await window.close();
    }
  }
  tallies.delete('');
  // An export has no zeros at the end of a fraction.
  areExports &&= ![...tallies.values()].some((tally) => tally.padded);
  // Where the comma is the decimal mark, it is rarely the delimiter, and dates often have points.
  const suggestsPoint =
    (areExports || [...delimiters].every((one) => one === ',')) &&
    !hasLoneColumn &&
    ![...tallies.values()].some((tally) => tally.hasDottedDate);
  return columnsOf(tallies, { hasCommas: delimiters.has(','), suggestsPoint }, options);
}

function columnsOf(
  tallies: ReadonlyMap<string, Tally>,
  { hasCommas, suggestsPoint }: { readonly hasCommas: boolean; readonly suggestsPoint: boolean },
  { keys, types = new Map(), decimal, notice, onTypedJson }: ReadOptions,
): Map<string, Column> {
  const declared = (name: string) => columnTypeOf(keys, name) ?? types.get(name);
  for (const [name, type] of types) {
    if (!tallies.has(name) && tallies.size > 0)
      throw new FormatError(`there is no column ${quotedExcerpt(name)} for the type ${type}`);
    if (declared(name) !== type)
      throw new FormatError(
        `the key ${quotedExcerpt(name)} has the type ${declared(name)}, not ${type}`,
      );
  }
  const typed = [...tallies].map(([name, tally]) => ({
    name,
    tally,
    type: declared(name) ?? typeOf(name, tally, decimal),
  }));
  // An empty list looks the same in plain JSON, so that only another cell can show where the file comes from.
  const mistaken = typed.filter(({ name, tally }) =>
    declared(name) === undefined
      ? tally.hasTypedJson || tally.hasEmptyCollection
      : tally.hasTypedJson && types.get(name) === 'JSON',
  );
  if (mistaken.some(({ tally }) => tally.hasTypedJson))
    onTypedJson?.(mistaken.map(({ name }) => name));
  const used = new Set(typed.flatMap(({ type, tally }) => (type === 'N' && tally.better) || []));
  const markOf = (name: string, tally: Tally): DecimalMark => {
    const { better, ambiguous, padded, withComma } = tally;
    // Between commas, "1,2" is as likely a list.
    if (better === 'comma' && hasCommas)
      throw unclear(name, (withComma ?? tally.other.point) as Example);
    if (better || !ambiguous) return better ?? 'point';
    const [only, second] = used;
    const known = second ? undefined : only;
    // A program that writes 12.500 for 12.5 writes 830.000 for 830. The 1.5 of another column may be a version or a day.
    if (known !== 'comma' && padded && tally.hasInteger && !withComma) throw unclear(name, padded);
    if (known) return known;
    if (withComma || !suggestsPoint) throw unclear(name, withComma ?? ambiguous);
    notice?.(
      `the point in ${quotedExcerpt(ambiguous.cell)} of the column ${quotedExcerpt(name)} is taken for a decimal point`,
    );
    return 'point';
  };
  return new Map(
    typed.map(({ name, tally, type }) => [
      name,
      { type, decimal: decimal ?? (type === 'N' ? markOf(name, tally) : 'point') },
    ]),
  );
}

function typeOf(name: string, tally: Tally, decimal: DecimalMark | undefined): Column['type'] {
  if (tally.cells === 0 || tally.hasCode) return 'S';
  if (tally.truths === tally.cells) return 'BOOL';
  const mark = decimal ?? tally.better ?? 'point';
  const other = tally.other[mark];
  if (!other) return 'N';
  if (2 * tally.numbers[mark] <= tally.cells) return 'S';
  const reason = `most cells of the column ${quotedExcerpt(name)} are numbers, but ${quotedExcerpt(other.cell)} is not`;
  throw new FormatError(reason, other.line, 'types', name).in(other.file);
}

function unclear(name: string, { file, line, cell }: Example): FormatError {
  const reason = `${quotedExcerpt(cell)} in the column ${quotedExcerpt(name)} can be read in more than one way`;
  return new FormatError(reason, line, 'decimal').in(file);
}
