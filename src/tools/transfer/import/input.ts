import {
  type Bytes,
  decompress,
  detectFormat,
  type Format,
  FormatError,
  type ReadOptions,
  type Row,
  readItems,
  surveyColumns,
} from '../../formats/index.ts';
import { isParquet, readParquet } from '../../parquet/index.ts';
import type { Source } from './sources.ts';

export interface InputOptions extends Omit<ReadOptions, 'format' | 'columns' | 'isStrict'> {
  /** By default, it is detected from each file's name or first bytes. */
  readonly format?: Format | undefined;
  readonly expansionMax?: number | undefined;
  /** Whether the output of a Scan may lack its last page. */
  readonly allowsPartial?: boolean | undefined;
  readonly stopping: AbortSignal;
}

/** The rows of all files of an import. Each pass gives the same ones. */
export class Input {
  /** The bytes that the current pass has read, before decompression. */
  bytesRead = 0;
  readonly sources: readonly Source[];
  readonly #options: InputOptions;
  readonly #formats = new Map<Source, Format | 'parquet'>();
  #columns: ReadOptions['columns'];

  constructor(sources: readonly Source[], options: InputOptions) {
    this.sources = sources;
    this.#options = options;
  }

  /** Finds the formats, and the types of the columns, with which it resolves. This is a pass of its own for CSV. */
  async survey(): Promise<ReadOptions['columns']> {
    const options = this.#options;
    for (const source of this.sources) {
      const detect = () =>
        detectFormat(source.name, this.#bytesOf(source), options).catch((error: unknown) =>
          failIn(source, error),
        );
      const format = options.format ?? ((await isParquet(source)) ? 'parquet' : await detect());
      this.#formats.set(source, format);
    }
    this.bytesRead = 0;
    const files = this.sources
      .filter((source) => this.#formats.get(source) === 'csv')
      .map((source) => ({ name: source.name, bytes: this.#bytesOf(source) }));
    const types = this.#formats.values().some((one) => one === 'parquet')
      ? undefined
      : options.types;
    if (files.length > 0) this.#columns = await surveyColumns(files, { ...options, format: 'csv' });
    else if (types ?? options.delimiter ?? options.header ?? options.decimal ?? options.isVerbatim)
      throw new Error(
        '--types, --delimiter, --columns, --decimal and --verbatim are only for CSV, and no file is read as CSV: leave them out, or add --format csv',
      );
    return this.#columns;
  }

  /** `file` is a position in `sources`. */
  async *rows(): AsyncGenerator<{ readonly file: number; readonly row: Row }> {
    this.bytesRead = 0;
    const names = new Set<string | undefined>(this.sources.map(({ name }) => name));
    for (const [file, source] of this.sources.entries()) {
      let count = 0;
      try {
        for await (const row of this.#rowsOf(source, names)) {
          count++;
          yield { file, row };
        }
        if (count === 0 && !source.listed) this.#options.notice?.(`${source.name} has no rows`);
        const { itemCount = count } = source.listed ?? {};
        if (count !== itemCount)
          throw new FormatError(`it has ${count} items, and the manifest says ${itemCount}`);
      } catch (error) {
        failIn(source, error);
      }
    }
  }

  #rowsOf(source: Source, names: ReadonlySet<string | undefined>): AsyncIterable<Row> {
    const format = this.#formats.get(source) as Format | 'parquet';
    if (format === 'parquet')
      return readParquet(source, this.#options, (bytes) => this.#count(bytes));
    return readItems(this.#bytesOf(source), {
      ...this.#options,
      format,
      columns: this.#columns,
      onMorePages: (message) => {
        if (names.has(nameOfNextPage(source))) return;
        if (!this.#options.allowsPartial) throw new FormatError(message, undefined, 'partial');
        this.#options.notice?.(`${source.name}: ${message}`);
      },
    });
  }

  #bytesOf(source: Source): Bytes {
    return decompress(this.#counted(source), 'detect', this.#options.expansionMax);
  }

  async *#counted(source: Source): Bytes {
    for await (const chunk of source.bytes()) {
      this.#count(chunk.length);
      yield chunk;
    }
  }

  #count(bytes: number): void {
    this.#options.stopping.throwIfAborted();
    this.bytesRead += bytes;
  }
}

/** Programs such as dynamodump write each page of a Scan to a file, and number these. Undefined: the name has no number. */
function nameOfNextPage({ name }: Source): string | undefined {
  const next = name.replace(/\d+(?=[^\d/\\]*$)/, (digits) =>
    `${BigInt(digits) + 1n}`.padStart(digits.length, '0'),
  );
  return next === name ? undefined : next;
}

function failIn({ name }: Source, error: unknown): never {
  throw error instanceof FormatError ? error.in(name) : error;
}
