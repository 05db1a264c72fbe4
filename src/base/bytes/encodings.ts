/** The replacement character for bytes that are not valid in its encoding, such as a letter in Windows-1252. */
export const UNDECODABLE = '\ufffd';

/** The encoding that a byte order mark at the beginning names, as a label of `TextDecoder`. */
export function markedEncoding([first, second, third]: Uint8Array) {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  return first === 0xef && second === 0xbb && third === 0xbf ? 'utf-8' : undefined;
}

const SHOWN_LENGTH_MAX = 60;

/** A text of a file for a message: short, and in quotes. */
export function quotedExcerpt(text: string): string {
  const cut = text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
  return JSON.stringify(cut);
}
