import { createHash } from 'node:crypto';
import { existsSync, realpathSync, statSync } from 'node:fs';
import { mkdir, open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { RealDate } from '../../platform/timers/index.ts';
import {
  type AttributeType,
  type AttributeValue,
  type Item,
  sizeOfItem,
} from '../../state/item/index.ts';
import type { ApiClient } from '../client/index.ts';
import {
  type Bytes,
  type DataFile,
  gzip,
  isPlain,
  type Members,
  manifestsOf,
  readItems,
  writeItems,
} from '../formats/index.ts';
import { type ParquetColumn, ParquetFile } from '../parquet/index.ts';
import { type Choice, pagesToExport } from './export-pages.ts';
import { extendFeed } from './feed.ts';
import { PRIVATE, Scratch, withPathInError, writeAll } from './files.ts';
import { itemOf, Table } from './table.ts';

/** `aws` is a directory with manifests, as ExportTableToPointInTime writes it. */
type ExportFormat = 'dynamodb-json' | 'ion' | 'json' | 'jsonl' | 'csv' | 'parquet' | 'aws';

/** The items in one file of such a directory, as DynamoDB counts their size. */
const DATA_FILE_BYTES = 256 * 1024 * 1024;
/** Spreadsheets have no more. */
const COLUMNS_MAX = 16_384;
const NAMES_SHOWN = 10;

/** With `from` or `feed`, the format must not be `csv` or `aws`. */
export interface ExportOptions extends Choice {
  readonly table: string;
  readonly format: ExportFormat;
  /** Whether the user has accepted that the format changes some types. Otherwise the first such attribute ends the export. */
  readonly mayLoseTypes: boolean;
  /** Without it, the bytes go to `print`. */
  readonly output: string | undefined;
  readonly print: (chunk: Uint8Array) => Promise<unknown>;
  readonly isCompressed: boolean;
  /** The columns of a CSV file. By default, every attribute gets a column. */
  readonly columns?: readonly string[] | undefined;
  readonly delimiter?: string | undefined;
  readonly isVerbatim?: boolean | undefined;
}

/** Writes the items of a table, or the changes of a period, to a file or a feed. */
export class Export {
  /** `expected` is the table's own count, which may be hours old. `to` is the instant or the end of the period, which a scan lacks. */
  readonly status: {
    items: number;
    expected: number;
    bytes: number;
    from?: number | undefined;
    to?: number | undefined;
  } = { items: 0, expected: 0, bytes: 0 };
  readonly #client: ApiClient;
  readonly #options: ExportOptions;
  /** The attributes whose types the format cannot keep. */
  readonly #changed = new Set<string>();
  readonly #columnTypes = new Map<string, AttributeType>();

  constructor(client: ApiClient, options: ExportOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Resolves with the path that it has written, if any. */
  async run(): Promise<string | undefined> {
    const { table: name, format, output, feed, eventual, from } = this.#options;
    const table =
      eventual && format !== 'aws'
        ? Table.undescribed(this.#client, name)
        : await Table.find(this.#client, name);
    if (!table) throw new Error(`there is no table ${name}`);
    if (feed !== undefined)
      return extendFeed(table, feed, this.#options, async (path, last) => {
        const columns = await this.#write(table, path, last?.to, last?.columns);
        return { to: this.status.to as number, itemCount: this.status.items, columns };
      });
    await this.#write(table, output, from);
    return output;
  }

  /** Resolves with the columns of a Parquet file, which begin with the `earlier` ones of its feed. */
  async #write(
    table: Table,
    output: string | undefined,
    from: number | undefined,
    earlier?: readonly ParquetColumn[],
  ): Promise<readonly ParquetColumn[] | undefined> {
    const { format, isCompressed, feed, filter, notice } = this.#options;
    const areChanges = from !== undefined;
    const expected = areChanges || filter ? 0 : Number(table.description['ItemCount'] ?? 0);
    Object.assign(this.status, { items: 0, bytes: 0, expected, from });
    if (format === 'aws') return void (await this.#toDirectory(table));
    const isFile =
      output !== undefined && statSync(output, { throwIfNoEntry: false })?.isFile() !== false;
    let parquet: ParquetFile | undefined;
    let text: Bytes;
    if (format === 'parquet') {
      const layout = { keys: table.keys, earlier, hasChanges: areChanges || feed !== undefined };
      parquet = new ParquetFile({ ...layout, notice });
      text = this.#parquetOf(table, parquet, isFile ? dirname(targetOf(output)) : undefined);
    } else if (format === 'csv') text = this.#csvOf(table);
    else
      text = writeItems(areChanges ? this.#changesOf(table) : this.#itemsOf(table), {
        format,
        areChanges,
      });
    const bytes = this.#counted(isCompressed ? gzip(text) : text);
    if (output === undefined) for await (const chunk of bytes) await this.#options.print(chunk);
    else if (isFile) await writeAtomically(output, (path) => save(path, bytes, true));
    else await save(output, bytes, false);
    const names = [...this.#changed].slice(0, NAMES_SHOWN).map((one) => JSON.stringify(one));
    if (names.length > 0)
      notice(`this format does not keep the types of ${names.join(', ')}; dynamodb-json does`);
    return parquet?.columns;
  }

  async *#pagesOf(table: Table): AsyncGenerator<readonly Members[]> {
    const choice = { ...this.#options, from: this.status.from };
    for await (const { records, to } of pagesToExport(table, choice)) {
      this.status.to = to;
      this.status.items += records.length;
      yield records;
    }
  }

  async *#itemsOf(table: Table): AsyncGenerator<Item> {
    for await (const items of this.#pagesOf(table))
      for (const typed of items) yield this.#noted(itemOf(typed));
  }

  async *#changesOf(table: Table): AsyncGenerator<Item> {
    for await (const records of this.#pagesOf(table)) {
      for (const record of records) {
        const members = new Map<string, AttributeValue>();
        for (const [name, typed] of Object.entries(record))
          members.set(name, { type: 'M', value: this.#noted(itemOf(typed as Members)) });
        yield members;
      }
    }
  }

  /** The types of the columns depend on all items, which therefore wait in a temporary file. TMPDIR may be in memory. */
  async *#parquetOf(table: Table, file: ParquetFile, folder: string | undefined): Bytes {
    const scratch = await Scratch.create(folder);
    try {
      for await (const records of this.#pagesOf(table)) {
        for (const record of records) {
          if (this.status.from === undefined) file.add(itemOf(record));
          else
            file.add(
              itemOf((record['NewImage'] ?? record['Keys']) as Members),
              !record['NewImage'],
            );
          if (file.isGroupFull) await file.spill(scratch);
        }
      }
      yield* file.bytes(scratch, this.status.to);
    } finally {
      await scratch.close();
    }
  }

  #noted(item: Item): Item {
    const { format, columns, mayLoseTypes } = this.#options;
    if (format !== 'csv' && format !== 'json' && format !== 'jsonl') return item;
    for (const [name, value] of item) {
      if (columns && !columns.includes(name)) continue;
      const isKept = format === 'csv' ? this.#fitsColumn(name, value) : isPlain(value);
      if (isKept) continue;
      if (!mayLoseTypes)
        throw new Error(
          `the format ${format} does not keep the type of ${JSON.stringify(name)}: add --format dynamodb-json to keep all types, or --format ${format} to accept the loss`,
        );
      if (this.#changed.size < NAMES_SHOWN) this.#changed.add(name);
    }
    return item;
  }

  #fitsColumn(name: string, value: AttributeValue): boolean {
    const type = this.#columnTypes.get(name) ?? value.type;
    if (this.#columnTypes.set(name, type).size > COLUMNS_MAX)
      throw new Error(
        `the items have more than ${COLUMNS_MAX} attributes: choose some with --columns`,
      );
    return (
      type === value.type &&
      (value.type === 'S' ? value.value !== '' : type === 'N' || type === 'BOOL')
    );
  }

  /** The header needs the names of all attributes, so the items wait in a temporary file. */
  async *#csvOf(table: Table): Bytes {
    const { columns, delimiter, isVerbatim } = this.#options;
    const layout = { format: 'csv', delimiter, isVerbatim } as const;
    if (columns) return yield* writeItems(this.#itemsOf(table), { ...layout, columns });
    const scratch = await Scratch.create();
    const again = async function* () {
      for await (const row of readItems(scratch.bytes(), {
        format: 'json',
        keys: [],
        isStrict: true,
      })) {
        if (!row.item)
          throw new Error(`the endpoint has returned an item that is not valid: ${row.problem}`);
        yield row.item;
      }
    };
    try {
      for await (const chunk of writeItems(this.#itemsOf(table), { format: 'dynamodb-json' }))
        await scratch.append(chunk);
      const names = new Set([...table.keyNames, ...[...this.#columnTypes.keys()].sort()]);
      yield* writeItems(again(), { ...layout, columns: [...names] });
    } finally {
      await scratch.close();
    }
  }

  async #toDirectory(table: Table): Promise<void> {
    const { output } = this.#options;
    if (output === undefined) throw new Error('the format aws needs --output DIRECTORY');
    if (existsSync(output)) throw new Error(`${output} exists already`);
    const startTime = new RealDate().toISOString();
    await writeAtomically(output, async (directory) => {
      await withPathInError(
        directory,
        mkdir(join(directory, 'data'), { recursive: true, mode: 0o700 }),
      );
      const items = this.#itemsOf(table);
      const files: DataFile[] = [];
      let billedSizeBytes = 0;
      let next = await items.next();
      do {
        const dataFileS3Key = `data/${String(files.length).padStart(6, '0')}.json.gz`;
        let itemCount = 0;
        const part = async function* () {
          for (
            const end = billedSizeBytes + DATA_FILE_BYTES;
            !next.done && billedSizeBytes < end;
            next = await items.next()
          ) {
            billedSizeBytes += sizeOfItem(next.value);
            itemCount++;
            yield next.value;
          }
        };
        const bytes = this.#counted(gzip(writeItems(part(), { format: 'dynamodb-json' })));
        const md5 = await save(join(directory, dataFileS3Key), bytes, true);
        files.push({
          itemCount,
          md5Checksum: md5.toString('base64'),
          etag: md5.toString('hex'),
          dataFileS3Key,
        });
      } while (!next.done);
      const { TableArn: tableArn, TableId: tableId } = table.description;
      const exportTime = this.status.to ? new RealDate(this.status.to).toISOString() : startTime;
      const times = { startTime, endTime: new RealDate().toISOString(), exportTime };
      const summary = {
        ...times,
        tableArn,
        tableId,
        manifestFilesS3Key: 'manifest-files.json',
        billedSizeBytes,
      };
      for (const [name, text] of manifestsOf(files, { ...summary, outputFormat: 'DYNAMODB_JSON' }))
        await withPathInError(directory, writeFile(join(directory, name), text, { flush: true }));
    });
  }

  async *#counted(bytes: Bytes): Bytes {
    for await (const chunk of bytes) {
      this.#client.retries.stopping?.throwIfAborted();
      this.status.bytes += chunk.length;
      yield chunk;
    }
  }
}

/** Lets a file or directory be written under another name, so that a part of an export is never mistaken for the whole (M5). */
async function writeAtomically(
  output: string,
  write: (path: string) => Promise<unknown>,
): Promise<void> {
  const path = targetOf(output);
  const partial = `${path}.${process.pid}.partial`;
  try {
    await write(partial);
    await withPathInError(output, rename(partial, path));
  } catch (error) {
    await rm(partial, { recursive: true, force: true });
    throw error;
  }
}

/** Resolves with the MD5 of the bytes. A pipe or a device is not `isFile`. */
async function save(path: string, bytes: Bytes, isFile: boolean): Promise<Buffer> {
  const file = await withPathInError(path, open(path, 'w', PRIVATE));
  const hash = createHash('md5');
  try {
    for await (const chunk of bytes) {
      hash.update(chunk);
      await withPathInError(path, writeAll(file, chunk, null));
    }
    if (isFile) await withPathInError(path, file.sync());
    return hash.digest();
  } finally {
    await file.close();
  }
}

/** Follows links, such as /dev/stdout when the shell has redirected it to a file. */
function targetOf(output: string): string {
  return existsSync(output) ? realpathSync(output) : resolve(output);
}
