// An import reads its file as a stream: once to check every row, and once to write. The formats are those of `flotilla import`.

import { sizeOfItem } from '../../../../src/state/item/index.ts';
import {
  type Bytes,
  type Column,
  detectFormat,
  type Format,
  FormatError,
  keyText,
  type ReadOptions,
  readItems,
  surveyColumns,
} from '../../../../src/tools/formats/portable.ts';
import { type Item, toWire } from '../values/wire.ts';

const PREVIEW_ITEMS = 20;
const PROBLEMS_KEPT = 20;
/** The keys of all rows are held to find duplicates. */
const KEYS_LENGTH_MAX = 200_000_000;
/** The number of items that are written at once. */
const WINDOW_ITEMS = 100;
const WINDOW_BYTES = 2 * 1024 * 1024;
/** The page gets a turn after each such part of a file. */
const CHUNK_BYTES = 256 * 1024;

export type Choices = Pick<ReadOptions, 'keys' | 'encoding' | 'decimal' | 'types'>;

export interface Checked {
  readonly options: ReadOptions;
  readonly format: Format;
  /** The types of the columns, for CSV. */
  readonly columns: ReadonlyMap<string, Column> | undefined;
  /** The columns that look as if DynamoDB's console had written them, but have another type. */
  readonly typedJsonColumns: readonly string[];
  readonly preview: readonly Item[];
  /** The rows that are items, including the duplicates. */
  readonly good: number;
  readonly duplicates: number;
  readonly bad: number;
  readonly problems: readonly { readonly line: number; readonly problem: string }[];
  /** Whether the file is the output of a Scan without its last page. */
  readonly isPartial: boolean;
  readonly notices: readonly string[];
}

/** Throws a FormatError if the file cannot be read to its end. */
export async function checkFile(
  file: File,
  choices: Choices,
  signal: AbortSignal,
  onRows: (count: number) => void,
): Promise<Checked> {
  const bytes = () => bytesOf(file, signal);
  const format = await detectFormat(file.name, bytes(), choices);
  const notices = new Set<string>();
  const notice = (text: string) => notices.size < PROBLEMS_KEPT && notices.add(text);
  const typedJsonColumns: string[] = [];
  const onTypedJson = (names: readonly string[]) => typedJsonColumns.push(...names);
  const columns =
    format === 'csv'
      ? await surveyColumns([{ name: file.name, bytes: bytes() }], {
          ...choices,
          format,
          notice,
          onTypedJson,
        })
      : undefined;
  const options = { ...choices, format, columns };
  const preview: Item[] = [];
  const problems: { line: number; problem: string }[] = [];
  const keys = new Set<string>();
  let [good, bad, keysLength] = [0, 0, 0];
  let isPartial = false;
  const onMorePages = (text: string) => {
    isPartial = true;
    notice(text);
  };
  for await (const row of readItems(bytes(), { ...options, notice, onMorePages })) {
    if (!row.item) {
      if (bad++ < PROBLEMS_KEPT) problems.push(row);
      continue;
    }
    if (good++ < PREVIEW_ITEMS) preview.push(row.item);
    const key = keyText(row.item, choices.keys);
    keys.add(key);
    keysLength += key.length;
    if (keysLength > KEYS_LENGTH_MAX)
      throw new FormatError('it has too many rows for a browser: use flotilla import');
    if (good % 5_000 === 0) onRows(good + bad);
  }
  const duplicates = good - keys.size;
  return {
    options,
    format,
    columns,
    typedJsonColumns,
    preview,
    good,
    duplicates,
    bad,
    problems,
    isPartial,
    notices: [...notices],
  };
}

/** Writes the good rows. Of several with the same key, the last one stays. `onRows` gets the number of rows that are done. */
export async function importFile(
  file: File,
  options: ReadOptions,
  signal: AbortSignal,
  write: (requests: readonly object[]) => Promise<void>,
  onRows: (count: number) => void,
): Promise<void> {
  const window = new Map<string, Item>();
  let [rows, bytes] = [0, 0];
  const flush = async () => {
    signal.throwIfAborted();
    await write([...window.values()].map((item) => ({ PutRequest: { Item: toWire(item) } })));
    window.clear();
    bytes = 0;
    onRows(rows);
  };
  for await (const { item } of readItems(bytesOf(file, signal), options)) {
    if (!item) continue;
    rows++;
    bytes += sizeOfItem(item);
    window.set(keyText(item, options.keys), item);
    if (window.size >= WINDOW_ITEMS || bytes >= WINDOW_BYTES) await flush();
  }
  await flush();
}

async function* bytesOf(file: File, signal: AbortSignal): Bytes {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const isGzip = first === 0x1f && second === 0x8b;
  const stream = isGzip
    ? file.stream().pipeThrough(new DecompressionStream('gzip'))
    : file.stream();
  const reader = stream.getReader();
  const read = () =>
    reader.read().catch((error: Error) => {
      throw new FormatError(`it cannot be ${isGzip ? 'decompressed' : 'read'}: ${error.message}`);
    });
  let sinceTurn = 0;
  try {
    for (let next = await read(); !next.done; next = await read()) {
      for (let at = 0; at < next.value.length; at += CHUNK_BYTES) {
        const chunk = next.value.subarray(at, at + CHUNK_BYTES);
        yield chunk;
        sinceTurn += chunk.length;
        if (sinceTurn < CHUNK_BYTES) continue;
        sinceTurn = 0;
        await nextTurn();
        signal.throwIfAborted();
      }
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}

/** A timer would wait for a second or more in a hidden tab. */
function nextTurn(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(undefined);
  });
}
