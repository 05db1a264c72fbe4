import { quotedExcerpt } from '../../../base/bytes/index.ts';
import { SyntaxFault } from '../../../base/json/index.ts';
import { columnTypeOf, foldedName, rowOf } from '../keys.ts';
import type { Column, ReadOptions } from '../options.ts';
import type { Row } from '../rows.ts';
import type { TextWindow } from '../text-window.ts';
import { isBlank, textAt, typedCell } from './cells.ts';
import { type Header, readHeader } from './header.ts';
import { type CsvRecord, recordAt } from './records.ts';

const LINE_ENDS = /[\r\n]*/y;
const RULE = /^\s*(?:[-=_]{3,}\s*)?$/;
const TOTAL = /^\s*(?:grand |sub-?)?(?:totals?|sum)\s*(?::\s*)?$/i;

/** A record that has a cell for each column, or the reason why it has not. */
export type Cells =
  | (Pick<CsvRecord, 'cells' | 'quoted'> & { readonly line: number; readonly problem?: undefined })
  | { readonly line: number; readonly problem: string };

export async function* csvRows(window: TextWindow, options: ReadOptions): AsyncGenerator<Row> {
  const header = await readHeader(window, options);
  if (!header) return;
  const { keys, isStrict } = options;
  const columns = header.names.map((name): Column => {
    const type = columnTypeOf(keys, name) ?? 'S';
    return options.columns?.get(name) ?? { type, decimal: 'point' };
  });
  for await (const record of recordsOf(window, header, options)) {
    if (record.problem !== undefined) {
      yield record;
      continue;
    }
    const typed: Record<string, unknown> = Object.create(null);
    let problem: string | undefined;
    for (const [i, column] of columns.entries()) {
      const [name, cell] = [header.names[i] as string, record.cells[i] as string];
      if (cell === '' || (!isStrict && (name === '' || column.type !== 'S') && isBlank(cell)))
        continue;
      const value =
        isStrict && column.type !== 'JSON'
          ? { [column.type]: cell }
          : typedCell(textAt(record, i, window, options), column);
      if (typeof value === 'string')
        problem ??= `${quotedExcerpt(name)}: ${quotedExcerpt(cell)} is not ${value}`;
      else typed[name] = value;
    }
    yield problem === undefined ? rowOf(record.line, typed, keys) : { line: record.line, problem };
  }
}

/** The records after the header, without empty ones. */
export async function* recordsOf(
  window: TextWindow,
  header: Header,
  options: ReadOptions,
): AsyncGenerator<Cells> {
  const { isStrict, notice } = options;
  for (;;) {
    const record = await window.read(() => nextRecord(window, header));
    if (!record) return;
    if (record.problem !== undefined) {
      yield record;
      continue;
    }
    const { line, cells } = record;
    if (!isStrict && cells.every(isBlank)) continue;
    if (!isStrict && cells.length > 1 && cells.every((cell) => RULE.test(cell))) {
      notice?.('rows of dashes are passed over');
      continue;
    }
    if (!isStrict && TOTAL.test(cells[0] as string))
      notice?.(
        `a row that begins with ${quotedExcerpt(cells[0] as string)} may be a total, but is read as an item`,
      );
    const problem = rowProblem(cells, header);
    yield problem === undefined ? record : { line, problem };
  }
}

function nextRecord(window: TextWindow, { dialect }: Header): Cells | undefined {
  LINE_ENDS.lastIndex = window.at;
  LINE_ENDS.test(window.text);
  const start = LINE_ENDS.lastIndex;
  window.need(start);
  if (start === window.text.length) return undefined;
  const line = window.lineAt(start);
  try {
    const { cells, quoted, end } = recordAt(window, start, dialect);
    window.advance(end);
    return { line, cells, quoted };
  } catch (error) {
    if (!(error instanceof SyntaxFault)) throw error;
    // A stray quote must not take the following rows with it.
    window.advance(window.afterLine(start));
    return { line, problem: error.reason };
  }
}

function rowProblem(
  cells: readonly string[],
  { names, written, dialect }: Header,
): string | undefined {
  const unnamed = cells.findIndex((cell, i) => !names[i] && !isBlank(cell));
  // Even an empty cell is too many: a delimiter within a value may have pushed it out.
  const hasTooMany =
    cells.length > Math.max(names.length, written.length) || unnamed >= names.length;
  if (cells.length < names.length || hasTooMany)
    return `the row has ${cells.length} ${cells.length === 1 ? 'cell' : 'cells'}, and the header has ${names.length}`;
  if (unnamed >= 0) return `column ${unnamed + 1} has a value, but no name`;
  const isHeader =
    !dialect.isStrict &&
    names.length > 1 &&
    (written.length > 0
      ? written.every((cell, i) => cell.trim() === cells[i]?.trim())
      : names.every((name, i) => foldedName(name) === foldedName(cells[i] as string)));
  return isHeader ? 'the row repeats the header' : undefined;
}
