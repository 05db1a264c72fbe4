import { printable } from '../../base/bytes/index.ts';
import { styled, widthOf } from './print.ts';

/** A longer cell is whole, but does not widen its column, which would pad every other row to its length. */
const PADDED_MAX = 100;

/**
 * Formats a table. Each column is as wide as its widest cell, with two blanks between columns. Columns of numbers are aligned to the right.
 */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const width = (text: string) => (widthOf(text) > PADDED_MAX ? 0 : widthOf(text));
  const widths = head.map((title, i) =>
    rows.reduce((widest, row) => Math.max(widest, width(row[i] ?? '')), width(title)),
  );
  const isNumber = head.map(
    (_, i) => rows.length > 0 && rows.every((row) => /^\d+$/.test(row[i] ?? '')),
  );
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, i) => {
        const padding = ' '.repeat(Math.max(0, (widths[i] ?? 0) - widthOf(cell)));
        // A line break in a cell would pass for the end of the row.
        return printable(isNumber[i] ? padding + cell : cell + padding);
      })
      .join('  ')
      .trimEnd();
  return [styled('dim', line(head)), ...rows.map(line)].join('\n');
}

/** One long value must not push all other columns away. */
export function clipped(text: string, lengthMax = 60): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text;
}
