// Text that users bring may be in any encoding of Unicode.

/** The replacement character for bytes that are not valid in its encoding, such as a letter in Windows-1252. */
export const UNDECODABLE = '\ufffd';

export interface Encoding {
  /** The bytes of a code unit. */
  readonly width: 1 | 2 | 4;
  readonly isBigEndian: boolean;
}

const UTF_8: Encoding = { width: 1, isBigEndian: false };
/** The byte order mark of little-endian UTF-32 begins with that of UTF-16, so UTF-32 is tried first. */
const WIDE: readonly Encoding[] = [
  { width: 4, isBigEndian: false },
  { width: 4, isBigEndian: true },
  { width: 2, isBigEndian: false },
  { width: 2, isBigEndian: true },
];
const BYTE_ORDER_MARK = 0xfeff;
const ASCII_MAX = 0x7f;

/** The file must begin with a byte order mark or a character of ASCII, which tells the encoding. */
export function encodingOf(bytes: Uint8Array): Encoding {
  const fits = (encoding: Encoding) => {
    const first = bytes.length < encoding.width ? 0 : unitAt(bytes, 0, encoding);
    return first === BYTE_ORDER_MARK || (first > 0 && first <= ASCII_MAX);
  };
  return WIDE.find(fits) ?? UTF_8;
}

/** The code unit that begins at this byte. All of it must be there. */
export function unitAt(bytes: Uint8Array, at: number, { width, isBigEndian }: Encoding): number {
  let unit = 0;
  for (let i = 0; i < width; i++)
    unit = 256 * unit + (bytes[at + (isBigEndian ? i : width - 1 - i)] as number);
  return unit;
}

/** Describes the character at which a parser stopped, for an error message. */
export function nameOfCharacter(codePoint: number | undefined): string {
  if (codePoint === undefined) return 'the end of the file';
  const character = String.fromCodePoint(codePoint);
  if (character === '\n') return 'the end of the line';
  if (!/[\p{C}\p{Z}]/u.test(character)) return JSON.stringify(character);
  return `the character U+${codePoint.toString(16).toUpperCase().padStart(4, '0')}`;
}
