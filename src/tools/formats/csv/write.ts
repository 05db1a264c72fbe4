const MONTH = '(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}';
/**
 * Matches text that a spreadsheet interprets as a formula, an error, a boolean, a number, an amount, a time or a date, or that an
 * import treats as an empty row.
 */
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

/** The words within dates, times and amounts, in English, German, French and the scripts of East Asia. */
const DATE_WORDS = new RegExp(
  [
    `(?<!\\p{L})(?:${[
      MONTH,
      'mär(?:z)?|mrz|mai|okt(?:ober)?|dez(?:ember)?|févr?(?:ier)?|avr(?:il)?|juin|juil(?:let)?|août|déc(?:embre)?',
      '(?:mon|tue|wed|thu|fri|sat|sun)(?:[a-z]{0,3}day)?',
      '[ap]\\.?m|utc|gmt',
    ].join('|')})(?!\\p{L})`,
    '(?<=\\d)(?:t(?=\\d\\d?:)|z$)',
    '(?<=:\\d\\d )[ap]$',
    '[年月日時时分秒년월일\\p{Sc}]',
  ].join('|'),
  'giu',
);
const DATE_LENGTH_MAX = 64;

/** Whether only digits and the marks between them are left without these words, as in `2024-01-15T10:00Z` or `Mon, Jan 15 2024 3:00 PM`. */
function isDateOrAmount(text: string): boolean {
  if (text.length > DATE_LENGTH_MAX || !/\d/.test(text)) return false;
  return /^[\d\s.,:/+()-]*$/.test(text.replaceAll(DATE_WORDS, ''));
}

/** Text that has apostrophes there already gets one more, so that {@link unprotectedText} gives back any text. */
function needsProtection(text: string): boolean {
  const bare = text.replace(/^'+/, '');
  return CONVERTED.test(bare) || isDateOrAmount(bare);
}

/** Puts an apostrophe before text that a spreadsheet would compute or convert. */
export function protectedText(text: string): string {
  return needsProtection(text) ? `'${text}` : text;
}

export function unprotectedText(cell: string): string {
  return cell.startsWith("'") && needsProtection(cell) ? cell.slice(1) : cell;
}

/**
 * A record of RFC 4180. A spreadsheet may split at another delimiter than ours, so cells with any usual one are quoted. In a verbatim
 * file, quotes also tell an import that an apostrophe belongs to the text.
 */
export function csvLine(cells: readonly string[], delimiter: string, isVerbatim: boolean): string {
  const quoted = cells.map((cell) =>
    /[",;\t\r\n]|^\s|\s$/.test(cell) ||
    cell.includes(delimiter) ||
    (isVerbatim && cell.startsWith("'"))
      ? `"${cell.replaceAll('"', '""')}"`
      : cell,
  );
  return `${quoted.join(delimiter)}\r\n`;
}
