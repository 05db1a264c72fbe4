import { markedEncoding, UNDECODABLE } from '../../base/bytes/index.ts';
import { ByteQueue } from './byte-queue.ts';
import type { ReadOptions } from './options.ts';
import { type Bytes, FormatError } from './rows.ts';

/** The beginnings of files that cannot be read as text, in Latin-1. */
const OTHER_FILES = [
  ['PK\x03\x04', 'a ZIP archive or a workbook: unpack it, or save the sheet as CSV'],
  ['\xd0\xcf\x11\xe0', 'a workbook: save the sheet as CSV'],
  ['\xe0\x01\x00\xea', 'binary Ion: only the text form is read'],
  ['PAR1\x15', 'a Parquet file: give it to flotilla import, without gzip or zstd around it'],
  [
    'SQLite format 3\0',
    'an SQLite database: if it is that of DynamoDB Local, run that on the file, and copy the tables with flotilla migrate',
  ],
  ['\x1f\x8b', 'compressed with gzip'],
  ['\x28\xb5\x2f\xfd', 'compressed with zstd'],
  ['\xfd7zXZ', 'compressed with xz: unpack it'],
  ['BZh91AY', 'compressed with bzip2: unpack it'],
  ['\xff\xfe\0\0', 'in UTF-32: save it as UTF-8'],
  ['\0\0\xfe\xff', 'in UTF-32: save it as UTF-8'],
] as const;

const MAGIC_LENGTH_MAX = Math.max(...OTHER_FILES.map(([magic]) => magic.length));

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
    const first = await queue.peek(MAGIC_LENGTH_MAX);
    const beginning = latin1Of(first);
    const other = OTHER_FILES.find(([magic]) => beginning.startsWith(magic));
    if (other) throw new FormatError(`it is ${other[1]}`);
    const marked = markedEncoding(first);
    if (marked) onMark(marked === 'utf-8');
    const label = isStrict ? 'utf-8' : (marked ?? encoding ?? 'utf-8');
    const decoder = new TextDecoder(label, { fatal: true });
    // Such a file would be valid in most encodings, with a zero beside each letter.
    if (!decoder.encoding.startsWith('utf-16') && beginning.slice(0, 2).includes('\0'))
      throw new FormatError(
        'it looks like UTF-16 or UTF-32 without a byte order mark: save it as UTF-8',
      );
    const decoded = (chunk: Uint8Array, stream: boolean) => {
      try {
        return decoder.decode(chunk, { stream });
      } catch {
        throw new Undecodable(decoder.encoding, textBeforeFault(decoder.encoding, chunk));
      }
    };
    for await (const chunk of queue.rest()) yield decoded(chunk, true);
    yield decoded(new Uint8Array(), false);
  } finally {
    await queue.close();
  }
}

/** Only its line ends count. */
function textBeforeFault(encoding: string, chunk: Uint8Array): string {
  // The chunk may begin within a character, and may have the replacement character as such.
  const cleaned = latin1Of(chunk).replaceAll(/^[\x80-\xbf]+|\xef\xbf\xbd/g, '');
  const bytes = encoding === 'utf-8' ? Uint8Array.from(cleaned, (one) => one.charCodeAt(0)) : chunk;
  const text = new TextDecoder(encoding).decode(bytes, { stream: true });
  return text.slice(0, Math.max(0, text.indexOf(UNDECODABLE)));
}

function latin1Of(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}
