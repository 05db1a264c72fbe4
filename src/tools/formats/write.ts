import {
  type AttributeMap,
  type AttributeValue,
  attributeMapText,
  changeText,
  encodeBase64,
  escaped,
  type Item,
} from '../../state/item/index.ts';
import { csvLine, protectedText } from './csv/write.ts';

const CHUNK_LENGTH = 65_536;
const ENCODER = new TextEncoder();

export type WriteOptions =
  /** `dynamodb-json` and `ion` are the lines of DynamoDB's export. In plain JSON, sets become lists and bytes become Base64. */
  | {
      readonly format: 'dynamodb-json' | 'ion' | 'json' | 'jsonl';
      /** Whether the items are the records of an incremental export, as `changeText` takes them. */
      readonly areChanges?: boolean | undefined;
    }
  | {
      readonly format: 'csv';
      /** Other attributes are left out. */
      readonly columns: readonly string[];
      readonly delimiter?: string | undefined;
      /** Without it, the file is for a spreadsheet: it has a byte order mark, and an apostrophe before text that would not stay text. */
      readonly isVerbatim?: boolean | undefined;
    };

/** The bytes of a file with these items, in UTF-8. For `dynamodb-json`, an item may be given as its JSON. */
export async function* writeItems(
  items: AsyncIterable<Item | string> | Iterable<Item | string>,
  options: WriteOptions,
): AsyncGenerator<Uint8Array> {
  const { head = '', between = '', foot = '', textOf } = layoutOf(options);
  let text = head;
  let separator = '';
  for await (const item of items) {
    text += separator + (typeof item === 'string' ? lineOf(item) : textOf(item));
    separator = between;
    if (text.length < CHUNK_LENGTH) continue;
    yield ENCODER.encode(text);
    text = '';
  }
  yield ENCODER.encode(text + foot);
}

function lineOf(json: string): string {
  return `{"Item":${json}}\n`;
}

interface Layout {
  readonly head?: string;
  readonly between?: string;
  readonly foot?: string;
  readonly textOf: (item: Item) => string;
}

function layoutOf(options: WriteOptions): Layout {
  switch (options.format) {
    case 'dynamodb-json':
      if (options.areChanges) return { textOf: (record) => `${changeText(record)}\n` };
      return { textOf: (item) => lineOf(attributeMapText(item)) };
    case 'ion': {
      const name = options.areChanges ? 'Record' : 'Item';
      return { textOf: (item) => `$ion_1_0 {${name}:${mapText(item, ION)}}\n` };
    }
    case 'jsonl':
      return { textOf: (item) => `${mapText(item, PLAIN)}\n` };
    case 'json':
      return {
        head: '[',
        between: ',',
        foot: '\n]\n',
        textOf: (item) => `\n${mapText(item, PLAIN)}`,
      };
    case 'csv': {
      const { columns, delimiter = ',', isVerbatim = false } = options;
      const protect = isVerbatim ? String : protectedText;
      const cellOf = (value: AttributeValue | undefined) => {
        if (value === undefined || value.type === 'NULL') return '';
        if (value.type === 'S') return protect(value.value);
        return value.type === 'B' ? protect(encodeBase64(value.value)) : valueText(value, PLAIN);
      };
      const row = (cells: string[]) => csvLine(cells, delimiter, isVerbatim);
      return {
        head: (isVerbatim ? '' : '\ufeff') + row(columns.map((name) => protect(name))),
        textOf: (item) => row(columns.map((name) => cellOf(item.get(name)))),
      };
    }
  }
}

/** The differences between plain JSON and Ion. */
interface Dialect {
  name(name: string): string;
  number(canonical: string): string;
  bytes(bytes: Uint8Array): string;
  setMark(type: string): string;
}

const PLAIN: Dialect = {
  name: (name) => `"${escaped(name)}"`,
  number: (canonical) => canonical,
  bytes: (bytes) => `"${encodeBase64(bytes)}"`,
  setMark: () => '',
};

const ION: Dialect = {
  name: (name) =>
    /^(?!(?:true|false|null|nan)$)[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name),
  // Without a point, it would be an integer of Ion and no decimal.
  number: (canonical) => (canonical.includes('.') ? canonical : `${canonical}.`),
  bytes: (bytes) => `{{${encodeBase64(bytes)}}}`,
  setMark: (type) => `$dynamodb_${type}::`,
};

/** A value in plain JSON. */
export function plainText(value: AttributeValue): string {
  return valueText(value, PLAIN);
}

/** Whether plain JSON keeps the type of a value, and of all that it contains. */
export function isPlain(value: AttributeValue): boolean {
  const { type } = value;
  if (type !== 'L' && type !== 'M')
    return type === 'S' || type === 'N' || type === 'BOOL' || type === 'NULL';
  for (const one of value.value.values()) if (!isPlain(one)) return false;
  return true;
}

function mapText(map: AttributeMap, dialect: Dialect): string {
  let text = '';
  for (const [name, value] of map)
    text += `${text === '' ? '' : ','}${dialect.name(name)}:${valueText(value, dialect)}`;
  return `{${text}}`;
}

function valueText(value: AttributeValue, dialect: Dialect): string {
  const set = (texts: readonly string[]) => `${dialect.setMark(value.type)}[${texts.join(',')}]`;
  switch (value.type) {
    case 'S':
      return `"${escaped(value.value)}"`;
    case 'BOOL':
      return String(value.value);
    case 'N':
      return dialect.number(value.value);
    case 'B':
      return dialect.bytes(value.value);
    case 'NULL':
      return 'null';
    case 'SS':
      return set(value.value.map((one) => JSON.stringify(one)));
    case 'NS':
      return set(value.value.map((one) => dialect.number(one)));
    case 'BS':
      return set(value.value.map((one) => dialect.bytes(one)));
    case 'L':
      return `[${value.value.map((one) => valueText(one, dialect)).join(',')}]`;
    case 'M':
      return mapText(value.value, dialect);
  }
}
