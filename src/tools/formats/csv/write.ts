const MONTH = '(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}';
/** What a spreadsheet takes for a formula, an error, a truth value, a number, an amount, a time or a date, and an import for an empty row. */
const CONVERTED = new RegExp(
  [
    '^(?:[\\t\\r]|\\s*[=+@\\-＝＋＠－]|#(?:N/A|[A-Z/0]+[!?])$)',
    '^\\s*(?:true|false)\\s*$',
    "^[\\s($€£¥.,−]*\\d[\\d\\s.,:/%e+)$€£¥'’-]*(?:[ap]m)?(?<!')$",
    '^(?:\\s+|\\s*_[-=_]{2,}\\s*)$',
    `^(?:\\d{1,4}[ ./-]{0,2}${MONTH}|${MONTH}[ ./-]{0,2}\\d)[\\d ,./:-]*$`,
  ].join('|'),
  'i',
);

/** Text that has apostrophes there already gets one more, so that {@link unprotectedText} gives back any text. */
function needsProtection(text: string): boolean {
  return CONVERTED.test(text.replace(/^'+/, ''));
}

/** Puts an apostrophe before text that a spreadsheet would compute or convert. */
export function protectedText(text: string): string {
  return needsProtection(text) ? `'${text}` : text;
}

export function unprotectedText(cell: string): string {
  return cell.startsWith("'") && needsProtection(cell) ? cell.slice(1) : cell;
}

/** A record of RFC 4180. A spreadsheet may split at another delimiter than ours, so cells with any usual one are quoted. */
export function csvLine(cells: readonly string[], delimiter: string): string {
  const quoted = cells.map((cell) =>
    /[",;\t\r\n]|^\s|\s$/.test(cell) || cell.includes(delimiter)
      ? `"${cell.replaceAll('"', '""')}"`
      : cell,
  );
  return `${quoted.join(delimiter)}\r\n`;
}
