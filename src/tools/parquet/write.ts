import { deserialize, serialize } from 'node:v8';
import { constants, zstdCompressSync } from 'node:zlib';
import type { SchemaElement } from 'hyparquet-writer';
import { ByteReader, ByteWriter, quotedExcerpt, utf8Text } from '../../base/bytes/index.ts';
import {
  type AttributeValue,
  attributeMapText,
  type Item,
  sizeOfItem,
  sizeOfValue,
} from '../../state/item/index.ts';
import { type Bytes, isPlain, type KeyAttribute, keyText, plainText } from '../formats/index.ts';
import {
  type CellType,
  DELETED,
  KEY,
  METADATA_KEY,
  OTHER,
  type ParquetColumn,
  SIZE,
  TIME,
  typedJson,
} from './columns.ts';

/** Each column costs time in every row, and memory for every group until the footer is written. */
const COLUMNS_MAX = 256;
/** A group of rows ends at about this much memory. A cell counts with its length and the second figure. */
const [GROUP_BYTES, CELL_BYTES] = [16 * 1024 * 1024, 32];
const [INT64_DIGITS, DECIMAL_DIGITS] = [18, 38];
const NAMES_SHOWN = 10;
const ZSTD = {
  params: { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 },
};

type Element = Omit<SchemaElement, 'name'>;
const TEXT: Element = { type: 'BYTE_ARRAY', converted_type: 'UTF8' };
/** The library would put the text in quotes if the element had the converted type JSON, which it therefore gets after the last row. */
const JSON_TEXT: Element = { ...TEXT, logical_type: { type: 'JSON' } };
const ELEMENTS: Partial<Record<CellType, Element>> = {
  S: TEXT,
  SS: TEXT,
  BOOL: { type: 'BOOLEAN' },
  JSON: JSON_TEXT,
};
const CHANGE_COLUMNS: readonly SchemaElement[] = [
  { name: KEY, ...TEXT },
  { name: TIME, type: 'INT64', converted_type: 'TIMESTAMP_MICROS' },
  { name: DELETED, type: 'BOOLEAN' },
  { name: SIZE, type: 'INT32' },
];

/** What has been seen of one attribute in one type. */
interface Tally {
  readonly id: number;
  readonly attribute: string;
  readonly type: CellType;
  count: number;
  whole: number;
  scale: number;
}

/** Rows by columns. Cells are sparse, so that rare attributes cost little. */
class Group {
  rows = 0;
  /** By the id of their tally. A string or plain JSON is its position in `texts`, and any other value is that of its `AttributeValue`. */
  readonly cells: { readonly rows: number[]; readonly values: unknown[] }[] = [];
  /** As bytes, texts cost the garbage collector nothing, and the library need not encode them. */
  texts: Uint8Array = new Uint8Array();
  /** For each row that has any, the members of its JSON in {@link OTHER}, by their names. */
  readonly others = new Map<number, Map<string, string>>();
  readonly changes = { keys: [] as string[], sizes: [] as (number | undefined)[] };
}

interface Spool {
  append(bytes: Uint8Array): Promise<number>;
  read(position: number, length: number): Promise<Uint8Array>;
}

interface ParquetOptions {
  readonly keys: readonly KeyAttribute[];
  /** The columns of the previous file of a feed. They keep their names and types, and their numbers only get wider. */
  readonly earlier?: readonly ParquetColumn[] | undefined;
  readonly hasChanges: boolean;
  readonly notice: (message: string) => void;
}

/**
 * Writes items as Parquet, in two passes. Call `add` for each, `spill` whenever `isGroupFull`, and then `bytes`. An attribute gets a
 * column of its most frequent type, which is known only after the last item. Nothing is lost, since {@link OTHER} has the rest (M10).
 */
export class ParquetFile {
  /** Set by `bytes`. */
  columns: readonly ParquetColumn[] = [];
  readonly #options: ParquetOptions;
  readonly #tallies: Tally[] = [];
  readonly #byAttribute = new Map<string, Partial<Record<CellType, Tally>>>();
  readonly #spilled: (readonly [position: number, length: number])[] = [];
  /** The attributes that the user is told about, for each reason. */
  readonly #remarks = new Map<string, Set<string>>();
  readonly #texts = new ByteWriter();
  #group = new Group();
  #groupBytes = 0;

  constructor(options: ParquetOptions) {
    this.#options = options;
    const keys = options.keys.filter((key) => !key.isOfIndex);
    const first = keys.map(({ name, type }) => ({ attribute: name, type, whole: 0, scale: 0 }));
    for (const { attribute, type, whole, scale } of options.earlier ?? first)
      Object.assign(this.#tallyOf(attribute, type) as Tally, { whole, scale, count: Infinity });
  }

  get isGroupFull(): boolean {
    return this.#groupBytes + this.#texts.length >= GROUP_BYTES;
  }

  /** A deleted item has only its key. */
  add(item: Item, isDeleted = false): void {
    const group = this.#group;
    const row = group.rows++;
    for (const [name, value] of item) {
      const isNested = value.type === 'L' || value.type === 'M';
      const tally = value.type !== 'NULL' && this.#tallyOf(name, isNested ? 'JSON' : value.type);
      if (!tally || (isNested && !isPlain(value)))
        this.#groupBytes +=
          8 * CELL_BYTES + setOther(group, row, name, attributeMapText(new Map([[name, value]])));
      if (!tally) continue;
      const isText = isNested || value.type === 'S';
      const cell = isText ? this.#texts.length : value.value;
      if (isText) this.#texts.bytes(Buffer.from(isNested ? plainText(value) : value.value));
      if (value.type === 'N') widen(tally, value.value);
      else if (value.type === 'NS') for (const number of value.value) widen(tally, number);
      tally.count++;
      group.cells[tally.id] ??= { rows: [], values: [] };
      group.cells[tally.id]?.rows.push(row);
      group.cells[tally.id]?.values.push(cell);
      this.#groupBytes +=
        CELL_BYTES * (Array.isArray(cell) ? cell.length : 1) + (isText ? 0 : sizeOfValue(value));
    }
    if (!this.#options.hasChanges) return;
    group.changes.keys.push(keyText(item, this.#options.keys));
    group.changes.sizes.push(isDeleted ? undefined : sizeOfItem(item));
  }

  async spill(spool: Spool): Promise<void> {
    if (this.#group.rows === 0) return;
    const bytes = serialize({ ...this.#group, texts: this.#texts.view() });
    this.#texts.reset();
    [this.#group, this.#groupBytes] = [new Group(), 0];
    this.#spilled.push([await spool.append(bytes), bytes.length]);
  }

  /** `time` is the instant that a file of changes leads to, in milliseconds since the Unix epoch. */
  async *bytes(spool: Spool, time = 0): Bytes {
    const library = await import('hyparquet-writer');
    const { hasChanges, keys, notice } = this.#options;
    await this.spill(spool);
    const columns = this.#chooseColumns();
    this.columns = columns.map(({ id, count, ...column }) => column);
    const own = [{ name: OTHER, ...JSON_TEXT }, ...(hasChanges ? CHANGE_COLUMNS : [])];
    const schema: SchemaElement[] = [
      { name: 'item', num_children: columns.length + own.length },
      ...[...columns.flatMap(elementsOf), ...own].map(
        (one): SchemaElement => ({ repetition_type: 'OPTIONAL', ...one }),
      ),
    ];
    const writer = new library.ByteWriter();
    const file = new library.ParquetWriter({
      writer,
      schema,
      codec: 'ZSTD',
      compressors: { ZSTD: (bytes) => zstdCompressSync(bytes, ZSTD) },
      kvMetadata: [{ key: METADATA_KEY, value: JSON.stringify(this.columns) }],
      statistics: false,
    });
    const written = () => {
      const bytes = writer.getBytes().slice();
      writer.index = 0;
      return bytes;
    };
    for (const [position, length] of this.#spilled) {
      const group: Group = deserialize(await spool.read(position, length));
      this.#moveMisfits(group, columns);
      const columnData = [
        ...columns.map((column) => ({
          name: column.name,
          // The library keeps the least and the greatest value of each group until the end, so only short ones get statistics.
          statistics: column.type === 'N' || keys.some(({ name }) => name === column.attribute),
          // It asks for the cells of one column at a time.
          get data() {
            return cellsOf(group, column);
          },
        })),
        ...ownCellsOf(group, time).slice(0, own.length),
      ];
      await file.write({ columnData, rowGroupSize: group.rows });
      yield written();
    }
    for (const element of schema)
      if (element.logical_type?.type === 'JSON') element.converted_type = 'JSON';
    await file.finish();
    yield written();
    for (const [reason, names] of this.#remarks) notice(`${reason}: ${[...names].join(', ')}`);
  }

  /** Undefined: there is no room for another column. */
  #tallyOf(attribute: string, type: CellType): Tally | undefined {
    let types = this.#byAttribute.get(attribute);
    if (!types && this.#byAttribute.size >= COLUMNS_MAX)
      return void this.#remark(
        `beyond ${COLUMNS_MAX} columns, attributes are only in ${OTHER}`,
        attribute,
      );
    types ??= this.#byAttribute.getOrInsert(attribute, {});
    if (!types[type]) {
      types[type] = { id: this.#tallies.length, attribute, type, count: 0, whole: 0, scale: 0 };
      this.#tallies.push(types[type]);
    }
    return types[type];
  }

  /** DuckDB and Spark take names that differ only in their case for the same. */
  #chooseColumns(): (Tally & ParquetColumn)[] {
    const taken = new Set<string>([OTHER, KEY, TIME, DELETED, SIZE]);
    const attributes = new Set(this.#byAttribute.keys().map((name) => name.toLowerCase()));
    return Array.from(this.#byAttribute, ([attribute, types], i) => {
      const earlier = this.#options.earlier?.[i]?.name;
      let name = earlier ?? attribute;
      const isFree = (folded: string) =>
        !taken.has(folded) && (name === attribute || !attributes.has(folded));
      for (let n = 2; !earlier && !isFree(name.toLowerCase()); n++) name = `${attribute}_${n}`;
      taken.add(name.toLowerCase());
      if (!earlier && name !== attribute)
        this.#remark(
          'these columns have a number after the name of their attribute, which was taken',
          name,
        );
      const tally = Object.values(types).reduce((a, b) => (b.count > a.count ? b : a));
      if (isRounded(tally))
        this.#remark(
          `these columns need more than ${DECIMAL_DIGITS} digits, so they are rounded to DOUBLE, and ${OTHER} has the exact numbers`,
          name,
        );
      return { name, ...tally };
    });
  }

  /** Gives {@link OTHER} the values that have another type than their column, and those that it rounds. */
  #moveMisfits(group: Group, columns: readonly Tally[]): void {
    const chosen = new Set(columns.map(({ id }) => id));
    for (const tally of this.#tallies) {
      const { id, attribute, type } = tally;
      const cells = group.cells[id];
      if (!cells || (chosen.has(id) && !isRounded(tally))) continue;
      if (!chosen.has(id))
        this.#remark(
          `these attributes have values of another type than their column, which are in ${OTHER}`,
          attribute,
        );
      for (const [i, cell] of cells.values.entries()) {
        const value = type === 'S' || type === 'JSON' ? utf8Text(textAt(group, cell)) : cell;
        const text =
          type === 'JSON'
            ? JSON.stringify({ [attribute]: typedJson(value as string) })
            : attributeMapText(new Map([[attribute, { type, value } as AttributeValue]]));
        setOther(group, cells.rows[i] as number, attribute, text);
      }
    }
  }

  #remark(reason: string, name: string): void {
    const names = this.#remarks.getOrInsertComputed(reason, () => new Set());
    names.add(names.size < NAMES_SHOWN ? quotedExcerpt(name) : '…');
  }
}

/** `text` is the JSON of an item with only this attribute. The first one stays. Returns its length. */
function setOther({ others }: Group, row: number, name: string, text: string): number {
  return others.getOrInsertComputed(row, () => new Map()).getOrInsert(name, text.slice(1, -1))
    .length;
}

/** A canonical number has no exponent, and no zero that it does not need. */
function widen(tally: Tally, number: string): void {
  const point = number.indexOf('.');
  const start = Number(number[0] === '-');
  const whole = number[start] === '0' ? 0 : (point < 0 ? number.length : point) - start;
  if (whole > tally.whole) tally.whole = whole;
  if (point >= 0) tally.scale = Math.max(tally.scale, number.length - point - 1);
}

function isRounded({ whole, scale }: Tally): boolean {
  return whole + scale > DECIMAL_DIGITS;
}

function elementsOf(column: Tally & ParquetColumn): SchemaElement[] {
  const { name, type } = column;
  const element =
    type[0] === 'N' ? numberElementOf(column) : (ELEMENTS[type] ?? { type: 'BYTE_ARRAY' });
  if (!['SS', 'NS', 'BS'].includes(type)) return [{ name, ...element }];
  return [
    { name, converted_type: 'LIST', num_children: 1 },
    { name: 'list', repetition_type: 'REPEATED', num_children: 1 },
    { name: 'element', ...element },
  ];
}

/** A decimal has no spare digits. When DuckDB unites the files of a feed, it would otherwise give up some of the fraction for them. */
function numberElementOf(tally: Tally): Element {
  const { whole, scale } = tally;
  if (isRounded(tally)) return { type: 'DOUBLE' };
  const decimal = { converted_type: 'DECIMAL', precision: whole + scale, scale } as const;
  if (whole + scale > INT64_DIGITS)
    return { type: 'FIXED_LEN_BYTE_ARRAY', type_length: 16, ...decimal };
  return { type: 'INT64', ...(scale > 0 && decimal) };
}

function textAt({ texts }: Group, position: unknown): Uint8Array {
  return new ByteReader(texts, position as number).bytes();
}

function cellsOf(group: Group, column: Tally): unknown[] {
  const { id, type, scale } = column;
  const numberOf = (text: string) => {
    if (isRounded(column)) return Number(text);
    const [whole, fraction = ''] = text.split('.');
    return BigInt(whole + fraction.padEnd(scale, '0'));
  };
  const data = new Array<unknown>(group.rows).fill(null);
  const { rows: places = [], values = [] } = group.cells[id] ?? {};
  places.forEach((row, i) => {
    const value = values[i];
    if (type === 'S' || type === 'JSON') data[row] = textAt(group, value);
    else if (type === 'N') data[row] = numberOf(value as string);
    else data[row] = type === 'NS' ? (value as string[]).map(numberOf) : value;
  });
  return data;
}

function ownCellsOf({ rows, others, changes: { keys, sizes } }: Group, time: number) {
  const other = Array.from({ length: rows }, (_, row) => {
    const members = others.get(row);
    return members && `{${[...members.values()].join()}}`;
  });
  return [
    { name: OTHER, data: other },
    { name: KEY, data: keys },
    {
      name: TIME,
      data: new Array(keys.length).fill(BigInt(Math.round(1000 * time))),
      statistics: true,
    },
    { name: DELETED, data: sizes.map((size) => size === undefined) },
    { name: SIZE, data: sizes },
  ];
}
