const BOM = '\ufeff';
const crlf = (text: string) => text.replaceAll('\n', '\r\n');
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

function utf32(text: string): Buffer {
  const bytes = Buffer.alloc(4 * [...text].length);
  for (const [i, letter] of [...text].entries())
    bytes.writeUInt32LE(letter.codePointAt(0) ?? 0, 4 * i);
  return bytes;
}

/** The ways in which editors and shells save a text. The first is that of `>` in Windows PowerShell. */
export const ENCODINGS: readonly (readonly [name: string, save: (text: string) => Buffer])[] = [
  ['UTF-16', (text) => utf16(BOM + crlf(text))],
  ['UTF-16, big-endian', (text) => utf16(BOM + crlf(text)).swap16()],
  ['UTF-8 with a byte order mark', (text) => Buffer.from(BOM + crlf(text))],
  ['UTF-8 with CR as line end', (text) => Buffer.from(text.replaceAll('\n', '\r'))],
];

export const REFUSED_ENCODINGS: typeof ENCODINGS = [
  ['UTF-16 without a byte order mark', (text) => utf16(text)],
  ['UTF-16, big-endian, without a byte order mark', (text) => utf16(text).swap16()],
  ['UTF-32', (text) => utf32(BOM + text)],
  ['UTF-32, big-endian', (text) => utf32(BOM + text).swap32()],
  ['UTF-8 and then UTF-16', (text) => Buffer.concat([Buffer.from('a\n'), utf16(BOM + text)])],
  ['UTF-16 and then UTF-8', (text) => Buffer.concat([utf16(`${BOM}a\r\n`), Buffer.from(text)])],
];
