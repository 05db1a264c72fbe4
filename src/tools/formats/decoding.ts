import { concatBytes, encodingOf, UNDECODABLE, unitAt } from '../../base/bytes/index.ts';
import { ByteQueue } from './byte-queue.ts';
import type { ReadOptions } from './options.ts';
import { type Bytes, FormatError } from './rows.ts';

/** The beginnings of files that are not text, in Latin-1. */
const OTHER_FILES = [
  ['PK\x03\x04', 'a ZIP archive or a workbook: unpack it, or save the sheet as CSV'],
  ['\xd0\xcf\x11\xe0', 'a workbook: save the sheet as CSV'],
  ['\xe0\x01\x00\xea', 'binary Ion: only the text form is read'],
  ['PAR1\x15', 'a Parquet file: convert it to JSON lines'],
  [
    'SQLite format 3\0',
    'an SQLite database: if it is that of DynamoDB Local, run that on the file, and copy the tables with flotilla migrate',
  ],
  ['\x1f\x8b', 'compressed with gzip'],
  ['\x28\xb5\x2f\xfd', 'compressed with zstd'],
  ['\xfd7zXZ', 'compressed with xz: unpack it'],
  ['BZh91AY', 'compressed with bzip2: unpack it'],
] as const;

const MAGIC_LENGTH_MAX = Math.max(...OTHER_FILES.map(([magic]) => magic.length));

const UTF8_MARK = '\xef\xbb\xbf';
const MARKS = [UTF8_MARK, '\xff\xfe', '\xfe\xff', '\0\0\xfe\xff'];

/** Bytes are not valid in the encoding. They follow the text that was returned, and the given number of further lines. */
export class Undecodable extends Error {
  readonly linesAhead: number;

  constructor(encoding: string, before: string) {
    super(`this is not ${encoding.toUpperCase()}`);
    this.linesAhead = before.match(/\r\n?|\n/g)?.length ?? 0;
  }
}

/** The text of a file, without its byte order mark, of which `onMark` learns. No byte is ever replaced. */
export async function* decode(
  bytes: Bytes,
  { encoding, isStrict }: Pick<ReadOptions, 'encoding' | 'isStrict'>,
  onMark: (isUtf8: boolean) => void,
): AsyncGenerator<string> {
  const queue = new ByteQueue(bytes);
  try {
    const head = await queue.peek(8);
    const beginning = latin1Of(await queue.peek(MAGIC_LENGTH_MAX));
    const other = OTHER_FILES.find(([magic]) => beginning.startsWith(magic));
    if (other) throw new FormatError(`it is ${other[1]}`);
    const mark = MARKS.find((one) => latin1Of(head).startsWith(one));
    if (mark) onMark(mark === UTF8_MARK);
    const { width, isBigEndian } = encodingOf(head);
    if (isStrict) yield* decodeAs('utf-8', queue);
    else if (width === 4) yield* decodeUtf32(queue, isBigEndian);
    else if (width === 2) yield* decodeAs(isBigEndian ? 'utf-16be' : 'utf-16le', queue);
    else
      yield* decodeAs(
        latin1Of(head).startsWith('\xef\xbb\xbf') ? 'utf-8' : (encoding ?? 'utf-8'),
        queue,
      );
  } finally {
    await queue.close();
  }
}

async function* decodeAs(label: string, queue: ByteQueue): AsyncGenerator<string> {
  const decoder = new TextDecoder(label, { fatal: true });
  if (decoder.encoding === 'utf-8') return yield* decodeUtf8(queue);
  const decoded = (chunk: Uint8Array, stream: boolean) => {
    try {
      return decoder.decode(chunk, { stream });
    } catch {
      throw new Undecodable(decoder.encoding, textBeforeFault(decoder.encoding, chunk));
    }
  };
  for await (const chunk of queue.rest()) yield decoded(chunk, true);
  yield decoded(new Uint8Array(), false);
}

/** Cuts the bytes between characters, since a decoder that has to keep a state between chunks is several times slower. */
async function* decodeUtf8(queue: ByteQueue): AsyncGenerator<string> {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  if (latin1Of(await queue.peek(UTF8_MARK.length)) === UTF8_MARK)
    await queue.take(UTF8_MARK.length);
  const decoded = (bytes: Uint8Array) => {
    try {
      return decoder.decode(bytes);
    } catch {
      throw new Undecodable('utf-8', textBeforeFault('utf-8', bytes));
    }
  };
  let cut: Uint8Array = new Uint8Array();
  for await (const chunk of queue.rest()) {
    const bytes = cut.length > 0 ? concatBytes([cut, chunk]) : chunk;
    const end = afterWholeCharacters(bytes);
    cut = Uint8Array.from(bytes.subarray(end));
    yield decoded(bytes.subarray(0, end));
  }
  yield decoded(cut);
}

/** The position of the last character if some of its bytes are missing, and otherwise the length. */
function afterWholeCharacters(bytes: Uint8Array): number {
  for (let at = bytes.length - 1; at >= Math.max(0, bytes.length - 3); at--) {
    // The number of ones at the top of its first byte is the length of a character of several bytes.
    const ones = Math.clz32(~((bytes[at] as number) << 24));
    if (ones !== 1) return at + ones > bytes.length ? at : bytes.length;
  }
  return bytes.length;
}

/** Only its line ends count. */
function textBeforeFault(encoding: string, chunk: Uint8Array): string {
  // The chunk may have the replacement character as such.
  const cleaned = latin1Of(chunk).replaceAll('\xef\xbf\xbd', '');
  const bytes = encoding === 'utf-8' ? Uint8Array.from(cleaned, (one) => one.charCodeAt(0)) : chunk;
  const text = new TextDecoder(encoding).decode(bytes, { stream: encoding !== 'utf-8' });
  return text.slice(0, Math.max(0, text.indexOf(UNDECODABLE)));
}

async function* decodeUtf32(queue: ByteQueue, isBigEndian: boolean): AsyncGenerator<string> {
  for (let isFirst = true; (await queue.peek(1)).length > 0; isFirst = false) {
    const chunk = await queue.take(65_536);
    let text = '';
    for (let at = 0; at < chunk.length; at += 4) {
      if (at + 4 > chunk.length) throw new Undecodable('utf-32', text);
      const point = unitAt(chunk, at, { width: 4, isBigEndian });
      if (point > 0x10ffff || point >> 11 === 0x1b) throw new Undecodable('utf-32', text);
      text += String.fromCodePoint(point);
    }
    yield isFirst ? text.replace(/^\ufeff/, '') : text;
  }
}

function latin1Of(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}
