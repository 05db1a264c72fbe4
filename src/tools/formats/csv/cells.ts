import { JsonParser, SyntaxFault, wholeText } from '../../../base/json/index.ts';
import { MAX_ITEM_BYTES } from '../../../state/item/index.ts';
import { isMembers, type Members } from '../members.ts';
import type { Column, DecimalMark, ReadOptions } from '../options.ts';
import { typedValue, typeNameOf } from '../plain.ts';
import type { TextWindow } from '../text-window.ts';
import type { CsvRecord } from './records.ts';
import { unprotectedText } from './write.ts';

/** An ordinary blank groups digits only before a fraction, or telephone numbers would be numbers. */
function numberPattern(mark: string, group: string): RegExp {
  const grouped = (by: string) => `[1-9]\\d{0,2}(?:${by}\\d{3}){1,41}`;
  const whole = `\\d*|${grouped(`[${group}'’\\u00a0\\u202f]`)}|${grouped(' ')}(?=[${mark}])`;
  return new RegExp(`^([-+−]?)(?=[${mark}]?\\d)(${whole})(?:[${mark}](\\d+))?([eE][-+]?\\d+)?$`);
}

const NUMBERS = { point: numberPattern('.', ','), comma: numberPattern(',', '.') };
/** These two spare most cells the parser. */
const SET_BEGINNING = /^\{\s*(?:[-\d]|"[^"]*"(?!\s*:))/;
const TYPED_BEGINNING = /^(?:\[|\{\s*"[^"]*"\s*:)\s*\{\s*"[A-Z]{1,4}"\s*:/;
/** A bracket or a brace before anything else, as in `[draft]`, begins ordinary text. */
const JSON_BEGINNING = /^\s*[[{]\s*[-\d"[\]{}]/;

export function isBlank(cell: string): boolean {
  return cell.trim() === '';
}

/** The number in a cell, in the notation of the API. */
export function parseNumberCell(cell: string, decimal: DecimalMark): string | undefined {
  const [, sign, whole, fraction, exponent = ''] = NUMBERS[decimal].exec(cell.trim()) ?? [];
  if (whole === undefined) return undefined;
  const digits = whole.replaceAll(/\D/g, '') + (fraction === undefined ? '' : `.${fraction}`);
  return `${sign === '' || sign === '+' ? '' : '-'}${digits}${exponent}`;
}

export function parseBooleanCell(cell: string): boolean | undefined {
  const word = cell.trim().toLowerCase();
  return word === 'true' || word === 'false' ? word === 'true' : undefined;
}

/**
 * The text in a column of a record, without the apostrophe that has protected it from a spreadsheet. An export for spreadsheets has a byte order
 * mark. A verbatim one has none, and has quotes around text that begins with an apostrophe.
 */
export function textAt(
  { cells, quoted }: Pick<CsvRecord, 'cells' | 'quoted'>,
  column: number,
  { byteOrderMark }: TextWindow,
  { isVerbatim, notice }: ReadOptions,
): string {
  const cell = cells[column] as string;
  const text = unprotectedText(cell);
  if (isVerbatim || text === cell) return cell;
  if (byteOrderMark) return text;
  if (quoted.includes(column)) {
    notice?.('apostrophes at the beginning of quoted cells are kept');
    return cell;
  }
  notice?.(
    "apostrophes before numbers, dates and formulas are removed, as in '007; --verbatim keeps them",
  );
  return text;
}

/** The value of a cell's text in the JSON of the API, or else the words for what it should be. */
export function typedCell(cell: string, { type, decimal }: Column): Members | string {
  switch (type) {
    case 'S':
      return { S: cell };
    case 'B':
      return { B: cell.trim() };
    case 'N': {
      const N = parseNumberCell(cell, decimal);
      return N === undefined ? `a number with a decimal ${decimal}` : { N };
    }
    case 'BOOL': {
      const BOOL = parseBooleanCell(cell);
      return BOOL === undefined ? 'true or false' : { BOOL };
    }
    case 'JSON':
      return typedJson(cell) ?? 'JSON';
    case 'DYNAMODB_JSON':
      if (!JSON_BEGINNING.test(cell)) return { S: cell };
      return collectionIn(cell) ?? setIn(cell) ?? "a list, a map or a set in DynamoDB's JSON";
    case 'SS':
    case 'NS':
    case 'BS': {
      const list = typedJson(cell)?.['L'] as readonly Members[] | undefined;
      const elements = list?.map((one) => one[type === 'NS' ? 'N' : 'S']);
      if (elements?.every((one) => one !== undefined)) return { [type]: elements };
      return `a list of ${type === 'NS' ? 'numbers' : 'strings'} in JSON`;
    }
  }
}

/** Whether a cell is a list, a map or a set as DynamoDB's console writes it, and has an element that shows this. */
export function hasTypedJson(cell: string): boolean {
  if (TYPED_BEGINNING.test(cell)) return collectionIn(cell) !== undefined;
  return SET_BEGINNING.test(cell) && setIn(cell) !== undefined;
}

/** The console leaves out the type of the cell itself, as in `[{"S":"x"}]` and `{"a":{"N":"1"}}`. Other programs write it. */
function collectionIn(cell: string): Members | undefined {
  const value = jsonIn(cell);
  if (Array.isArray(value)) return value.every(typeNameOf) ? { L: value } : undefined;
  if (!isMembers(value)) return undefined;
  if (Object.values(value).every(typeNameOf)) return { M: value };
  return typeNameOf(value) === undefined ? undefined : value;
}

/** A set in braces, as in `{"a","b"}` and `{1,2}`. */
function setIn(cell: string): Members | undefined {
  const list = cell.trim().replace(/^\{(.*)\}$/s, '[$1]');
  if (list === cell.trim()) return undefined;
  const sets = (['SS', 'NS'] as const).map((type) => typedCell(list, { type, decimal: 'point' }));
  return sets.find(isMembers);
}

function typedJson(text: string): Members | undefined {
  const value = jsonIn(text);
  return value === undefined ? undefined : typedValue(value, '');
}

function jsonIn(text: string): unknown {
  const parser = new JsonParser(wholeText(text), MAX_ITEM_BYTES);
  try {
    const value = parser.value();
    return parser.next() === '' && parser.problem === undefined ? value : undefined;
  } catch (error) {
    if (error instanceof SyntaxFault) return undefined;
    throw error;
  }
}
