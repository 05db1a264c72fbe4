const TEXT_COLUMN = 24;
const NUMBER_COLUMN = 13;

/** Prints one row: columns of text, aligned to the left, and then columns of numbers, aligned to the right. */
export function row(
  text: readonly string[],
  numbers: readonly (string | number)[],
  textColumn = TEXT_COLUMN,
): void {
  const left = text.map((cell) => cell.padEnd(textColumn));
  const right = numbers.map((cell) => String(cell).padStart(NUMBER_COLUMN));
  console.log([...left, ...right].join(''));
}

/** A number with at most `digits` significant digits, and with spaces between its thousands. */
export function figure(value: number, digits = 3): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: digits }).replaceAll(',', ' ');
}

/** The columns of `labels` are aligned to the left, and those of `numbers` to the right. */
export function table(
  labels: readonly string[],
  numbers: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const rule = [...labels.map(() => '---'), ...numbers.map(() => '---:')];
  return [[...labels, ...numbers], rule, ...rows]
    .map((cells) => `| ${cells.join(' | ')} |`.replace(/ {2}/g, ' '))
    .join('\n');
}
