import { csvRows } from './csv/read.ts';
import { DocumentReader } from './documents.ts';
import type { ReadOptions } from './options.ts';
import type { Bytes, Row } from './rows.ts';
import { TextWindow } from './text-window.ts';

/** Reads the rows of a file that is not compressed. */
export async function* readItems(bytes: Bytes, options: ReadOptions): AsyncGenerator<Row> {
  const window = new TextWindow(bytes, options);
  try {
    yield* options.format === 'csv'
      ? csvRows(window, options)
      : new DocumentReader(window, options).rows();
  } finally {
    await window.close();
  }
}
