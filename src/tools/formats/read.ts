import { csvRows } from './csv/read.ts';
import { DocumentReader } from './documents.ts';
import type { ReadOptions } from './options.ts';
import type { Bytes, Row } from './rows.ts';
import { TextWindow } from './text-window.ts';

/** Reads the rows of a file that is not compressed. */
export async function* readItems(bytes: Bytes, options: ReadOptions): AsyncGenerator<Row> {
  for await (const rows of readBatches(bytes, options)) for (const row of rows) yield row;
}

/** Like {@link readItems}, but several rows may come at once, which saves the promises between them. */
export async function* readBatches(
  bytes: Bytes,
  options: ReadOptions,
): AsyncGenerator<readonly Row[]> {
  const window = new TextWindow(bytes, options);
  try {
    if (options.format === 'csv') for await (const row of csvRows(window, options)) yield [row];
    else yield* new DocumentReader(window, options).batches();
  } finally {
    await window.close();
  }
}
