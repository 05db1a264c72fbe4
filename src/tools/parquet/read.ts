import { unescape as percentDecoded } from 'node:querystring';
import { isDeepStrictEqual } from 'node:util';
import type { FileMetaData, SchemaTree } from 'hyparquet';
import { quotedExcerpt } from '../../base/bytes/index.ts';
import {
  FormatError,
  type Members,
  plainText,
  type ReadOptions,
  type Row,
  rowOf,
} from '../formats/index.ts';
import { canonicalValue, DELETED, METADATA_KEY, OTHER, type ParquetColumn } from './columns.ts';
import { type Read, recordsOf } from './records.ts';
import { converterOf, UTF8 } from './values.ts';

interface File {
  readonly name: string;
  readonly size: number;
  readonly read: Read;
}

type Options = Pick<ReadOptions, 'keys' | 'types' | 'notice'>;

/** The header of a CSV file may begin with the same four letters, but Parquet has no text after them. */
export async function isParquet({ name, size, read }: File): Promise<boolean> {
  // A writer that has failed may have left an empty file, which is no empty table.
  if (/\.parquet$/i.test(name)) return true;
  const head = String.fromCharCode(...(await read(0, Math.min(size, 5))));
  return /^PAR[1E][^ -~\t\r\n]/.test(head);
}

/** The `line` of a row is its number. `onRead` gets the size of each read, and may throw. Memory holds about a page of each column. */
export async function* readParquet(
  file: File,
  options: Options,
  onRead: (bytes: number) => void,
): AsyncGenerator<Row> {
  const { parquetMetadataAsync, parquetSchema } = await import('hyparquet');
  let failure: unknown;
  const read: Read = async (position, length) => {
    if (!(position >= 0 && length >= 0 && position + length <= file.size))
      throw new Error('it refers to bytes beyond its end');
    try {
      onRead(length);
      return await file.read(position, length);
    } catch (error) {
      failure = error;
      throw error;
    }
  };
  const slice = async (start: number, end = file.size) =>
    new Uint8Array(await read(start, end - start)).buffer;
  let line = 0;
  try {
    const metadata = await parquetMetadataAsync(
      { byteLength: file.size, slice },
      { geoparquet: false },
    );
    const root = parquetSchema(metadata);
    const rowFrom = rowMakerOf(file.name, root, metadata, options);
    for (const group of metadata.row_groups)
      for await (const records of recordsOf(root, group, read))
        for (const record of records) yield rowFrom(++line, record as unknown[]);
    if (line !== Number(metadata.num_rows))
      throw new Error(`it has ${line} of its ${metadata.num_rows} rows`);
  } catch (error) {
    if (error === failure || error instanceof FormatError) throw error;
    throw new FormatError(`it is damaged, cut off or encrypted: ${(error as Error).message}`);
  }
}

function rowMakerOf(path: string, root: SchemaTree, metadata: FileMetaData, options: Options) {
  const described = metadata.key_value_metadata?.find(({ key }) => key === METADATA_KEY)?.value;
  const own = new Map(
    (JSON.parse(described ?? '[]') as ParquetColumn[]).map((one) => [one.name, one]),
  );
  const names = root.children.map(({ element }) => element.name);
  const twice = names.find((name, i) => names.indexOf(name) < i);
  if (twice !== undefined) throw new FormatError(`it has the column ${quotedExcerpt(twice)} twice`);
  if (described && names.includes(DELETED))
    throw new FormatError('it has changes, and only full exports can be imported');
  const columns = root.children.map((node) => {
    const { name, converted_type } = node.element;
    const { attribute = name, type = '' } = own.get(name) ?? {};
    // DuckDB drops the metadata of a file that it copies.
    const isOther = name === OTHER && (described !== undefined || converted_type === 'JSON');
    return {
      attribute,
      isOther,
      set: /^[SNB]S$/.test(type) ? type : undefined,
      convert: converterOf(node),
    };
  });
  const partitions = partitionsOf(path, names, own, metadata.created_by ?? '', options);
  return (line: number, record: readonly unknown[]): Row => {
    const typed: Record<string, unknown> = Object.assign(Object.create(null), partitions);
    let other: unknown;
    for (const [i, { attribute, isOther, set, convert }] of columns.entries()) {
      const raw = record[i];
      if (raw === null) continue;
      try {
        if (isOther) other = JSON.parse(UTF8.decode(raw as Uint8Array));
        else if (!set) typed[attribute] = convert(raw);
        else typed[attribute] = { [set]: (convert(raw)['L'] as Members[]).flatMap(Object.values) };
      } catch (error) {
        return { line, problem: `${quotedExcerpt(attribute)}: ${(error as Error).message}` };
      }
    }
    for (const [name, exact] of Object.entries(other ?? {}))
      if (!isEdited(typed[name], exact)) typed[name] = exact;
    return rowOf(line, typed, options.keys);
  };
}

/** Whether another program has changed a cell, so that it is no longer the plain or rounded form of its value in {@link OTHER}. */
function isEdited(cell: unknown, exact: unknown): boolean {
  if (cell === undefined) return false;
  const [one, other] = [cell, exact]
    .map(canonicalValue)
    .map((value) => value && JSON.parse(plainText(value)));
  return one !== undefined && other !== undefined && !isDeepStrictEqual(one, other);
}

/**
 * A partitioned table has some of its columns only in the names of its folders, such as `year=2026`. They have no types there.
 * An export that no other `writer` has copied has all its columns, even in a folder that happens to have such a name.
 */
function partitionsOf(
  path: string,
  columns: readonly string[],
  own: ReadonlyMap<string, ParquetColumn>,
  writer: string,
  { keys, types, notice }: Options,
): Members {
  const isExport = own.size > 0 && writer.startsWith('hyparquet');
  // For other writers, NULL is a text like any other.
  const nulls = ['__HIVE_DEFAULT_PARTITION__', writer.startsWith('DuckDB') && 'NULL'];
  const found = [...path.matchAll(/([^/\\=]+)=([^/\\]*)(?=[/\\])/g)].flatMap((match) => {
    const [name = '', text = ''] = match.slice(1).map((part) => percentDecoded(part));
    if (columns.includes(name) || isExport || nulls.includes(text)) return [];
    const given =
      types?.get(name) ?? own.get(name)?.type ?? keys.find((key) => key.name === name)?.type;
    if (!given)
      notice?.(
        `the names of the folders give ${quotedExcerpt(name)} as a string; --types ${name}=N would make it a number`,
      );
    const isBoolean = given === 'BOOL' && /^(true|false)$/.test(text);
    return [[name, { [given ?? 'S']: isBoolean ? text === 'true' : text }] as const];
  });
  const unused = types?.keys().find((name) => columns.includes(name));
  if (unused !== undefined)
    throw new FormatError(
      `--types cannot change the column ${quotedExcerpt(unused)} of a Parquet file`,
    );
  return Object.fromEntries(found);
}
