import { appendFileSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type Encoding, encodingOf, UNDECODABLE, unitAt } from '../../base/bytes/index.ts';

// The reader of all files that users bring: configuration, policies, master keys and PEM files.
// Windows PowerShell writes UTF-16, and other programs add byte order marks and their own line ends.

const CODE_POINT_MAX = 0x10ffff;
/** A line of a PEM file or a master key, with one byte for each character. */
const NARROW_LINE = /[ -~]{64}/;

/** Reads a file as {@link decodeText} does. Rejects with the error of the file system, or with the reason. */
export async function readTextFile(path: string): Promise<string> {
  return decodeText(await readFile(path));
}

/** Like {@link readTextFile}, for code that cannot wait. */
export function readTextFileSync(path: string): string {
  return decodeText(readFileSync(path));
}

/** Adds a line of ASCII to a file, in the encoding that the file has, and makes it durable. */
export function appendLineSync(path: string, line: string): void {
  const bytes = readFileSync(path);
  const { width, isBigEndian } = encodingOf(bytes);
  const text = `${/[^\n]$/.test(decodeText(bytes)) ? '\n' : ''}${line}\n`;
  const added = Buffer.alloc(width * text.length);
  for (let i = 0; i < text.length; i++)
    added[width * i + (isBigEndian ? width - 1 : 0)] = text.charCodeAt(i);
  appendFileSync(path, added, { flush: true });
}

/**
 * The text of a file in UTF-8, UTF-16 or UTF-32, without byte order marks and with `\n` as line end.
 * Throws if a part of the file would be lost because it is in another encoding.
 */
export function decodeText(bytes: Buffer): string {
  const encoding = encodingOf(bytes);
  if (encoding.width > 1 && NARROW_LINE.test(bytes.toString('latin1'))) {
    throw new Error(
      `it begins in UTF-${8 * encoding.width} and goes on in UTF-8: save it as UTF-8`,
    );
  }
  // Files that were joined have a mark at the beginning of each part.
  return decode(bytes, encoding)
    .replaceAll(/\r\n?/g, '\n')
    .replaceAll(/^\ufeff/gm, '');
}

function decode(bytes: Buffer, encoding: Encoding): string {
  const { width } = encoding;
  if (width === 1) {
    // PowerShell's `>>` appends UTF-16 to any file. Without its zeros and its mark, that is ASCII again.
    const narrow = bytes.toString('latin1').replaceAll(/\xff\xfe(?=[^\0]\0)|\0/g, '');
    return Buffer.from(narrow, 'latin1').toString('utf8');
  }
  let text = '';
  for (let at = 0; at + width <= bytes.length; at += width) {
    const unit = unitAt(bytes, at, encoding);
    text += unit > CODE_POINT_MAX ? UNDECODABLE : String.fromCodePoint(unit);
  }
  // A round trip through UTF-8 replaces halves of surrogate pairs.
  return Buffer.from(text).toString() + (bytes.length % width === 0 ? '' : UNDECODABLE);
}
