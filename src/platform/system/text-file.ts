import { appendFileSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { markedEncoding } from '../../base/bytes/index.ts';

// The reader of all files that users bring: configuration, policies, master keys and PEM files.
// Windows PowerShell writes UTF-16, and other programs add byte order marks and their own line ends.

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
  const encoding = markedEncoding(bytes) ?? 'utf-8';
  const text = `${/[^\n]$/.test(decodeText(bytes)) ? '\n' : ''}${line}\n`;
  const added = Buffer.from(text, encoding === 'utf-8' ? 'utf8' : 'utf16le');
  appendFileSync(path, encoding === 'utf-16be' ? added.swap16() : added, { flush: true });
}

/**
 * The text of a file in UTF-8, or in UTF-16 with its byte order mark, with `\n` as line end. Bytes that are no text become U+FFFD, so that
 * they do no harm in a comment. Throws for other forms of Unicode, and for a file to which a shell has appended in another encoding.
 */
export function decodeText(bytes: Buffer): string {
  const encoding = markedEncoding(bytes) ?? 'utf-8';
  const text = new TextDecoder(encoding).decode(bytes);
  if (text.includes('\0') || (encoding !== 'utf-8' && NARROW_LINE.test(bytes.toString('latin1'))))
    throw new Error(
      'it is not all in UTF-8, or in UTF-16 with a byte order mark: save it as UTF-8',
    );
  // Files that were joined have a mark at the beginning of each part.
  return text.replaceAll(/\r\n?/g, '\n').replaceAll(/^\ufeff/gm, '');
}
