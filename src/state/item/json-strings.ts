const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** Native code finds the end of a longer string sooner than a loop. */
const SHORT_STRING_BYTES = 48;

/** The position after the string of JSON that begins at `start`, or -1 if there is none. */
export function afterString(json: Uint8Array, start: number): number {
  if (json[start] !== QUOTE) return -1;
  let at = start + 1;
  for (const loopEnd = Math.min(at + SHORT_STRING_BYTES, json.length); at < loopEnd; at++) {
    const byte = json[at];
    if (byte === QUOTE) return at + 1;
    if (byte === BACKSLASH) at++;
  }
  for (;;) {
    const quote = json.indexOf(QUOTE, at);
    if (quote < 0) return -1;
    let backslashes = 0;
    while (json[quote - 1 - backslashes] === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return quote + 1;
    at = quote + 1;
  }
}

/** The first position from `start` on that is not white space. */
export function afterBlanks(json: Uint8Array, start: number): number {
  let at = start;
  for (; at < json.length; at++) {
    const byte = json[at];
    if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) break;
  }
  return at;
}
