import type { ReadOptions } from './options.ts';
import type { Bytes, Format } from './rows.ts';
import { TextWindow } from './text-window.ts';

const HEAD_LENGTH = 4_096;

/** The format of a file that is not compressed: by its name if that tells, and otherwise by its beginning. */
export async function detectFormat(
  name: string,
  bytes: Bytes,
  options: Pick<ReadOptions, 'encoding'>,
): Promise<Format> {
  const extension = /\.(\w+)(?:\.(?:gz|zstd?))?$/i.exec(name)?.[1]?.toLowerCase() ?? '';
  if (['json', 'jsonl', 'ndjson'].includes(extension)) return 'json';
  if (['csv', 'tsv'].includes(extension)) return 'csv';
  if (extension === 'ion') return 'ion';
  const window = new TextWindow(bytes, options);
  try {
    await window.fill(HEAD_LENGTH);
  } finally {
    await window.close();
  }
  const head = window.text.slice(0, HEAD_LENGTH).replaceAll(/\s/g, '');
  if (/^(?:\$ion_|\[?\{Item:)/.test(head)) return 'ion';
  return /^(?:\{|\[[{\]])/.test(head) ? 'json' : 'csv';
}
