// The library reads a whole group of rows at once, which may be the whole file. This reads its columns page by page, side by side.
import { brotliDecompressSync, crc32, gunzipSync, zstdDecompressSync } from 'node:zlib';
import type { ColumnMetaData, Compressors, DecodedArray, RowGroup, SchemaTree } from 'hyparquet';
import { FormatError } from '../formats/index.ts';

export type Read = (position: number, length: number) => Promise<Uint8Array>;

/** A header is shorter than the first figure, unless it has long statistics. */
const HEADER_BYTES = [1024, 16 * 1024 * 1024];
const BATCH_ROWS = 1_000;
const COMPRESSORS: Compressors = {
  GZIP: (bytes, length) => gunzipSync(bytes, { maxOutputLength: length + 1 }),
  ZSTD: (bytes, length) => zstdDecompressSync(bytes, { maxOutputLength: length + 1 }),
  BROTLI: (bytes, length) => brotliDecompressSync(bytes, { maxOutputLength: length + 1 }),
};

/** The values of a column that are not null, with the levels of Parquet's nesting. A list of levels is empty if all would be 0. */
interface Entries {
  values: unknown[];
  definitions: number[];
  repetitions: number[];
}

/** The rows of a group, in batches. Each group of fields is an object with the keys 0, 1 and so on, and each value is as it is stored. */
export async function* recordsOf(
  root: SchemaTree,
  group: RowGroup,
  read: Read,
): AsyncGenerator<unknown[]> {
  const { assembleColumn } = await import('hyparquet/src/assemble.js');
  const { DEFAULT_PARSERS } = await import('hyparquet/src/convert.js');
  const leaves: Leaf[] = [];
  // Without their names and logical types, the library converts no value. Below a second root, it treats all columns as nested ones.
  const bare = (node: SchemaTree, name: string, above: readonly SchemaTree[]): SchemaTree => {
    const { type, type_length, repetition_type } = node.element;
    const element =
      node === root
        ? { name, repetition_type: 'REQUIRED' }
        : { name, type, type_length, repetition_type };
    const copy = { ...node, element, path: [...(above.at(-1)?.path ?? []), name] } as SchemaTree;
    const path = node === root ? [copy, copy] : [...above, copy];
    copy.children = node.children.map((child, i) => bare(child, `${i}`, path));
    if (node.children.length === 0)
      leaves.push(new Leaf(path, group.columns[leaves.length]?.meta_data as ColumnMetaData, read));
    return copy;
  };
  const tree = bare(root, 'row', []);
  for (let left = Number(group.num_rows); left > 0; ) {
    let count = Math.min(left, BATCH_ROWS);
    for (const leaf of leaves) count = Math.min(count, await leaf.rowsAtHand());
    if (count === 0) throw new Error('a column has too few rows');
    const columns = new Map(leaves.map((leaf) => [leaf.key, leaf.take(count)]));
    yield assembleColumn(tree, columns, DEFAULT_PARSERS, 0, count);
    left -= count;
  }
}

/** Hands out the entries of one column in whole rows. */
class Leaf {
  readonly key: string;
  readonly #pages: AsyncIterator<Entries, void>;
  readonly #definitionMax: number;
  #entries: Entries = { values: [], definitions: [], repetitions: [] };
  /** The positions in the levels and in the values, and the number of whole rows from there on. */
  #next = { level: 0, value: 0, rows: 0 };

  constructor(path: SchemaTree[], column: ColumnMetaData, read: Read) {
    this.key = path.at(-1)?.path.join('.') ?? '';
    this.#pages = pagesOf(path, column, read);
    this.#definitionMax = path.filter(
      ({ element }) => element.repetition_type !== 'REQUIRED',
    ).length;
  }

  /** Reads pages until it has a whole row, or there are no more. The last row of a page may continue in the next one. */
  async rowsAtHand(): Promise<number> {
    while (this.#next.rows === 0) {
      const { value: page, done } = await this.#pages.next();
      const [{ level, value }, old] = [this.#next, this.#entries];
      const values = old.values.slice(value).concat(page?.values ?? []);
      const definitions = old.definitions.slice(level).concat(page?.definitions ?? []);
      const repetitions = old.repetitions.slice(level).concat(page?.repetitions ?? []);
      const starts = repetitions.reduce((sum, one) => sum + Number(one === 0), done ? 0 : -1);
      const rows = repetitions.length > 0 ? starts : definitions.length || values.length;
      this.#entries = { values, definitions, repetitions };
      this.#next = { level: 0, value: 0, rows: Math.max(0, rows) };
      if (done) break;
    }
    return this.#next.rows;
  }

  take(count: number) {
    const { values, definitions, repetitions } = this.#entries;
    const first = this.#next;
    let { level, value } = first;
    for (let row = 0; row < count; row++) {
      do if ((definitions[level++] ?? 0) === this.#definitionMax) value++;
      while (repetitions[level]);
    }
    this.#next = { level, value, rows: first.rows - count };
    return {
      skipped: 0,
      data: [values.slice(first.value, value)],
      definitionLevels: new Uint8Array(definitions.slice(first.level, level)),
      repetitionLevels: new Uint8Array(repetitions.slice(first.level, level)),
    };
  }
}

async function* pagesOf(
  schemaPath: SchemaTree[],
  column: ColumnMetaData,
  read: Read,
): AsyncGenerator<Entries, void> {
  const { parquetHeader, readPage } = await import('hyparquet/src/column.js');
  const { DEFAULT_PARSERS: parsers } = await import('hyparquet/src/convert.js');
  const { type, codec, dictionary_page_offset, data_page_offset, total_compressed_size } = column;
  if (!(codec in COMPRESSORS || codec === 'SNAPPY' || codec === 'UNCOMPRESSED'))
    throw new FormatError(`it is compressed with ${codec}: write it with snappy, zstd or gzip`);
  const { element, path: pathInSchema } = schemaPath.at(-1) as SchemaTree;
  const decoder = {
    type,
    codec,
    element,
    schemaPath,
    pathInSchema,
    parsers,
    compressors: COMPRESSORS,
    utf8: false,
  };
  const readerOf = ({ buffer, byteOffset, length }: Uint8Array) => ({
    view: new DataView(buffer, byteOffset, length),
    offset: 0,
  });
  let at = Number(dictionary_page_offset || data_page_offset);
  const end = at + Number(total_compressed_size);
  const nextHeader = async ([length = 0, ...longer]: readonly number[]): Promise<
    ReturnType<typeof parquetHeader>
  > => {
    const reader = readerOf(await read(at, Math.min(length, end - at)));
    try {
      const header = parquetHeader(reader);
      if (reader.offset >= length) throw new Error('the header of a page has no end');
      at += reader.offset;
      return header;
    } catch (error) {
      if (longer.length === 0) throw error;
      return nextHeader(longer);
    }
  };
  let dictionary: DecodedArray | undefined;
  while (at < end) {
    const header = await nextHeader(HEADER_BYTES);
    const { data_page_header_v2: v2 } = header;
    // The library would loop for ever.
    if (v2 && !(v2.repetition_levels_byte_length + v2.definition_levels_byte_length >= 0))
      throw new Error('the header of a page lacks the lengths of its levels');
    const bytes = await read(at, header.compressed_page_size);
    at += bytes.length;
    if (header.crc !== undefined && header.crc !== (crc32(bytes) | 0))
      throw new Error('a page has a wrong checksum');
    const {
      data = [],
      definitionLevels = [],
      repetitionLevels = [],
    } = readPage(readerOf(bytes), header, decoder, dictionary, 0);
    if (header.type === 'DICTIONARY_PAGE') dictionary = data;
    else
      yield {
        values: [...data],
        definitions: [...definitionLevels],
        repetitions: [...repetitionLevels],
      };
  }
}
